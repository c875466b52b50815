package manifests

import (
	"maps"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// A rendering is the set of Kubernetes objects that kustomize produces for an overlay, or for base with components.
// Each check of a rendering returns its findings: one message for each problem.

// defect is a deliberate mistake: a change to a rendering, the check that must find it, and a text that the finding
// must contain.
type defect struct {
	check, wantText string
	mutate          func(*rendering)
}

// editPod returns a change to a node's pod. The other edit functions do the same for other objects.
func editPod(id string, mutate func(*corev1.PodSpec, *corev1.Container)) func(*rendering) {
	return editNode(id, func(d *appsv1.Deployment) {
		mutate(&d.Spec.Template.Spec, &d.Spec.Template.Spec.Containers[0])
	})
}

func editNode(id string, mutate func(*appsv1.Deployment)) func(*rendering) {
	return func(r *rendering) {
		for _, d := range nodes(r) {
			if d.Name == id {
				mutate(d)
			}
		}
	}
}

func editConfig(key, value string) func(*rendering) {
	return func(r *rendering) {
		data := configMap(r, configName).Data
		if data[key] = value; value == "" {
			delete(data, key)
		}
	}
}

func editService(name string, mutate func(*corev1.Service)) func(*rendering) {
	return func(r *rendering) { mutate(service(r, name)) }
}

// editPolicy returns a change to the NetworkPolicy with this name.
func editPolicy(name string, mutate func(*networkingv1.NetworkPolicySpec)) func(*rendering) {
	return func(r *rendering) {
		for _, p := range objectsOf[*networkingv1.NetworkPolicy](r) {
			if p.Name == name {
				mutate(&p.Spec)
			}
		}
	}
}

// removeObject returns a change that removes the first object of that name and type.
func removeObject[T metav1.Object](name string) func(*rendering) {
	return func(r *rendering) {
		for i, o := range r.objects {
			if m, ok := o.(T); ok && m.GetName() == name {
				r.objects = append(r.objects[:i:i], r.objects[i+1:]...)
				return
			}
		}
	}
}

func setEnv(c *corev1.Container, name, value string) {
	for i := range c.Env {
		if c.Env[i].Name == name {
			c.Env[i].Value = value
		}
	}
}

func ptrTo[T any](v T) *T { return &v }

// allDefects returns the defects, by description.
func allDefects() map[string]defect {
	all := map[string]defect{}
	for _, group := range []map[string]defect{nodeDefects(), containerDefects(), securityAndResourceDefects(),
		nonPodDefects(), mountAndPortDefects(), policyDefects(), backupDefects(), frontEndDefects()} {
		maps.Copy(all, group)
	}
	return all
}

// The test plants each defect in a copy, and runs its check. Every check has at least one defect.
func TestChecksFindPlantedDefects(t *testing.T) {
	originals := map[string]*rendering{}
	for name, check := range checks {
		originals[name] = getRendering(t, "kind")
		if name == "connections" {
			originals[name] = getRendering(t, "base") // in "kind", node ports admit any caller
		}
		if name == "backup" {
			originals[name] = getRendering(t, basePlus+"backup")
		}
		if name == "front ends" {
			originals[name] = getRendering(t, allFrontEnds)
		}
		if found := check(originals[name]); len(found) > 0 {
			t.Fatalf("%s finds something before anything is planted: %q", name, found)
		}
	}
	tried := map[string]bool{}
	all := allDefects()
	for what, p := range all {
		broken := originals[p.check].clone()
		p.mutate(broken)
		tried[p.check] = true
		if found := strings.Join(checks[p.check](broken), "\n"); !strings.Contains(found, p.wantText) {
			t.Errorf("%s: check %q does not report %q: %q", what, p.check, p.wantText, found)
		}
	}
	for name := range checks {
		if !tried[name] {
			t.Errorf("nothing is planted for check %q", name)
		}
	}
	t.Logf("%d defects planted", len(all))
}

func TestCheckProductionFindsPlantedDefects(t *testing.T) {
	r := getRendering(t, "production")
	for what, mutate := range map[string]func(*rendering){
		"no anti-affinity": editPod("acceptor1", func(p *corev1.PodSpec, _ *corev1.Container) { p.Affinity = nil }),
		"anti-affinity to all roles": editPod("acceptor1", func(p *corev1.PodSpec, _ *corev1.Container) {
			p.Affinity.PodAntiAffinity.RequiredDuringSchedulingIgnoredDuringExecution[0].MatchLabelKeys = nil
		}),
		"not spread": editPod("learner1", func(p *corev1.PodSpec, _ *corev1.Container) {
			p.TopologySpreadConstraints = nil
		}),
		"a disk that pods of one host can share": func(r *rendering) {
			claim := objectsOf[*corev1.PersistentVolumeClaim](r)[0]
			claim.Spec.AccessModes = []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce}
		},
		"no storage class": func(r *rendering) {
			objectsOf[*corev1.PersistentVolumeClaim](r)[0].Spec.StorageClassName = nil
		},
	} {
		broken := r.clone()
		mutate(broken)
		if len(checkProduction(broken)) == 0 {
			t.Errorf("%s is not detected", what)
		}
	}
}
