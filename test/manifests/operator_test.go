package manifests

import (
	"flag"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	monitoringv1 "github.com/prometheus-operator/prometheus-operator/pkg/apis/monitoring/v1"
	corev1 "k8s.io/api/core/v1"
)

var rewrite = flag.Bool("rewrite", false, "write the PrometheusRule and the chart's files anew from their sources")

const ruleHead = `# Written from components/monitoring/rules.yaml; change it there:
# cd test/manifests && go test -run TestThePrometheusRule -rewrite
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: paxos
  namespace: paxos
  labels:
    app.kubernetes.io/name: paxos
    app.kubernetes.io/part-of: paxos
spec:
`

// The PrometheusRule for the Prometheus operator is generated from rules.yaml. The test checks that it is up to date,
// and that the component includes it.
func TestThePrometheusRule(t *testing.T) {
	_, groups, found := strings.Cut(string(readMonitoringFile(t, "rules.yaml")), "\ngroups:\n")
	if !found {
		t.Fatal("rules.yaml has no groups")
	}
	want := strings.Builder{}
	want.WriteString(ruleHead + "  groups:\n")
	for line := range strings.Lines(groups) {
		want.WriteString("  " + line)
	}
	path := filepath.Join(repository, "k8s/components/prometheus-operator/prometheusrule.yaml")
	if *rewrite {
		if err := os.WriteFile(path, []byte(want.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	have, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if string(have) != want.String() {
		t.Errorf("%s is not what rules.yaml says; -rewrite writes it anew", path)
	}
	list := objectsOf[*monitoringv1.PrometheusRule](getRendering(t, basePlus+"prometheus-operator"))
	if len(list) != 1 || len(list[0].Spec.Groups) != 1 || len(list[0].Spec.Groups[0].Rules) < 5 {
		t.Errorf("the component has no PrometheusRule with the group of rules: %v", list)
	}
}

// The PodMonitor must select the nodes.
func TestThePodMonitor(t *testing.T) {
	r := getRendering(t, basePlus+"prometheus-operator")
	list := objectsOf[*monitoringv1.PodMonitor](r)
	if len(list) != 1 || len(list[0].Spec.PodMetricsEndpoints) == 0 {
		t.Fatalf("the component has %d PodMonitors, or one without endpoints", len(list))
	}
	for _, d := range nodes(r) {
		for key, value := range list[0].Spec.Selector.MatchLabels {
			if d.Spec.Template.Labels[key] != value {
				t.Errorf("the PodMonitor does not select %s", d.Name)
			}
		}
		for _, e := range list[0].Spec.PodMetricsEndpoints {
			named := slices.ContainsFunc(container(d).Ports,
				func(p corev1.ContainerPort) bool { return e.Port != nil && p.Name == *e.Port })
			if !named {
				t.Errorf("%s lacks the port that the PodMonitor names", d.Name)
			}
		}
	}
}
