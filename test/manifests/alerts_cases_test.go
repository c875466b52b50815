package manifests

import (
	"maps"
	"slices"
	"strings"
	"testing"
)

// withMetric returns a fault that replaces one series of some nodes. A fault is a change to the metrics of a healthy
// cluster.
func withMetric(metric string, values linearSeries, nodes ...string) func(clusterMetrics) {
	return func(m clusterMetrics) {
		for _, n := range nodes {
			m.put(metric, n, values)
		}
	}
}

func nodesGone(nodes ...string) func(clusterMetrics) {
	return func(m clusterMetrics) { m.dropNodes(nodes...) }
}

func combine(faults ...func(clusterMetrics)) func(clusterMetrics) {
	return func(m clusterMetrics) {
		for _, d := range faults {
			d(m)
		}
	}
}

var everyNode = expectedShape{acceptors: 3}.ids()

func idsOfRole(prefix string) (list []string) {
	for _, id := range everyNode {
		if roleOfID(id) == prefix {
			list = append(list, id)
		}
	}
	return list
}

// alertCases maps the description of a fault to its effect on healthyMetrics, and to the alerts that must fire, each
// with its expected value. In the healthy cluster, proposer2 leads.
var alertCases = map[string]alertCase{
	"nothing is wrong": {func(clusterMetrics) {}, nil},
	"nobody leads": {withMetric("paxos_leading", constant(0), "proposer2"),
		map[string]float64{"PaxosNoLeader": 1}},
	"no proposer is left": {nodesGone(idsOfRole("proposer")...), map[string]float64{"PaxosNoLeader": 1}},
	"everything is gone": {nodesGone(everyNode...),
		map[string]float64{"PaxosNoLeader": 1, "PaxosLearnersGone": 1, "PaxosNoSession": 1}},
	"one proposer is left": {nodesGone("proposer1", "proposer3"), map[string]float64{"PaxosProposersMissing": 1}},
	"an acceptor is gone": {combine(nodesGone("acceptor1"),
		withMetric("paxos_failures_tolerated", constant(0), "proposer1", "proposer2", "proposer3")),
		map[string]float64{"PaxosNoFailureTolerated": 0, "PaxosAcceptorsMissing": 1}},
	"only the leader cannot reach an acceptor": {withMetric("paxos_failures_tolerated", constant(0), "proposer2"),
		map[string]float64{"PaxosNoFailureTolerated": 0}},
	"only the leader can reach an acceptor": {
		withMetric("paxos_failures_tolerated", constant(0), "proposer1", "proposer3"), nil},
	"two acceptors are gone": {combine(nodesGone("acceptor1", "acceptor2"),
		withMetric("paxos_leading", constant(0), "proposer2"),
		withMetric("paxos_failures_tolerated", constant(-1), "proposer1", "proposer2", "proposer3")),
		map[string]float64{"PaxosNoLeader": 1, "PaxosNoQuorum": 1, "PaxosAcceptorsMissing": 2}},
	"all acceptors are gone": {combine(nodesGone(idsOfRole("acceptor")...),
		withMetric("paxos_leading", constant(0), "proposer2"),
		withMetric("paxos_failures_tolerated", constant(-2), "proposer1", "proposer2", "proposer3")),
		map[string]float64{"PaxosNoLeader": 1, "PaxosNoQuorum": 2, "PaxosAcceptorsMissing": 3}},
	"an acceptor is mute": {withMetric("paxos_voting", constant(0), "acceptor3"),
		map[string]float64{"PaxosAcceptorNotVoting": 0, "PaxosAcceptorsMissing": 1}},
	"faults of nodes that are not members": {combine(withMetric("paxos_outside", constant(1), "acceptor4", "learner3"),
		withMetric("paxos_configuration_complete", constant(0), "acceptor4"),
		withMetric("paxos_voting", constant(0), "acceptor4"),
		withMetric("paxos_disk_full", constant(1), "acceptor4"),
		withMetric("paxos_disk_used_ratio", constant(.9), "acceptor4"),
		withMetric("paxos_applied_watermark_slot", constant(900), "learner3"),
		withMetric("paxos_lag_seconds", constant(30), "learner3"),
		withMetric("paxos_snapshot_slot", constant(0), "learner3"),
		withMetric("paxos_snapshot_every_slots", constant(400), "learner3"),
		withMetric("paxos_behind_truncated_log", constant(1), "learner3")), nil},
	"the only running learner is not a member": {combine(nodesGone("learner1"),
		withMetric("paxos_outside", constant(1), "learner2")),
		map[string]float64{"PaxosLearnersGone": 1}},
	"a change of members does not complete": {withMetric("paxos_configuration_complete", constant(0), everyNode...),
		map[string]float64{"PaxosChangeIncomplete": 0}},
	"not initialised": {combine(withMetric("paxos_voting", constant(0), idsOfRole("acceptor")...),
		withMetric("paxos_cluster_known", constant(0), everyNode...),
		withMetric("paxos_leading", constant(0), "proposer2"),
		withMetric("paxos_session_open", constant(0), "client1", "client2")),
		map[string]float64{"PaxosNoLeader": 1, "PaxosNoSession": 1}},
	"two values under one ballot": {func(m clusterMetrics) {
		m.put("paxos_nacks_total", "acceptor2", rising(1), `reason="two-values"`)
	}, map[string]float64{"PaxosBrokenInvariant": 10}},
	"a cloned acceptor": {withMetric("paxos_acceptors_cloned", constant(1), "learner2"),
		map[string]float64{"PaxosAcceptorCloned": 1}},
	"a loop hangs": {withMetric("paxos_loop_answered", constant(0), "learner1"),
		map[string]float64{"PaxosNodeStuck": 0}},
	"a loop stands still": {withMetric("paxos_loop_idle_seconds", constant(41), "acceptor1"),
		map[string]float64{"PaxosNodeStuck": 41}},
	"a pod hangs":       {withMetric("up", constant(0), "client1"), map[string]float64{"PaxosNodeSilent": 0}},
	"no learner":        {nodesGone("learner1", "learner2"), map[string]float64{"PaxosLearnersGone": 1}},
	"one learner":       {nodesGone("learner2"), nil},
	"no client service": {nodesGone("client1", "client2"), map[string]float64{"PaxosNoSession": 1}},
	"no session": {withMetric("paxos_session_open", constant(0), "client1", "client2"),
		map[string]float64{"PaxosNoSession": 1}},
	"one session": {withMetric("paxos_session_open", constant(0), "client1"), nil},
	"no client service hears from a learner": {func(m clusterMetrics) {
		m.put("paxos_learner_silence_seconds", "client1", constant(60), `learner="learner2"`)
		m.put("paxos_learner_silence_seconds", "client2", constant(90), `learner="learner2"`)
	}, map[string]float64{"PaxosLearnerSilent": 60}},
	"one client service does not hear from a learner": {func(m clusterMetrics) {
		m.put("paxos_learner_silence_seconds", "client1", constant(60), `learner="learner2"`)
	}, nil},
	"a learner makes no progress": {withMetric("paxos_lag_seconds", constant(30), "learner1"),
		map[string]float64{"PaxosLearnerLags": 30}},
	"a learner is far behind": {combine(withMetric("paxos_applied_watermark_slot", constant(30000), "learner1"),
		withMetric("paxos_snapshot_slot", constant(20000), "learner1")),
		map[string]float64{"PaxosLearnerLags": 20000}},
	"a learner lacks slots": {withMetric("paxos_behind_truncated_log", constant(1), "learner1"),
		map[string]float64{"PaxosLearnerBehindTheLog": 1}},
	"an old snapshot": {withMetric("paxos_snapshot_every_slots", constant(400), "learner1"),
		map[string]float64{"PaxosSnapshotOld": 1000}},
	"a full state": {withMetric("paxos_state_full", constant(1), "learner1"),
		map[string]float64{"PaxosStateFull": 1}},
	"a full disk": {combine(withMetric("paxos_disk_full", constant(1), "acceptor1"),
		withMetric("paxos_disk_used_ratio", constant(.9), "acceptor1")),
		map[string]float64{"PaxosDiskFull": 1, "PaxosDiskNearlyFull": .9}},
	"a nearly full state": {withMetric("paxos_state_used_ratio", constant(.95), "learner1"),
		map[string]float64{"PaxosStateNearlyFull": .95}},
	"a nearly full quota": {withMetric("paxos_quota_used_ratio", constant(.8), "learner1"),
		map[string]float64{"PaxosQuotaNearlyFull": .8}},
	"a damaged pack": {withMetric("paxos_pack_flaws_total", constant(1), "learner1"),
		map[string]float64{"PaxosPackDamaged": 1}},
	"lost values": {withMetric("paxos_lost_keys", constant(2), "learner1"), map[string]float64{"PaxosValuesLost": 2}},
	"a learner's volume is nearly full": {func(m clusterMetrics) {
		m[`kubelet_volume_stats_available_bytes{persistentvolumeclaim="learner2"}`] = constant(10)
	},
		map[string]float64{"PaxosVolumeNearlyFull": .1}},
	"memory is nearly full": {withMetric("process_resident_memory_bytes", constant(810e6), "learner1"),
		map[string]float64{"PaxosMemoryNearlyFull": .9}},
	"a slow disk": {func(m clusterMetrics) {
		m.put("paxos_journal_sync_seconds_bucket", "acceptor1", rising(0), `le="0.01"`)
	}, map[string]float64{"PaxosSyncSlow": 0.9901}},
	"frequent elections": {withMetric("paxos_elections_stood_total", rising(2), "proposer1"),
		map[string]float64{"PaxosElectionsOften": 20}},
	"sends with an unknown outcome": {func(m clusterMetrics) {
		m.put("paxos_sends_total", "client1", rising(60), `outcome="unknown"`)
	}, map[string]float64{"PaxosOutcomesUnknown": 1}},
	"refused sends": {func(m clusterMetrics) {
		m.put("paxos_sends_total", "client1", rising(400), `outcome="not_applied"`)
	}, map[string]float64{"PaxosSendsRefused": .25}},
	"lost messages": {withMetric("paxos_messages_lost_total", rising(1200), "acceptor1"),
		map[string]float64{"PaxosMessagesLost": 20}},
	"a member is suspect": {func(m clusterMetrics) {
		m.put("paxos_gossip_members", "client2", constant(1), `state="suspect"`)
	}, map[string]float64{"PaxosMembersDoubted": 1}},
	"a certificate expires soon": {withMetric("paxos_certificate_left_seconds", constant(29*86400), "learner1"),
		map[string]float64{"PaxosCertificateEnds": 29}},
	"a caller's certificate expires soon": {func(m clusterMetrics) {
		m.put("paxos_caller_certificate_left_seconds", "client1", constant(29*86400), `caller="ann@10.0.0.9"`)
	}, map[string]float64{"PaxosCallerCertificateEnds": 29}},
	"lost audit lines": {withMetric("paxos_audit_lines_lost_total", rising(120), "client1"),
		map[string]float64{"PaxosAuditLinesLost": 2}},
	"a stalled archive": {func(m clusterMetrics) {
		m.put("paxos_archive_age_seconds", "learner1", constant(400), `place="s3://bucket"`)
	}, map[string]float64{"PaxosArchiveBehind": 400}},
	"an archive that the learners have forgotten": {func(m clusterMetrics) {
		m.put("paxos_archive_age_seconds", "learner1", linearSeries{3, 0, 30}, `place="s3://bucket"`)
	}, map[string]float64{"PaxosArchiveBehind": 3}},
	"an archive location that was mistyped once": {func(m clusterMetrics) {
		m.put("paxos_archive_age_seconds", "learner1", linearSeries{3, 0, 1}, `place="s3://typo"`)
	}, nil},
	"a gap in the archive": {func(m clusterMetrics) {
		m.put("paxos_archive_age_seconds", "learner1", constant(3), `place="s3://bucket"`)
		m.put("paxos_archive_gap_timestamp_seconds", "learner1", constant(60*scrapeMinutes-100), `place="s3://bucket"`)
	}, map[string]float64{"PaxosArchiveGap": 100}},
	"another history than the archive's": {func(m clusterMetrics) {
		m.put("paxos_archive_other_history", "learner1", constant(1), `place="s3://bucket"`)
	}, map[string]float64{"PaxosArchiveOtherHistory": 1}},
	"two versions": {func(m clusterMetrics) {
		m.dropNodes("client2")
		m.put("paxos_build_info", "client2", constant(1), `version="v2",commit="def"`)
	}, map[string]float64{"PaxosVersionsDiffer": 2}},
}

