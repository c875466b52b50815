package manifests

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
)

// A rendering is the set of Kubernetes objects that kustomize produces for an overlay, or for base with components.
// Each check of a rendering returns its findings: one message for each problem.

// The test widens or narrows the policy "operators" in several ways. Each change must show as a mismatch with the table
// of allowed connections.
func TestOperatorsPolicyAdmitsOnlyTheAPIServer(t *testing.T) {
	for _, name := range []string{basePlus + "operators", "production"} {
		r := getRendering(t, name)
		for wantText, mutate := range map[string]func(*networkingv1.NetworkPolicySpec){
			"from outside to acceptor1 TCP 4000":    func(s *networkingv1.NetworkPolicySpec) { s.Ingress[0].From = nil },
			"from user to acceptor1 TCP 4000":       func(s *networkingv1.NetworkPolicySpec) { s.Ingress[0].From[0].IPBlock.CIDR = "10.0.0.0/8" },
			"from machine to learner2 TCP 5000":     func(s *networkingv1.NetworkPolicySpec) { s.Ingress[0].From[0].IPBlock.CIDR = "192.0.0.0/16" },
			"from api server to acceptor1 TCP 7946": func(s *networkingv1.NetworkPolicySpec) { s.Ingress[0].Ports = nil },
			"from api server to proposer1 TCP 3000": func(s *networkingv1.NetworkPolicySpec) {
				s.PodSelector.MatchExpressions[0].Values = []string{"acceptor", "learner"}
			},
			"from api server to learner1 TCP 5000": func(s *networkingv1.NetworkPolicySpec) { s.Ingress[0].From[0].IPBlock.CIDR = "198.51.100.0/24" },
		} {
			broken := r.clone()
			editPolicy("operators", mutate)(broken)
			found, _ := policyMismatches(broken, extraAccessOf[name])
			if !slices.ContainsFunc(found, func(f string) bool { return strings.HasPrefix(f, wantText+":") }) {
				t.Errorf("%s: no finding begins with %q", name, wantText)
			}
		}
	}
}

func TestProduction(t *testing.T) {
	for _, finding := range checkProduction(getRendering(t, "production")) {
		t.Error(finding)
	}
}

// checkProduction checks that a failing machine takes down at most one node of each role, and that each disk belongs to
// one pod.
func checkProduction(r *rendering) []string {
	var f findings
	for _, d := range nodes(r) {
		pod := d.Spec.Template
		hasAntiAffinity := false
		if a := pod.Spec.Affinity; a != nil && a.PodAntiAffinity != nil {
			for _, term := range a.PodAntiAffinity.RequiredDuringSchedulingIgnoredDuringExecution {
				hasAntiAffinity = hasAntiAffinity || term.TopologyKey == corev1.LabelHostname &&
					selectsOwnRole(r, d.Name, term.LabelSelector, term.MatchLabelKeys)
			}
		}
		if !hasAntiAffinity {
			f.addf("%s may share a machine with another %s", d.Name, roleOfID(d.Name))
		}
		spread := slices.ContainsFunc(pod.Spec.TopologySpreadConstraints, func(c corev1.TopologySpreadConstraint) bool {
			return c.TopologyKey == corev1.LabelTopologyZone && c.MaxSkew == 1 &&
				selectsOwnRole(r, d.Name, c.LabelSelector, c.MatchLabelKeys)
		})
		if !spread {
			f.addf("%s is not spread over zones", d.Name)
		}
	}
	for _, c := range objectsOf[*corev1.PersistentVolumeClaim](r) {
		f.expect(c.Name+": access modes", c.Spec.AccessModes,
			[]corev1.PersistentVolumeAccessMode{corev1.ReadWriteOncePod})
		if c.Spec.StorageClassName == nil || *c.Spec.StorageClassName == "" {
			f.addf("%s has no storage class", c.Name)
		}
	}
	return f
}

// selectsOwnRole reports whether a node's term selects exactly the nodes of its role. matchLabelKeys adds the node's
// own value of each such label.
func selectsOwnRole(r *rendering, id string, s *metav1.LabelSelector, keys []string) bool {
	selector, err := metav1.LabelSelectorAsSelector(s)
	if err != nil {
		return false
	}
	var own labels.Set
	for _, d := range nodes(r) {
		if d.Name == id {
			own = d.Spec.Template.Labels
		}
	}
	var matched []string
	for _, d := range nodes(r) {
		set := labels.Set(d.Spec.Template.Labels)
		same := !slices.ContainsFunc(keys, func(key string) bool { return set[key] != own[key] })
		if same && selector.Matches(set) {
			matched = append(matched, d.Name)
		}
	}
	slices.Sort(matched)
	return slices.Equal(matched, nodeIDsOfRole(r, roleOfID(id)))
}

// TestManualStatesTheProductionDiskSize compares the sentence below the table of settings
// with the overlay.
func TestManualStatesTheProductionDiskSize(t *testing.T) {
	text, err := os.ReadFile(filepath.Join(repository, "docs/reference/settings.md"))
	if err != nil {
		t.Fatal(err)
	}
	r := getRendering(t, "production")
	journal := resource.MustParse(configMap(r, configName).Data["PAXOS_DISK_LIMIT_BYTES"])
	var volume *resource.Quantity
	for _, claim := range objectsOf[*corev1.PersistentVolumeClaim](r) {
		volume = claim.Spec.Resources.Requests.Storage()
	}
	gib := func(q *resource.Quantity) string {
		return strconv.FormatFloat(float64(q.Value())/(1<<30), 'f', -1, 64) + " GiB"
	}
	want := fmt.Sprintf("`production` sets `PAXOS_DISK_LIMIT_BYTES` to %s, "+
		"which suits 4 GiB of memory and volumes of %s.", gib(&journal), gib(volume))
	if !strings.Contains(strings.Join(strings.Fields(string(text)), " "), want) {
		t.Errorf("docs/reference/settings.md does not say: %s", want)
	}
}
