package rest

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"paxos/client"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// forgedConfiguration is a configuration of members that the cluster has never had.
const forgedConfiguration = `{"number":"7","at":"9000000","since":"9000001","read":1,"write":1,` +
	`"disks":[{"acceptor":"mallory","store":"0000000000000001"}],"learners":["learner9"]}`

func (w *testCluster) members(t *testing.T) (m client.Membership) {
	t.Helper()
	r, b := w.learner.call(t, http.MethodGet, "/members", nil)
	if r.StatusCode != http.StatusOK {
		t.Fatalf("GET /members: %d %s", r.StatusCode, b)
	}
	testutil.Must(t, json.Unmarshal(b, &m))
	return m
}

func TestConfigurationFromAUserIsRefused(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t)
	w.put(t, "k", "x")
	refused := func(n *testNode, path, body string) {
		t.Helper()
		r, b := n.call(t, http.MethodPost, path, []byte(body))
		if r.StatusCode != http.StatusBadRequest || !strings.Contains(string(b), "POST /members") {
			t.Errorf("%s at %s: %d %s", path, n.id, r.StatusCode, b)
		}
	}
	for _, n := range w.all() {
		refused(n, "/configured", `{"configuration":`+forgedConfiguration+`}`)
		refused(n, "/surveyed", `{"standing":"member","configuration":`+forgedConfiguration+`}`)
	}
	refused(w.acceptor, "/accept", `{"proposals":[{"slot":"99","value":{"began":"1"}}]}`)
	w.put(t, "k", "y")
	if c := w.members(t).Configuration; c.Number != 0 || c.ListsAcceptor("mallory") {
		t.Errorf("the configuration is %+v", c)
	}
}

func TestInvalidChangeOfMembersIsRefusedWithItsCause(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t)
	w.raiseVersion(t)
	testutil.Until(t, "the first configuration is in the log", func() bool {
		return w.members(t).Configuration.At > 0
	})
	before := w.members(t).Configuration.At
	for _, c := range []struct {
		body     string
		status   int
		wantText string
	}{
		{`{"acceptors":["acceptor1"],"learners":["learner1"]}`, 200, `"standing":"member"`},
		{`{"acceptors":["acceptor1"],"learners":["learner1"],"base":"999"}`, 200, `"standing":"member"`},
		{`{}`, 400, "acceptor"},
		{`{"acceptors":["acceptor1"]}`, 400, "learner"},
		{`{"acceptors":["acceptor1","acceptor1"],"learners":["learner1"]}`, 400, "acceptor1"},
		{`{"acceptors":["a/b"],"learners":["learner1"]}`, 400, "a/b"},
		{`{"acceptors":["acceptor1"],"learners":["acceptor1"]}`, 400, "acceptor1"},
		{`{"acceptors":["acceptor1"],"learners":["learner1"],"read":2}`, 400, "quorum"},
		{`{"acceptors":["acceptor1"],"learners":["learner1"],"voters":3}`, 400, "voters"},
		{`{"acceptors":["acceptor1","acceptor2"],"learners":["learner1"]}`, 409, "too-few-answer"},
		{`{"acceptors":["acceptor1"],"learners":["learner1"],"renew":["acceptor1"]}`, 409, "too-few-answer"},
		{`{"acceptors":["acceptor1"],"learners":["learner2"]}`, 409, "learner2"},
		{`{"acceptors":["acceptor1"],"learners":["learner1","learner2"],"base":"999"}`, 409, "other-base"},
	} {
		r, b := w.learner.call(t, http.MethodPost, "/members", []byte(c.body))
		if r.StatusCode != c.status || !strings.Contains(string(b), c.wantText) {
			t.Errorf("%s: %d %s, want %d and %q", c.body, r.StatusCode, b, c.status, c.wantText)
		}
	}
	if at := w.members(t).Configuration.At; at != before {
		t.Errorf("the configuration of slot %d became one of slot %d", before, at)
	}
}

func TestRecoverRefusesToJoinAnActiveMember(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t)
	w.put(t, "k", "x")
	join := `{"step":"join","cluster":"` + strings.Repeat("ab", 16) + `","store":"0000000000000001"}`
	for _, n := range []*testNode{w.acceptor, w.learner} {
		r, b := n.call(t, http.MethodPost, "/recover", []byte(join))
		if r.StatusCode != http.StatusConflict || !strings.Contains(string(b), "not-left") {
			t.Errorf("%s: %d %s", n.id, r.StatusCode, b)
		}
	}
	w.put(t, "k", "y")
}

// The learner receives a message whose header says that the members changed at slot 9000, which it has not applied. So
// it must not answer that the requested members, which equal those it knows, are in force.
func TestLaggingLearnerDoesNotReportAChangeAsDone(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t)
	w.raiseVersion(t)
	testutil.Until(t, "the first configuration is in the log", func() bool { return w.members(t).Configuration.At > 0 })
	ahead := paxos.Header{Node: "acceptor2", Cluster: paxos.ClusterID{7}, Config: testSeeds.Stamp(), At: 9000}
	const anyQuestion = 1 << 63
	testutil.Must(t, w.learner.routeServer.Take(ahead.Envelope("learner1",
		paxos.Surveyed{Question: anyQuestion, Standing: paxos.Waiting, Store: 9})))
	r, b := w.learner.call(t, http.MethodPost, "/members",
		[]byte(`{"acceptors":["acceptor1"],"learners":["learner1"]}`))
	wantProblem(t, "a change to the members that the learner knows", r, b, http.StatusServiceUnavailable,
		"has not applied the change yet", "try again")
}

func TestInitWaitsForTheListedLearners(t *testing.T) {
	t.Parallel()
	n := startNode(t, newAddressBook(), "acceptor1")
	r, b := n.call(t, http.MethodPost, "/init", nil)
	wantProblem(t, "without its learner", r, b, http.StatusServiceUnavailable, "learner1", "paxosctl recover")
	if status, b := n.post(t, "/init?force", ""); status != http.StatusOK || !strings.Contains(string(b), "done") {
		t.Errorf("init with force = %d %s, want done", status, b)
	}
	if status, b := n.post(t, "/init", ""); status != http.StatusOK || !strings.Contains(string(b), "already") {
		t.Errorf("a second init = %d %s, want already", status, b)
	}
}