// Prometheus' own engine evaluates the rules for a faulty cluster beside two healthy ones: one in another namespace,
// and one with the same namespace and another label "cluster".
func TestEachAlertFiresForItsFault(t *testing.T) {
	rules := alertRules(t)
	tried := map[string]bool{}
	for what, c := range alertCases {
		m := healthyMetrics()
		c.mutate(m)
		// The rules look for "up" and the kubelet's metrics in the namespace paxos.
		got := firingAlerts(t, rules, newSeriesStore(t, map[string]clusterMetrics{`namespace="paxos",cluster="a"`: m,
			`namespace="paxos",cluster="b"`: healthyMetrics(), `namespace="other",cluster="a"`: healthyMetrics()}))
		for alert, found := range got {
			tried[alert] = true
			want, expected := c.alerts[alert]
			for _, s := range found {
				if s.Metric.Get("cluster") != "a" || s.Metric.Get("namespace") != "paxos" {
					t.Errorf("%s: %s fires for the healthy cluster %s", what, alert, s.Metric)
				}
				if d := s.F - want; !expected || d > 1e-3 || d < -1e-3 {
					t.Errorf("%s: %s fires unexpectedly with %v: %s", what, alert, s.F, s.Metric)
				}
			}
		}
		for alert := range c.alerts {
			if got[alert] == nil {
				t.Errorf("%s: %s does not fire", what, alert)
			}
		}
	}
	for _, r := range rules {
		if !tried[r.alert] {
			t.Errorf("no case makes %s fire", r.alert)
		}
	}
	t.Logf("%d alerts, %d cases", len(rules), len(alertCases))
}

