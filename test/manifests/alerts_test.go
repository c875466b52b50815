package manifests

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/prometheus/promql"
	"github.com/prometheus/prometheus/promql/parser"
	"github.com/prometheus/prometheus/storage"
)

// clusterMetrics holds the metrics of one cluster, by series name with labels.
type clusterMetrics map[string]linearSeries

// linearSeries has one sample a minute. It starts at first, grows by perMinute, and ends after the given minutes.
type linearSeries struct {
	first, perMinute float64
	minutes          int
}

// scrapeMinutes is how long Prometheus has been scraping.
const scrapeMinutes = 90

// constant returns a series that never changes.
func constant(v float64) linearSeries { return linearSeries{v, 0, scrapeMinutes} }

// rising returns a series that starts at 0 and grows by perMinute.
func rising(perMinute float64) linearSeries { return linearSeries{0, perMinute, scrapeMinutes} }

// put sets a series of a node.
func (m clusterMetrics) put(metric, node string, values linearSeries, extraLabels ...string) {
	labels := []string{fmt.Sprintf("node=%q,role=%q,pod=%q", node, roleOfID(node), node+"-x")}
	m[metric+"{"+strings.Join(append(labels, extraLabels...), ",")+"}"] = values
}

// dropNodes makes nodes disappear for the last ten minutes.
func (m clusterMetrics) dropNodes(nodes ...string) {
	for series, values := range m {
		for _, n := range nodes {
			if strings.Contains(series, fmt.Sprintf("node=%q", n)) {
				values.minutes = scrapeMinutes - 10
				m[series] = values
			}
		}
	}
}

// healthyMetrics returns the metrics of a healthy cluster of ten nodes.
func healthyMetrics() clusterMetrics {
	m := clusterMetrics{}
	for _, n := range (expectedShape{acceptors: 3}).ids() {
		for metric, v := range map[string]float64{"up": 1, "paxos_cluster_known": 1, "paxos_loop_answered": 1,
			"paxos_loop_idle_seconds":       0,
			"process_resident_memory_bytes": 300e6, "go_gc_gomemlimit_bytes": 900e6} {
			m.put(metric, n, constant(v))
		}
		m.put("paxos_configuration_complete", n, constant(1))
		if roleOfID(n) == "acceptor" || roleOfID(n) == "learner" {
			m.put("paxos_outside", n, constant(0))
		}
		m.put("paxos_build_info", n, constant(1), `version="v1",commit="abc"`)
		m.put("paxos_gossip_members", n, constant(0), `state="suspect"`)
		m.put("paxos_gossip_members", n, constant(10), `state="alive"`)
		m.put("paxos_messages_lost_total", n, rising(0))
		m.put("paxos_audit_lines_lost_total", n, rising(0))
		m.put("paxos_certificate_left_seconds", n, constant(31*86400))
		m.put("paxos_caller_certificate_left_seconds", n, constant(31*86400), `caller="ann@10.0.0.9"`)
		ofRole := map[string]map[string]linearSeries{
			"proposer": {"paxos_leading": constant(0), "paxos_failures_tolerated": constant(1),
				"paxos_acceptors_needed": constant(2), "paxos_acceptors_configured": constant(3),
				"paxos_chosen_watermark_slot": constant(50000), "paxos_elections_stood_total": rising(0),
				"paxos_acceptors_cloned": constant(0)},
			"acceptor": {"paxos_voting": constant(1), "paxos_disk_full": constant(0),
				"paxos_disk_used_ratio": constant(.1)},
			"learner": {"paxos_applied_watermark_slot": constant(50000), "paxos_lag_seconds": constant(0),
				"paxos_behind_truncated_log": constant(0), "paxos_acceptors_cloned": constant(0),
				"paxos_snapshot_slot": constant(49000), "paxos_snapshot_every_slots": constant(100000)},
			"client": {"paxos_session_open": constant(1)},
		}[roleOfID(n)]
		for metric, values := range ofRole {
			m.put(metric, n, values)
		}
		switch roleOfID(n) {
		case "acceptor":
			m.put("paxos_nacks_total", n, rising(0), `reason="two-values"`)
			for le, v := range map[string]float64{"0.01": 60, "1": 60, "+Inf": 60} {
				m.put("paxos_journal_sync_seconds_bucket", n, rising(v), fmt.Sprintf("le=%q", le))
			}
		case "learner":
			m[fmt.Sprintf("kubelet_volume_stats_available_bytes{persistentvolumeclaim=%q}", n)] = constant(80)
			m[fmt.Sprintf("kubelet_volume_stats_capacity_bytes{persistentvolumeclaim=%q}", n)] = constant(100)
		case "client":
			m.put("paxos_sends_total", n, rising(600), `outcome="applied"`)
			m.put("paxos_sends_total", n, rising(0), `outcome="unknown"`)
			m.put("paxos_sends_total", n, rising(0), `outcome="not_applied"`)
			m.put("paxos_learner_silence_seconds", n, constant(0), `learner="learner1"`)
			m.put("paxos_learner_silence_seconds", n, constant(0), `learner="learner2"`)
		}
	}
	m.put("paxos_leading", "proposer2", constant(1))
	return m
}

// firingAlerts evaluates every rule once, and returns the firing alerts with their labels and values.
func firingAlerts(t *testing.T, rules []alertRule, s *seriesStore) map[string]promql.Vector {
	t.Helper()
	queryable := storage.QueryableFunc(func(int64, int64) (storage.Querier, error) { return s, nil })
	engine := promql.NewEngine(promql.EngineOpts{MaxSamples: 1e6, Timeout: time.Minute})
	defer func() { _ = engine.Close() }()
	all := map[string]promql.Vector{}
	for _, r := range rules {
		q, err := engine.NewInstantQuery(t.Context(), queryable, nil, r.expr, time.Unix(scrapeMinutes*60, 0))
		if err != nil {
			t.Fatalf("%s: %v", r.alert, err)
		}
		found, err := q.Exec(t.Context()).Vector()
		if err != nil {
			t.Fatalf("%s: %v", r.alert, err)
		}
		if len(found) > 0 {
			all[r.alert] = slices.Clone(found)
		}
		q.Close()
	}
	return all
}

type alertRule struct{ alert, expr string }

func alertRules(t *testing.T) (list []alertRule) {
	t.Helper()
	groups, errs := parseRules(readMonitoringFile(t, "rules.yaml"))
	if len(errs) > 0 {
		t.Fatal(errs)
	}
	for _, g := range groups.Groups {
		for _, r := range g.Rules {
			list = append(list, alertRule{r.Alert, r.Expr})
		}
	}
	return list
}

// alertCase is a fault of a cluster, and the alerts that must fire, each with its expected value.
type alertCase struct {
	mutate func(clusterMetrics)
	alerts map[string]float64
}

// metricNamesIn lists the metrics that an expression uses.
func metricNamesIn(t *testing.T, expression string) (names []string) {
	t.Helper()
	e, err := parser.NewParser(parser.Options{}).ParseExpr(expression)
	if err != nil {
		t.Fatal(err)
	}
	parser.Inspect(e, func(n parser.Node, _ []parser.Node) error {
		if v, ok := n.(*parser.VectorSelector); ok {
			names = append(names, v.Name)
		}
		return nil
	})
	return names
}
