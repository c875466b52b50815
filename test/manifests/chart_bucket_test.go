package manifests

import (
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
)

// The archive's follower writes backups to a bucket. The Helm chart must give its pod the service account's
// annotations, the extra volume, and the bucket's CA certificate.
func TestChartGivesTheFollowerWhatItsBucketNeeds(t *testing.T) {
	objects := copiesByName(renderChart(t, "archive.enabled=true,archive.bucketSecret=s,bucket.caSecret=ca,"+
		"bucket.serviceAccount.annotations.role=backup,bucket.volumes[0].name=token,"+
		"bucket.volumes[0].secret.secretName=t,bucket.volumeMounts[0].name=token,bucket.volumeMounts[0].mountPath=/t"))
	pod := objects["Deployment archive"].(*appsv1.Deployment).Spec.Template.Spec
	account := objects["ServiceAccount "+pod.ServiceAccountName].(*corev1.ServiceAccount)
	secrets, found := map[string]string{}, map[string]string{}
	for _, v := range pod.Volumes {
		if v.Secret != nil {
			secrets[v.Name] = v.Secret.SecretName
		}
	}
	for _, m := range pod.Containers[0].VolumeMounts {
		found[m.MountPath] = secrets[m.Name]
	}
	for _, e := range pod.Containers[0].Env {
		found[e.Name] = e.Value
	}
	if account.Annotations["role"] != "backup" || found["/t"] != "t" || found["/etc/paxos/bucket"] != "ca" ||
		found["AWS_CA_BUNDLE"] != "/etc/paxos/bucket/ca.crt" {
		t.Errorf("the service account's annotations are %v, and the mounts and variables %v",
			account.Annotations, found)
	}
}
