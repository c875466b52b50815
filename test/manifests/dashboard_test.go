package manifests

import (
	"encoding/json"
	"math"
	"strings"
	"testing"

	"github.com/prometheus/prometheus/promql/parser"
)

type dashboard struct {
	Templating struct {
		List []struct{ Name, Query string }
	}
	Panels []struct {
		Type, Title string
		Targets     []struct{ Expr string }
	}
}

func readDashboard(t *testing.T) (board dashboard) {
	t.Helper()
	if err := json.Unmarshal(readMonitoringFile(t, "dashboard.json"), &board); err != nil {
		t.Fatal(err)
	}
	return board
}

func TestDashboardSelectsOneCluster(t *testing.T) {
	board := readDashboard(t)
	variables := map[string]string{}
	for _, v := range board.Templating.List {
		variables[v.Name] = v.Query
	}
	for _, label := range []string{"namespace", "cluster"} {
		if !strings.HasSuffix(variables[label], ", "+label+")") {
			t.Errorf("no variable offers the values of the label %s: %q", label, variables)
		}
	}
	for _, p := range board.Panels {
		for _, target := range p.Targets {
			e, err := parser.NewParser(parser.Options{}).ParseExpr(grafanaVariables.Replace(target.Expr))
			if err != nil {
				t.Fatal(err)
			}
			parser.Inspect(e, func(n parser.Node, _ []parser.Node) error {
				if v, ok := n.(*parser.VectorSelector); ok && (!strings.Contains(v.String(), `cluster="$cluster"`) ||
					!strings.Contains(v.String(), `namespace="$namespace"`)) {
					t.Errorf("%s: %s mixes all clusters", p.Title, v)
				}
				return nil
			})
		}
	}
}

// watchedMetrics returns the metrics of the dashboard's first row. A larger load makes each of them worse.
func watchedMetrics(load float64) clusterMetrics {
	m := clusterMetrics{}
	m.put("paxos_state_used_ratio", "learner1", constant(.4*load))
	m.put("paxos_state_used_ratio", "learner3", constant(1))
	m.put("paxos_outside", "learner3", constant(1))
	m.put("paxos_disk_used_ratio", "acceptor1", constant(.2*load))
	m.put("paxos_quota_used_ratio", "learner1", constant(.3*load), `quota="shop"`)
	m.put("paxos_archive_age_seconds", "learner1", constant(7*load), `place="bucket"`)
	m.put("paxos_archive_age_seconds", "learner2", constant(900), `place="bucket"`)
	m.put("paxos_certificate_left_seconds", "learner1", constant(40*86400/load))
	m.put("paxos_caller_certificate_left_seconds", "client1", constant(20*86400/load), `caller="ann"`)
	for method, bound := range map[string]string{"PUT": "0.1", "GET": "0.01"} {
		route := `route="/kv/*key",method="` + method + `"`
		m.put("paxos_http_request_seconds_bucket", "client1", rising(60), route, `le="`+bound+`"`)
		m.put("paxos_http_request_seconds_bucket", "client1", rising(60), route, `le="+Inf"`)
	}
	return m
}

func TestDashboardOpensWithWhatOperatorsWatch(t *testing.T) {
	want := map[string]float64{"Store full": .4, "Fullest disk": .2, "Fullest quota": .3, "Writes, 99 %": .099,
		"Reads, 99 %": .0099, "Age of the archive": 7, "Nodes' certificates": 40, "Callers' certificates": 20}
	// A single cluster needs no label "cluster". Grafana's variable is then empty.
	for cluster, labels := range map[string]string{"a": `namespace="paxos",cluster="a"`, "": `namespace="paxos"`} {
		selection := strings.NewReplacer("$namespace", "paxos", "$cluster", cluster, "$__rate_interval", "5m")
		var queries []alertRule
		for _, p := range readDashboard(t).Panels[1:] {
			if p.Type != "stat" {
				break
			}
			queries = append(queries, alertRule{p.Title, selection.Replace(p.Targets[0].Expr)})
		}
		got := firingAlerts(t, queries, newSeriesStore(t, map[string]clusterMetrics{labels: watchedMetrics(1),
			`namespace="paxos",cluster="b"`: watchedMetrics(2), `namespace="other",cluster="a"`: watchedMetrics(2)}))
		for title, value := range want {
			if len(got[title]) != 1 || math.Abs(got[title][0].F-value) > 1e-6 {
				t.Errorf("cluster %q: %q shows %v, want %v", cluster, title, got[title], value)
			}
		}
	}
}
