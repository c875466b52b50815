//go:build full

package metrics_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil/promlint"

	"paxos/paxos"
	"paxos/test/support/testcluster"
	"paxos/test/support/testutil"
)

// The test runs one node of each role, and checks their metrics before, during and after some activity.
func TestMetricsFollowTheActivityOfNodes(t *testing.T) { withFourNodes(t, testMetricsFollowActivity) }

func testMetricsFollowActivity(t *testing.T, cluster *fourNodes) {
	cluster.acceptor.SetDiskDelay(time.Millisecond)
	for _, n := range cluster.Hosts {
		families := scrape(t, n)
		if sampleSum(t, families, "paxos_cluster_known") != 0 || sampleSum(t, families, "paxos_loop_answered") != 1 {
			t.Errorf("before init, the %s knows a cluster or does not answer", n.Role)
		}
	}
	before := scrape(t, cluster.acceptor)
	if sampleSum(t, before, "paxos_voting") != 0 || sampleSum(t, before, "paxos_journal_sync_seconds_count") != 0 {
		t.Error("a blank acceptor votes, or has synced")
	}
	families := scrape(t, cluster.proposer)
	if sampleSum(t, families, "paxos_leading") != 0 || sampleSum(t, families, "paxos_leader_known") != 0 {
		t.Error("the proposer reports a leader too early")
	}
	cluster.Init()
	testutil.Must(t, cluster.client.Put("first", "1").Err())
	const writes = 20
	first := scrape(t, cluster.acceptor)
	firstLearner := scrape(t, cluster.learner)
	for i := range writes {
		testutil.Must(t, cluster.client.Put(fmt.Sprint("key", i), "x").Err())
	}
	for range 3 {
		testutil.Must(t, cluster.client.Get("key1").Err())
	}
	checkProposer(t, scrape(t, cluster.proposer), writes)
	cluster.Until("gossip tells the acceptor who leads", func() bool {
		return sampleSum(t, scrape(t, cluster.acceptor), "paxos_leader_known") == 1
	})
	checkAcceptor(t, first, scrape(t, cluster.acceptor), writes)
	checkLearner(t, cluster, firstLearner, writes)
	checkClientService(t, cluster, writes)
	checkQuorumLoss(t, cluster)
}

// checkValues checks the metrics of one scrape. exactly and atLeast map metric names to their expected values.
func checkValues(t *testing.T, families map[string]*family, exactly map[string]float64, atLeast map[string]float64) {
	t.Helper()
	for name, want := range exactly {
		if got := sampleSum(t, families, name); got != want {
			t.Errorf("%s = %v, want %v", name, got, want)
		}
	}
	for name, want := range atLeast {
		if got := sampleSum(t, families, name); got < want {
			t.Errorf("%s = %v, want at least %v", name, got, want)
		}
	}
}

func checkProposer(t *testing.T, families map[string]*family, writes float64) {
	checkValues(t, families, map[string]float64{
		"paxos_leading": 1, "paxos_leader_known": 1, "paxos_cluster_known": 1, "paxos_acceptors_answering": 1,
		"paxos_acceptors_needed": 1, "paxos_acceptors_configured": 1,
		"paxos_failures_tolerated": 0, "paxos_slots_in_flight": 0, "paxos_commands_waiting": 0,
	}, map[string]float64{
		"paxos_ballot_number": 1, "paxos_elections_stood_total": 1, "paxos_elections_won_total": 1,
		"paxos_chosen_watermark_slot": writes, "paxos_next_slot": writes,
		"paxos_phase2_seconds_count": writes, "paxos_slot_commands_sum": writes, "paxos_turn_messages_count": writes,
		"paxos_streams": 1,
	})
	if sampleSum(t, families, "paxos_phase1_seconds_count") != sampleSum(t, families, "paxos_elections_won_total") {
		t.Error("the counts of phase 1 durations and of won elections differ")
	}
	if sampleSum(t, families, "paxos_phase2_seconds_count") != sampleSum(t, families, "paxos_slot_commands_count") {
		t.Error("the counts of phase 2 durations and of chosen slots differ")
	}
	took := sampleSum(t, families, "paxos_phase2_seconds_sum") / sampleSum(t, families, "paxos_phase2_seconds_count")
	if took <= 0 || took > 0.01 {
		t.Errorf("mean time of phase 2 = %v s, want above 0 and at most 0.01", took)
	}
	if took := sampleSum(t, families, "paxos_phase1_seconds_sum"); took <= 0 || took > 0.1 {
		t.Errorf("total time of phase 1 = %v s, want above 0 and at most 0.1", took)
	}
	if sampleSum(t, families, "paxos_messages_sent_total", `kind="accept"`) < writes ||
		sampleSum(t, families, "paxos_messages_stepped_total", `kind="accepted"`) < writes {
		t.Error("messages are not counted by kind")
	}
	if sampleSum(t, families, "paxos_gossip_members", `state="alive"`) != 4 {
		t.Error("the proposer does not count 4 live gossip members")
	}
}

