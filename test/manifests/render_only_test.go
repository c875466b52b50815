package manifests

import (
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	admissionv1 "k8s.io/api/admissionregistration/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// renderOnly has the chart's values for tools such as Argo CD, which render the chart and apply the result themselves.
const renderOnly = "renderOnly=true,tls.enabled=true,users.enabled=true,backup.enabled=true"

func runsInit(pod corev1.PodSpec) bool {
	return slices.ContainsFunc(slices.Concat(pod.InitContainers, pod.Containers),
		func(c corev1.Container) bool { return len(c.Args) > 0 && c.Args[0] == "init" })
}

func TestRenderOnlyIsRepeatableAndHasNoKeysOrHooks(t *testing.T) {
	r := renderChart(t, renderOnly)
	if diff := cmp.Diff(r.objects, renderChart(t, renderOnly).objects); diff != "" {
		t.Errorf("two renderings differ:\n%s", diff)
	}
	for name, o := range copiesByName(r) {
		if _, secret := o.(*corev1.Secret); secret || o.(metav1.Object).GetAnnotations()["helm.sh/hook"] != "" {
			t.Errorf("%s is rendered", name)
		}
	}
}

func TestSyncNeverInitialises(t *testing.T) {
	for _, values := range []string{"", renderOnly} {
		for _, job := range objectsOf[*batchv1.Job](renderChart(t, values)) {
			if runsInit(job.Spec.Template.Spec) && job.Annotations["argocd.argoproj.io/hook"] != "Skip" {
				t.Errorf("%q: Argo CD runs %s", values, job.Name)
			}
		}
	}
	manual := copiesByName(renderChart(t, renderOnly))["CronJob paxos-init"].(*batchv1.CronJob).Spec
	if !runsInit(manual.JobTemplate.Spec.Template.Spec) || !*manual.Suspend {
		t.Errorf("paxos-init is %v", manual)
	}
}

// The API server refuses a change of a Job's pod. So a Job that is not a Helm hook must get a new name when its image
// changes, or it would block the upgrade.
func TestJobWithAnotherPodHasAnotherName(t *testing.T) {
	for _, values := range []string{"backup.enabled=true", renderOnly} {
		before := copiesByName(renderChart(t, values))
		for _, job := range objectsOf[*batchv1.Job](renderChart(t, values+",image.tag=next")) {
			if job.Annotations["helm.sh/hook"] == "" && before["Job "+job.Name] != nil {
				t.Errorf("%q: the Job %s blocks an upgrade", values, job.Name)
			}
		}
	}
}

// The admission policy must cover the objects whose settings may not change after the installation. test/e2e shows that
// an API server then refuses such changes.
func TestRenderOnlyAdmissionPolicyCoversImmutableSettings(t *testing.T) {
	r := renderChart(t, renderOnly)
	policy := objectsOf[*admissionv1.ValidatingAdmissionPolicy](r)[0]
	binding := objectsOf[*admissionv1.ValidatingAdmissionPolicyBinding](r)[0].Spec
	if binding.PolicyName != policy.Name ||
		binding.MatchResources.NamespaceSelector.MatchLabels[corev1.LabelMetadataName] != namespace {
		t.Errorf("the binding is %v", binding)
	}
	for _, name := range []string{"StatefulSet m", "ConfigMap paxos-config", "PodDisruptionBudget machines"} {
		o := copiesByName(r)[name].(metav1.Object)
		if a := o.GetAnnotations(); a["paxos/machines"] != "3" || a["paxos/tls"] != "true" {
			t.Errorf("%s has the annotations %v", name, a)
		}
		for label, value := range policy.Spec.MatchConstraints.ObjectSelector.MatchLabels {
			if o.GetLabels()[label] != value {
				t.Errorf("the policy does not select %s", name)
			}
		}
	}
}
