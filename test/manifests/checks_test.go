package manifests

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
)

// expectedShape describes what a rendering should contain. A rendering is the output of kustomize for an overlay, or
// for base with components.
type expectedShape struct {
	acceptors int
	nodeports bool
}

var expectedShapes = map[string]expectedShape{
	"base": {3, false}, "kind": {3, true}, "minikube": {3, true}, "five-acceptors": {5, true}, "production": {3, false},
	basePlus + "nodeports": {3, true}, basePlus + "ingress": {3, false}, basePlus + "monitoring": {3, false},
	basePlus + "operators":           {3, false},
	basePlus + "prometheus-operator": {3, false}, basePlus + "backup": {3, false}, basePlus +
		"backup-to-bucket": {3, false}, basePlus + "archive": {3, false},
	basePlus + "tls": {3, false}, basePlus + "tls-only": {3, false}, basePlus + "users": {3, false},
	basePlus + "etcd": {3, false}, basePlus + "consul": {3, false}, allFrontEnds: {3, true},
}

// checks are the checks that every rendering must pass. Each returns its findings.
var checks = map[string]func(*rendering) []string{
	"nodes": checkNodes, "labels": checkLabels, "selectors": checkSelectors, "services": checkServices,
	"claims":     checkClaims,
	"containers": checkContainers, "probes": checkProbes, "hardening": checkHardening, "resources": checkResources,
	"stopping": checkStopping,
	"images":   checkImages, "disruption": checkDisruption, "admission": checkAdmission, "namespaces": checkNamespaces,
	"tunables": checkTunables, "configuration": checkConfiguration, "settings": checkSettings,
	"disk limits": checkDiskLimits,
	"references":  checkReferences, "volumes": checkVolumes, "node ports": checkNodePorts,
	"restricted":  checkRestricted,
	"connections": checkConnections,
	"backup":      checkBackup, "tls": checkTLS, "front ends": checkFrontEnds,
}

func TestEveryRenderingIsSound(t *testing.T) {
	for _, r := range allRenderings(t) {
		if _, known := expectedShapes[r.name]; !known {
			t.Errorf("%q is missing from expectedShapes", r.name)
		}
		for _, name := range slices.Sorted(maps.Keys(checks)) {
			for _, finding := range checks[name](r) {
				t.Errorf("%s: %s: %s", r.name, name, finding)
			}
		}
	}
	t.Logf("%d checks of each rendering", len(checks))
}

// findings collects a check's messages.
type findings []string

func (f *findings) addf(format string, args ...any) { *f = append(*f, fmt.Sprintf(format, args...)) }

// expect adds a finding unless got and want print the same.
func (f *findings) expect(what string, got, want any) {
	if g, w := fmt.Sprint(got), fmt.Sprint(want); g != w {
		f.addf("%s is %s, not %s", what, g, w)
	}
}

// ids returns the nodes that a rendering must have, by role.
func (s expectedShape) ids() []string {
	var list []string
	for _, r := range []struct {
		role  string
		count int
	}{{"proposer", 3}, {"acceptor", s.acceptors}, {"learner", 2}, {"client", 2}} {
		for i := 1; i <= r.count; i++ {
			list = append(list, fmt.Sprintf("%s%d", r.role, i))
		}
	}
	slices.Sort(list)
	return list
}

func roleOfID(id string) string { return strings.TrimRight(id, "0123456789") }

func hasDisk(id string) bool { return roleOfID(id) == "acceptor" || roleOfID(id) == "learner" }

// nodes returns the Deployments of nodes.
func nodes(r *rendering) (list []*appsv1.Deployment) {
	for _, d := range objectsOf[*appsv1.Deployment](r) {
		if rolePorts[roleOfID(d.Name)] != 0 {
			list = append(list, d)
		}
	}
	return list
}

// container returns a node's only container. checkContainers reports any others.
func container(d *appsv1.Deployment) corev1.Container {
	if len(d.Spec.Template.Spec.Containers) == 0 {
		return corev1.Container{}
	}
	return d.Spec.Template.Spec.Containers[0]
}

func service(r *rendering, name string) *corev1.Service {
	for _, s := range objectsOf[*corev1.Service](r) {
		if s.Name == name {
			return s
		}
	}
	return nil
}

func configMap(r *rendering, name string) *corev1.ConfigMap {
	for _, c := range objectsOf[*corev1.ConfigMap](r) {
		if c.Name == name {
			return c
		}
	}
	return &corev1.ConfigMap{}
}

// env returns the literal value of a container's variable.
func env(c corev1.Container, name string) string {
	for _, v := range c.Env {
		if v.Name == name {
			return v.Value
		}
	}
	return ""
}