func checkAcceptor(t *testing.T, before, after map[string]*family, writes float64) {
	for _, name := range []string{"paxos_journal_sync_seconds_count", "paxos_journal_sync_records_sum",
		"paxos_records_kept_total", "paxos_accepted_slots", "paxos_accepted_highest_slot"} {
		if grown := sampleSum(t, after, name) - sampleSum(t, before, name); grown < writes {
			t.Errorf("%s grew by %v, want at least %v", name, grown, writes)
		}
	}
	if grown := sampleSum(t, after, "paxos_journal_written_bytes_total") -
		sampleSum(t, before, "paxos_journal_written_bytes_total"); grown < 512*writes {
		t.Errorf("the journal grew by %v bytes, want at least 512 for each of %v writes", grown, writes)
	}
	checkValues(t, after, map[string]float64{"paxos_voting": 1, "paxos_disk_full": 0, "paxos_floor_slot": 1,
		"paxos_disk_limit_bytes": 4 << 30, "paxos_leader_known": 1},
		map[string]float64{"paxos_promise_ballot_number": 1, "paxos_disk_bytes": 65536, "paxos_journal_segments": 2,
			"paxos_told_chosen_slot": writes})
	if took := sampleSum(t, after, "paxos_journal_sync_seconds_sum"); took <= 0 {
		t.Error("total time of journal syncs = 0, want more")
	}
}

func checkLearner(t *testing.T, cluster *fourNodes, before map[string]*family, writes float64) {
	families := scrape(t, cluster.learner)
	checkValues(t, families, map[string]float64{"paxos_lag_slots": 0, "paxos_lag_seconds": 0, "paxos_open_slots": 0,
		"paxos_behind_truncated_log": 0, "paxos_watchers": 0,
		"paxos_quorum_reads_waiting": 0, "paxos_keys": writes + 1, "paxos_leases": 0, "paxos_compacted_revision": 0,
		"paxos_snapshot_slot": 0, "paxos_snapshot_every_slots": 100000},
		map[string]float64{"paxos_sessions": 1, "paxos_quorum_read_questions_total": 1, "paxos_state_bytes": writes})
	for _, name := range []string{"paxos_applied_watermark_slot", "paxos_heard_highest_slot",
		"paxos_commands_applied_total", "paxos_revision"} {
		if grown := sampleSum(t, families, name) - sampleSum(t, before, name); grown < writes {
			t.Errorf("%s grew by %v, want at least %v", name, grown, writes)
		}
	}
	if n := sampleSum(t, families, "paxos_quorum_reads_total", `outcome="answered"`); n < 3 ||
		sampleSum(t, families, "paxos_quorum_read_seconds_count") != n {
		t.Errorf("answered reads = %v, want at least 3, each with a recorded duration", n)
	}
	chosen := sampleSum(t, scrape(t, cluster.proposer), "paxos_chosen_watermark_slot")
	if applied := sampleSum(t, scrape(t, cluster.learner), "paxos_applied_watermark_slot"); applied < chosen {
		t.Errorf("applied watermark = %v, want at least the chosen watermark %v", applied, chosen)
	}
	request, err := cluster.HTTP.Get(cluster.learner.URL(testcluster.Port(paxos.LearnerRole)) + "/watch?prefix")
	testutil.Must(t, err)
	cluster.Until("the watcher is counted", func() bool {
		return sampleSum(t, scrape(t, cluster.learner), "paxos_watchers") == 1
	})
	testutil.Must(t, request.Body.Close())
	cluster.Until("the watcher is gone", func() bool {
		return sampleSum(t, scrape(t, cluster.learner), "paxos_watchers") == 0
	})
	watch := func() bool {
		return sampleSum(t, scrape(t, cluster.learner), "paxos_http_requests_total",
			`route="/watch"`, `class="2xx"`) == 1
	}
	cluster.Until("the watch is counted", watch)
	for series := range scrape(t, cluster.learner)["paxos_http_request_seconds"].samples {
		if strings.Contains(series, "/watch") {
			t.Errorf("the duration of a watch counts as a response time: %s", series)
		}
	}
}

