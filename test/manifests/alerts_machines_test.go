package manifests

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"
)

// machineTargets returns the labels of each target in the scrape configuration that the packages ship.
func machineTargets(t *testing.T) (targets []string) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(repository, "packaging/linux/scrape.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	var file struct {
		Jobs []struct {
			Path        string                               `json:"metrics_path"`
			HonorLabels bool                                 `json:"honor_labels"`
			Targets     []struct{ Labels map[string]string } `json:"static_configs"`
		} `json:"scrape_configs"`
	}
	if err := yaml.Unmarshal(text, &file); err != nil {
		t.Fatal(err)
	}
	if len(file.Jobs) != 1 || file.Jobs[0].Path != "/machine/metrics" || !file.Jobs[0].HonorLabels {
		t.Fatalf("want one job that scrapes all nodes of a machine and keeps their labels, got %+v", file.Jobs)
	}
	for _, target := range file.Jobs[0].Targets {
		var labels []string
		for name, value := range target.Labels {
			labels = append(labels, fmt.Sprintf("%s=%q", name, value))
		}
		targets = append(targets, strings.Join(labels, ","))
	}
	return targets
}

// The packages ship the rules unchanged. The metrics of a machine's process have only the labels of the job.
func TestRulesFireForMachines(t *testing.T) {
	machines := map[string]clusterMetrics{}
	for _, labels := range machineTargets(t) {
		machines[labels] = clusterMetrics{
			`up{job="paxos"}`: constant(0),

			`process_resident_memory_bytes{job="paxos"}`: constant(810e6),
			`go_gc_gomemlimit_bytes{job="paxos"}`:        constant(900e6),
		}
	}
	got := firingAlerts(t, alertRules(t), newSeriesStore(t, machines))
	for _, alert := range []string{"PaxosNodeSilent", "PaxosMemoryNearlyFull"} {
		if len(got[alert]) != 3 || got[alert][0].Metric.Get("node") == "" {
			t.Errorf("%s fires for %v, want three machines with their names", alert, got[alert])
		}
	}
}