// Alerts must also fire if no metric was ever scraped, or if the label "cluster" is missing.
func TestMissingMetricsFireAlerts(t *testing.T) {
	rules := alertRules(t)
	silent := []string{"PaxosLearnersGone", "PaxosNoLeader", "PaxosNoSession"}
	gone := healthyMetrics()
	gone.dropNodes(everyNode...)
	for what, series := range map[string]*seriesStore{"nothing": newSeriesStore(t, nil),
		"ten minutes of silence": newSeriesStore(t, map[string]clusterMetrics{`namespace="paxos"`: gone})} {
		got := firingAlerts(t, rules, series)
		if names := slices.Sorted(maps.Keys(got)); !slices.Equal(names, silent) {
			t.Errorf("%s: the alerts %q fire, want %q", what, names, silent)
		}
		for alert, found := range got {
			if len(found) != 1 {
				t.Errorf("%s: %s fires %d times", what, alert, len(found))
			}
		}
	}
	if got := firingAlerts(t, rules,
		newSeriesStore(t, map[string]clusterMetrics{`namespace="paxos"`: healthyMetrics()})); len(got) > 0 {
		t.Errorf("alerts fire for a healthy cluster: %v", got)
	}
}

// Apart from the nodes' own paxos_ metrics, the rules may use only the metrics listed here.
func TestRulesUseOnlyKnownForeignMetrics(t *testing.T) {
	others := []string{"up", "process_resident_memory_bytes", "go_gc_gomemlimit_bytes",
		"kubelet_volume_stats_available_bytes", "kubelet_volume_stats_capacity_bytes"}
	for _, r := range alertRules(t) {
		for _, name := range metricNamesIn(t, r.expr) {
			if !strings.HasPrefix(name, "paxos_") && !slices.Contains(others, name) {
				t.Errorf("%s uses the unknown metric %s", r.alert, name)
			}
		}
	}
}