func checkClientService(t *testing.T, cluster *fourNodes, writes float64) {
	families := scrape(t, cluster.client)
	checkValues(t, families, map[string]float64{"paxos_commands_pending": 0, "paxos_session_open": 1,
		"paxos_learners_reporting": 1, "paxos_leader_known": 1},
		map[string]float64{"paxos_told_applied_slot": writes, "paxos_commands_proposed_total": writes})
	for parts, want := range map[string]float64{`outcome="applied"`: writes, `outcome="no_effect"`: 0} {
		if got := sampleSum(t, families, "paxos_sends_total", parts); got < want || want == 0 && got > 0 {
			t.Errorf("paxos_sends_total{%s} = %v, want %v", parts, got, want)
		}
	}
	if sampleSum(t, families, "paxos_learner_applied_slot", `learner="learner1"`) < writes ||
		sampleSum(t, families, "paxos_reads_served_total", `learner="learner1"`) != 3 {
		t.Error("the client service's metrics of learner1 are wrong")
	}
	if sampleSum(t, families, "paxos_learner_silence_seconds", `learner="learner1"`) > 1 {
		t.Error("learner1 is reported as silent")
	}
	put := []string{`method="PUT"`, `route="/kv/*key"`}
	if sampleSum(t, families, "paxos_http_requests_total", append(put, `class="2xx"`)...) < writes ||
		sampleSum(t, families, "paxos_http_request_seconds_count", put...) < writes {
		t.Error("requests are not counted by their route")
	}
	if code := cluster.client.Do(paxos.ClientRole, "GET /nobody/made/this/up", "").Status; code != http.StatusNotFound {
		t.Fatal(code)
	}
	families = scrape(t, cluster.client)
	if sampleSum(t, families, "paxos_http_requests_total", `route="none"`, `class="4xx"`) != 1 {
		t.Error("a request without a route is not counted as such")
	}
	for series := range families["paxos_http_requests_total"].samples {
		if strings.Contains(series, "nobody") {
			t.Errorf("callers can create arbitrary labels: %s", series)
		}
	}
}

// checkQuorumLoss stops the acceptor, and checks the metrics afterwards.
func checkQuorumLoss(t *testing.T, cluster *fourNodes) {
	cluster.acceptor.Stop()
	cluster.Until("the leader has stepped down", func() bool {
		return sampleSum(t, scrape(t, cluster.proposer), "paxos_leading") == 0
	})
	// A send that was in flight when the acceptor stopped has an unknown outcome. Later sends are refused.
	cluster.Until("a send is refused", func() bool {
		code := cluster.client.Do(paxos.ClientRole, "POST /send?timeout=200ms", `{"value":"x"}`).Status
		return code == http.StatusServiceUnavailable
	})
	code := cluster.proposer.Do(paxos.ProposerRole, "POST /propose", `{"value":"x"}`).Status
	if code != http.StatusServiceUnavailable {
		t.Errorf("POST /propose without a quorum: status = %d, want 503", code)
	}
	refused := func() float64 {
		return sampleSum(t, scrape(t, cluster.learner), "paxos_quorum_reads_total", `outcome="refused"`)
	}
	before := refused() // the nodes' own probes count too
	code = cluster.learner.Do(paxos.LearnerRole, "GET /kv/key1?timeout=100ms", "").Status
	if code != http.StatusServiceUnavailable {
		t.Errorf("read without a quorum: status = %d, want 503", code)
	}
	families := scrape(t, cluster.proposer)
	if sampleSum(t, families, "paxos_failures_tolerated") != -1 || sampleSum(t, families, "paxos_stepped_down_total",
		`reason="no-quorum"`) < 1 || sampleSum(t, families, "paxos_commands_refused_total", `reason="no-quorum"`) < 1 {
		t.Errorf("the reason for losing leadership is missing: %v", families["paxos_stepped_down_total"].samples)
	}
	if sampleSum(t, scrape(t, cluster.client), "paxos_sends_total", `outcome="not_applied"`) < 1 {
		t.Error("refused sends are not counted")
	}
	if n := refused() - before; n != 1 {
		t.Errorf("%v reads count as refused, want 1", n)
	}
	cluster.Until("gossip sees that the acceptor left", func() bool {
		return sampleSum(t, scrape(t, cluster.proposer), "paxos_gossip_members", `state="left"`) == 1
	})
}

// The test uses Prometheus's own linter.
func TestNamesAndHelp(t *testing.T) { withFourNodes(t, testNamesAndHelp) }

func testNamesAndHelp(t *testing.T, cluster *fourNodes) {
	for _, n := range cluster.Hosts {
		text := n.Do(n.Role, "GET /metrics", "").Body
		problems, err := promlint.New(strings.NewReader(text)).Lint()
		testutil.Must(t, err)
		for _, p := range problems {
			if strings.HasPrefix(p.Metric, "paxos_") {
				t.Errorf("%s of the %s: %s", p.Metric, n.Role, p.Text)
			}
		}
		for name, f := range scrape(t, n) {
			id := fmt.Sprintf("%s1", n.Role)
			for series := range f.samples {
				if !strings.Contains(series, `node="`+id+`"`) ||
					!strings.Contains(series, `role="`+string(n.Role)+`"`) {
					t.Errorf("%s lacks the node or role label: %s", name, series)
				}
			}
			if f.help == "" || f.kind == "" || f.kind == "untyped" {
				t.Errorf("%s of the %s has help %q and type %q", name, n.Role, f.help, f.kind)
			}
		}
	}
}
