package manifests

import (
	"bytes"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
)

// helmTemplate renders the chart with the values of --set, and decodes it strictly.
func helmTemplate(values string) (*rendering, error) { return helmTemplateOf(chartDirectory, values) }

const chartDirectory = repository + "/packaging/chart"

func helmTemplateOf(chart, values string) (*rendering, error) {
	cmd := exec.Command("helm", "template", "paxos", chart, "-n", namespace, "--set", values)
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	text, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("%w: %s", err, &stderr)
	}
	r := &rendering{}
	for document := range bytes.SplitSeq(text, []byte("\n---\n")) {
		object, err := decode(document)
		if err != nil {
			return nil, fmt.Errorf("%w in\n%s", err, document)
		}
		object.(metav1.Object).SetNamespace(namespace)
		r.objects = append(r.objects, object)
	}
	return r, nil
}

func renderChart(t *testing.T, values string) *rendering {
	t.Helper()
	r, err := helmTemplate(values)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// copiesByName returns copies of the objects by "KIND NAME".
func copiesByName(r *rendering, except ...string) map[string]runtime.Object {
	all := map[string]runtime.Object{}
	for _, o := range r.objects {
		name := o.GetObjectKind().GroupVersionKind().Kind + " " + o.(metav1.Object).GetName()
		if !slices.Contains(except, name) {
			all[name] = o.DeepCopyObject()
		}
	}
	return all
}

// podsOf returns the pods of all objects.
func podsOf(r *rendering) (pods []corev1.PodTemplateSpec) {
	for _, object := range r.objects {
		switch o := object.(type) {
		case *appsv1.StatefulSet:
			pods = append(pods, o.Spec.Template)
		case *batchv1.CronJob:
			pods = append(pods, o.Spec.JobTemplate.Spec.Template)
		case *batchv1.Job:
			pods = append(pods, o.Spec.Template)
		case *corev1.Pod:
			pods = append(pods, corev1.PodTemplateSpec{Spec: o.Spec})
		}
	}
	return pods
}

func TestChartEqualsTheCompactOverlay(t *testing.T) {
	// Two objects are only in the overlay, because the chart may share its namespace with other programs. Others are
	// only in the chart, which does the work that the scripts do for the overlay.
	want := copiesByName(getRendering(t, compact), "Namespace paxos", "NetworkPolicy default-deny")
	got := copiesByName(renderChart(t, "storage.size=5Gi,tls.enabled=false"), "Secret paxos-gossip-key",
		"Job paxos-post-install", "Job paxos-pre-rollback", "Pod paxos-test", "NetworkPolicy paxosctl")
	delete(got["StatefulSet m"].(*appsv1.StatefulSet).Spec.Template.Annotations, "paxos/settings")
	// The overlay always mounts the certificate that the deploy script may make.
	diff := cmp.Diff(want, got, cmpopts.EquateEmpty(),
		cmpopts.IgnoreSliceElements(func(v corev1.Volume) bool { return v.Name == "tls" }),
		cmpopts.IgnoreSliceElements(func(m corev1.VolumeMount) bool { return m.Name == "tls" }))
	if diff != "" {
		t.Errorf("-overlay +chart:\n%s", diff)
	}
}

func TestChartOfFiveMachinesKeepsAQuorumOfThree(t *testing.T) {
	r := renderChart(t,
		"machines=5,etcd.enabled=true,consul.enabled=true,settings.PAXOS_LOG_LEVEL=debug,tls.enabled=false")
	set := objectsOf[*appsv1.StatefulSet](r)[0]
	s := machineSettings(t, r, "m-5", "10.1.2.3").Common
	if *set.Spec.Replicas != 5 || len(s.Acceptors) != 5 || s.LogLevel != "debug" || s.ConsulListen == "" {
		t.Errorf("%d pods have the settings %+v", *set.Spec.Replicas, s)
	}
	if budget := objectsOf[*policyv1.PodDisruptionBudget](r)[0]; budget.Spec.MinAvailable.IntVal != 3 {
		t.Errorf("the disruption budget's minAvailable = %v, want 3", budget.Spec.MinAvailable)
	}
}

func TestChartOpensDNSAndLetsChecksOut(t *testing.T) {
	r := renderChart(t, "dns.enabled=true,checkNetworks={10.244.0.0/16,fd00::/64},tls.enabled=false")
	nodes := machineSettings(t, r, "m-1", "10.1.2.3").Nodes
	if s := nodes[len(nodes)-1]; s.DNSListen == "" || len(s.Catalog.Networks) != 2 {
		t.Errorf("a pod has the settings %+v", s)
	}
	objects := copiesByName(r)
	if service := objects["Service dns"].(*corev1.Service); !service.Spec.PublishNotReadyAddresses {
		t.Error("the Service has no endpoints without a quorum")
	}
	policy := objects["NetworkPolicy machine"].(*networkingv1.NetworkPolicy).Spec
	if len(policy.Ingress[0].Ports) != 3 || policy.Egress[1].To[0].IPBlock.CIDR != "10.244.0.0/16" {
		t.Errorf("the policy is %+v", policy)
	}
}

func TestChartsPodsAreRestrictedAndLackTheAuthoritysKey(t *testing.T) {
	const all = "tls.enabled=true,users.enabled=true,etcd.enabled=true,backup.enabled=true,monitoring.enabled=true"
	for _, values := range []string{all, all + ",backup.bucketSecret=bucket", all + ",renderOnly=true",
		all + ",archive.enabled=true,archive.bucketSecret=bucket,archive.rate=50,archive.encryptTo={age1abc}"} {
		for _, pod := range podsOf(renderChart(t, values)) {
			c := pod.Spec.Containers[0]
			if why := restrictedViolations(&pod); why != nil {
				t.Errorf("the restricted profile refuses %s: %v", c.Name, why)
			}
			if slices.ContainsFunc(c.VolumeMounts, func(m corev1.VolumeMount) bool { return m.Name == "authority" }) {
				t.Errorf("%s can read the authority's key", c.Name)
			}
		}
	}
}

func TestChartsBackupDeadlineFollowsTheVolumes(t *testing.T) {
	for values, want := range map[string]int64{"storage.size=20Gi": 3300, "storage.size=1Ti": 73300,
		"storage.size=100Gi,backup.rate=2": 35800, "backup.deadlineSeconds=9000": 9000} {
		job := objectsOf[*batchv1.CronJob](renderChart(t, "backup.enabled=true,"+values))[0]
		if got := *job.Spec.JobTemplate.Spec.ActiveDeadlineSeconds; got != want {
			t.Errorf("%s: the deadline is %d s, not %d", values, got, want)
		}
	}
}

func TestChartRefusesWrongValues(t *testing.T) {
	const onePlace = "backup.enabled=true,backup.bucketSecret=b,archive.enabled=true,archive.bucketSecret=b"
	renderChart(t, onePlace+",backup.encryptTo={age1abc},archive.encryptTo={age1def}")
	for values, wantText := range map[string]string{
		"machines=4":               "machines",
		"replicas=3":               "replicas",
		"storage.size=much":        "size",
		"checkNetworks={10.0.0.1}": "checkNetworks",
		"archive.enabled=true":     "needs archive.bucketSecret",
		"uid=0":                    "uid",
		"dnsEgress[0].to[0].ipBlock.cidr=10.0.0.10/32": "ports",
		"users.enabled=true,tls.enabled=false":         "needs tls.enabled",
		"tls.require=none":                             "would leave a new cluster open",
		"renderOnly=true,tls.enabled=true":             "set tls.enabled and users.enabled",
		"users.program.name=root":                      "choose another name",
		"settings.PAXOS_MACHINES=a=b":                  "is set by the chart",
		onePlace + ",backup.encryptTo={age1abc}":       "set both",
		onePlace + ",archive.encryptTo={age1abc}":      "set both",
	} {
		if _, err := helmTemplate(values); err == nil || !strings.Contains(err.Error(), wantText) {
			t.Errorf("%s: want an error with %q, got %v", values, wantText, err)
		}
	}
}

// By default the chart makes a closed cluster, which requires TLS and a user, and it creates a user for programs. Each
// case turns one of these off.
func TestChartClosesANewClusterUnlessItIsToldNotTo(t *testing.T) {
	for values, want := range map[string]struct {
		insecure     string
		tls, program bool
	}{
		"":                    {"false", true, true},
		"users.program.name=": {"false", true, false},
		"createSecrets=false": {"false", true, false},
		"users.enabled=false": {"true", true, false},
		"tls.enabled=false":   {"true", false, false},
	} {
		objects := copiesByName(renderChart(t, values))
		settings := objects["ConfigMap paxos-config"].(*corev1.ConfigMap).Data
		hook := objects["Job paxos-post-install"].(*batchv1.Job).Spec.Template.Spec.Containers[0].Args
		if settings["PAXOS_INSECURE"] != want.insecure || (settings["PAXOS_TLS_CERT"] != "") != want.tls ||
			(objects["Secret paxos-program"] != nil) != want.program || (hook[0] == "user") != want.program {
			t.Errorf("%q: the last command is %q, and the settings are %v", values, hook, settings)
		}
	}
}

func TestProductionIsNotInsecure(t *testing.T) {
	settings := copiesByName(getRendering(t, "production"))["ConfigMap paxos-config"].(*corev1.ConfigMap).Data
	if settings["PAXOS_INSECURE"] != "false" || settings["PAXOS_TLS_REQUIRE"] != "all" {
		t.Errorf("the settings are %v", settings)
	}
}
