//go:build e2e

package e2e

import (
	"context"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"sync"
	"time"

	core "k8s.io/api/core/v1"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/clientcmd"
	"sigs.k8s.io/kind/pkg/cluster"
)

const (
	fakeMinikube     = "paxos-minikube" // the kind cluster behind testdata/minikube
	fakeMinikubeNode = fakeMinikube + "-control-plane"
	hostPaths        = "/tmp/hostpath-provisioner"
	identityKey      = "hostPathProvisionerIdentity"

	defaultClass = `{"apiVersion":"storage.k8s.io/v1","kind":"StorageClass","provisioner":"k8s.io/minikube-hostpath",
		"metadata":{"name":"standard","annotations":{"storageclass.kubernetes.io/is-default-class":"true"}}}`
)

// startMinikube starts a fake minikube: a kind cluster, with a goroutine that imitates minikube's volume provisioner.
// Like minikube, it publishes no NodePort at 127.0.0.1.
func (u shellUser) startMinikube() {
	config := os.Getenv("KUBECONFIG")
	u.t.Cleanup(func() { u.must(kindProvider().Delete(fakeMinikube, config)) })
	u.must(kindProvider().Create(fakeMinikube, cluster.CreateWithKubeconfigPath(config),
		cluster.CreateWithNodeImage(os.Getenv("KIND_NODE_IMAGE"))))
	u.mustShell("minikube start && kubectl config delete-context kind-" + fakeMinikube)
	u.mustShell("kubectl delete --wait=false storageclass/standard namespace/local-path-storage")
	u.mustShell("kubectl create -f - <<<'" + defaultClass + "'")

	rest, err := clientcmd.BuildConfigFromFlags("", config)
	u.must(err)
	rest.Timeout = 10 * time.Second
	kube, err := kubernetes.NewForConfig(rest)
	u.must(err)
	var running sync.WaitGroup
	u.t.Cleanup(running.Wait)
	running.Go(func() {
		for ctx := u.t.Context(); ctx.Err() == nil; time.Sleep(time.Second) {
			// The next round retries any failure, such as while the cluster is stopped.
			started,
				err := exec.Command("docker", "inspect", "--format", "{{.State.StartedAt}}", fakeMinikubeNode).Output()
			if err == nil {
				deleteVolumes(ctx, kube, string(started))
				createVolumes(ctx, kube, string(started))
			}
		}
	})
}

// useFakeMinikube puts the script testdata/minikube first in the PATH, so that no script reaches a real minikube.
func useFakeMinikube() error {
	dir, err := filepath.Abs("testdata")
	if err != nil {
		return err
	}
	if err := os.Setenv("STANDIN_CLUSTER", fakeMinikube); err != nil {
		return err
	}
	return os.Setenv("PATH", dir+":"+os.Getenv("PATH"))
}

// createVolumes gives each pending claim the directory NAMESPACE/CLAIM, with any old content, as minikube does.
func createVolumes(ctx context.Context, kube *kubernetes.Clientset, identity string) {
	claims, err := kube.CoreV1().PersistentVolumeClaims(namespace).List(ctx, meta.ListOptions{})
	if err != nil {
		return
	}
	for _, c := range claims.Items {
		if c.Spec.VolumeName != "" || c.Annotations["volume.kubernetes.io/storage-provisioner"] == "" {
			continue
		}
		dir := path.Join(hostPaths, c.Namespace, c.Name)
		if exec.Command("docker", "exec", fakeMinikubeNode, "mkdir", "-p", "-m", "777", dir).Run() != nil {
			continue
		}
		source := core.PersistentVolumeSource{HostPath: &core.HostPathVolumeSource{Path: dir}}
		_, _ = kube.CoreV1().PersistentVolumes().Create(ctx, &core.PersistentVolume{
			ObjectMeta: meta.ObjectMeta{Name: "pvc-" + string(c.UID), Annotations: map[string]string{
				identityKey:                       identity,
				"pv.kubernetes.io/provisioned-by": "k8s.io/minikube-hostpath",
			}},
			Spec: core.PersistentVolumeSpec{
				AccessModes:                   c.Spec.AccessModes,
				Capacity:                      c.Spec.Resources.Requests,
				ClaimRef:                      &core.ObjectReference{Namespace: c.Namespace, Name: c.Name, UID: c.UID},
				PersistentVolumeReclaimPolicy: core.PersistentVolumeReclaimDelete,
				PersistentVolumeSource:        source,
				StorageClassName:              "standard",
			},
		}, meta.CreateOptions{})
	}
}

// deleteVolumes deletes released volumes and their directories, but only those created since the last start, which
// identity names.
func deleteVolumes(ctx context.Context, kube *kubernetes.Clientset, identity string) {
	volumes, err := kube.CoreV1().PersistentVolumes().List(ctx, meta.ListOptions{})
	if err != nil {
		return
	}
	for _, v := range volumes.Items {
		if v.Status.Phase == core.VolumeReleased && v.Annotations[identityKey] == identity &&
			v.Spec.PersistentVolumeReclaimPolicy == core.PersistentVolumeReclaimDelete &&
			exec.Command("docker", "exec", fakeMinikubeNode, "rm", "-rf", v.Spec.HostPath.Path).Run() == nil {
			_ = kube.CoreV1().PersistentVolumes().Delete(ctx, v.Name, meta.DeleteOptions{})
		}
	}
}
