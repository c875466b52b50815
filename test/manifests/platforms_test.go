package manifests

import (
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"

	"paxos/test/support/testutil"
)

// The scheduler scores a host 0 if it lacks the label of any soft constraint (podtopologyspread, initPreScoreState). So
// the only constraint must be on host names.
func TestSpreadOverHostsNeedsNoZoneLabelsAndHonoursTaints(t *testing.T) {
	for _, r := range []*rendering{getRendering(t, compact), renderChart(t, ""),
		renderChart(t, "spread=DoNotSchedule")} {
		pod := objectsOf[*appsv1.StatefulSet](r)[0].Spec.Template.Spec
		if len(pod.TopologySpreadConstraints) != 1 {
			t.Fatalf("the constraints are %v", pod.TopologySpreadConstraints)
		}
		c := pod.TopologySpreadConstraints[0]
		if c.TopologyKey != corev1.LabelHostname || c.NodeTaintsPolicy == nil ||
			*c.NodeTaintsPolicy != corev1.NodeInclusionPolicyHonor {
			t.Errorf("the constraint is %v", c)
		}
		preferred := pod.Affinity.PodAntiAffinity.PreferredDuringSchedulingIgnoredDuringExecution
		if preferred[0].PodAffinityTerm.TopologyKey != corev1.LabelTopologyZone {
			t.Errorf("the machines do not prefer different zones: %v", preferred)
		}
	}
}

func TestServicesOfMachinesHaveAPortForBrowsers(t *testing.T) {
	for _, r := range []*rendering{getRendering(t, compact), renderChart(t, "")} {
		for _, name := range []string{"client", "m-1-client", "m-2-client", "m-3-client"} {
			if ports := portsOf(service(r, name)); !slices.Contains(ports, webPort) {
				t.Errorf("%s has the ports %q", name, ports)
			}
		}
	}
}

func TestMachinesAdvertiseTheirPodsAddressOfEitherFamily(t *testing.T) {
	for _, r := range []*rendering{getRendering(t, compact), renderChart(t, "tls.enabled=false")} {
		for _, ip := range []string{"10.1.2.3", "fd00:10:244::5", "fd00:1:2:3:4:5:6:7"} {
			client := machineSettings(t, r, "m-1", ip).Nodes[3]
			if client.Advertise != net.JoinHostPort(ip, "6000") ||
				client.GossipAdvertise != net.JoinHostPort(ip, "7946") {
				t.Errorf("a pod at %s advertises %s and %s", ip, client.Advertise, client.GossipAdvertise)
			}
		}
	}
}

func TestChartRunsAllPodsAsTheGivenUser(t *testing.T) {
	// With --reuse-values, an upgrade from a chart without this value has none.
	for uid, want := range map[string]int64{"1000680000": 1000680000, "null": 65532, "auto": 0} {
		for _, pod := range podsOf(renderChart(t, "backup.enabled=true,uid="+uid)) {
			c := pod.Spec.SecurityContext
			for _, id := range []*int64{c.RunAsUser, c.RunAsGroup, c.FSGroup} {
				if want == 0 && id != nil || want != 0 && !pointsTo(id, want) {
					t.Errorf("uid=%s: %s has %v", uid, pod.Spec.Containers[0].Name, c)
				}
			}
		}
	}
}

func TestChartAllowsAnotherNameServer(t *testing.T) {
	r := renderChart(t, "dnsEgress[0].to[0].ipBlock.cidr=10.96.0.10/32,dnsEgress[0].ports[0].port=5353")
	rules := copiesByName(r)["NetworkPolicy dns"].(*networkingv1.NetworkPolicy).Spec.Egress
	if len(rules) != 2 || rules[1].To[0].IPBlock.CIDR != "10.96.0.10/32" || rules[1].Ports[0].Port.IntVal != 5353 {
		t.Errorf("the rules are %v", rules)
	}
}

func TestChartIsASubchartThatCanBeDisabled(t *testing.T) {
	parent := t.TempDir()
	source, err := filepath.Abs(repository + "/packaging/chart")
	testutil.Must(t, err, os.Mkdir(parent+"/charts", 0o700), os.Symlink(source, parent+"/charts/paxos"),
		os.WriteFile(parent+"/Chart.yaml", []byte("{apiVersion: v2, name: parent, version: 1.0.0}"), 0o600))
	const all = "paxos.backup.enabled=true,paxos.monitoring.enabled=true,paxos.renderOnly=true"
	for values, want := range map[string]bool{
		"paxos.enabled=true": true, "paxos.enabled=null": true,
		"paxos.enabled=false": false, all + ",paxos.enabled=false": false,
	} {
		text, err := exec.Command("helm", "template", parent, "--set", values).Output()
		if err != nil || strings.Contains(string(text), "kind: ") != want {
			t.Errorf("%s: %v\n%.500s", values, err, text)
		}
	}
}
