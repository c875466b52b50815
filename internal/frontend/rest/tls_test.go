//go:build full

package rest

import (
	"net/http"
	"strings"
	"testing"

	"paxos/internal/security/certs"
	"paxos/internal/security/tlsnet"
	"paxos/paxos"
	"paxos/test/support/authority"
	"paxos/test/support/testutil"
)

func TestAClusterWithTLSServesItsUsers(t *testing.T) {
	t.Parallel()
	w, a := newSecureCluster(t)
	user := w.client.withTLS(a.Client())
	for _, path := range []string{"/kv/a", "/kv/a?prev"} {
		if r, b := user.call(t, http.MethodPut, path, []byte("some value")); r.StatusCode != http.StatusOK {
			t.Errorf("PUT %s: %d %s", path, r.StatusCode, b)
		}
	}
	user.watch(t, "key=a&from=1").want("2:put a=some value;", "3:put a=some value;")
	for _, path := range []string{"/kv/a", "/kv/?prefix"} {
		if status, b := user.get(t, path); status != http.StatusOK {
			t.Errorf("GET %s: %d %s", path, status, b)
		}
	}
	if _, b := user.call(t, http.MethodGet, "/", nil, "Accept", "text/html"); strings.Contains(string(b), "no answer") {
		t.Errorf("the page does not reach all nodes: %s", b)
	}
}

func TestErrorWithoutTLSSuggestsAFix(t *testing.T) {
	t.Parallel()
	w, _ := newSecureCluster(t)
	for _, n := range w.all() {
		for _, path := range []string{"/health", "/kv/a", "/nowhere"} {
			r, b := n.withTLS(nil).call(t, http.MethodGet, path, nil)
			wantProblem(t, path+" at "+string(n.id), r, b, http.StatusBadRequest, "urn:paxos:needs-tls", "https://")
		}
	}
	r, b := w.client.withTLS(nil).call(t, http.MethodPut, "/kv/a", []byte("value"))
	wantProblem(t, "a put", r, b, http.StatusBadRequest, "urn:paxos:needs-tls")
}

func TestCertificateLimitsANodeToItsRoleAndID(t *testing.T) {
	t.Parallel()
	w, a := newSecureCluster(t)
	learner := w.acceptor.withTLS(a.Client(a.Node(t, certs.Node{Role: paxos.LearnerRole, ID: "learner1"})))
	for what, c := range map[string]struct {
		path, body string
		good       bool
	}{
		"a learner's message":  {"/highest", `{}`, true},
		"a proposer's message": {"/heartbeat", `{}`, false},
		"another learner's id": {"/highest", `{"from":"learner2"}`, false},
	} {
		r, b := learner.call(t, http.MethodPost, c.path, []byte(c.body))
		if refused := r.StatusCode == http.StatusForbidden; refused == c.good {
			t.Errorf("%s got %d %s, want allowed: %v", what, r.StatusCode, b, c.good)
		}
	}
	r, b := requestStream(t, learner, "proposer1")
	wantProblem(t, "a stream of another node", r, b, http.StatusForbidden, "needs-certificate",
		"does not name proposer1")
}

// A learner may ask for the highest slot, but may not send a Prepare. The test's learner is not a member, so the
// acceptor sends it nothing else.
func TestStreamAcceptsOnlyMessagesOfTheSendersRole(t *testing.T) {
	t.Parallel()
	w, a := newSecureCluster(t)
	dir, self := t.TempDir(), certs.Node{Role: paxos.LearnerRole, ID: "learner2"}
	a.Write(t, dir, a.Node(t, self))
	files := tlsnet.Files{Certificate: dir + "/cert.pem", Key: dir + "/key.pem", Authorities: dir + "/ca.pem"}
	identity, err := tlsnet.Open(files, tlsnet.Owner{Node: self, Cluster: authority.Cluster}, func(err error) {
		t.Error(err)
	})
	testutil.Must(t, err)
	s := dialAsPeer(t, w.acceptor, "learner2")
	s.hub.Dialer = tlsnet.Dialer{Identity: identity, Policy: tlsnet.NewPolicy(tlsnet.RequireAll)}
	if got := s.request(t, "acceptor1", paxos.Highest{Question: 4}).(paxos.HighestIs); got.Question != 4 {
		t.Errorf("the answer is %+v", got)
	}
	opened, steps := s.hub.Opened.Load(), w.acceptor.loop.Counts().StepsOf[paxos.KindPrepare].Load()
	ballot := paxos.Ballot{Number: 1000, Proposer: "learner2", Start: 1}
	s.hub.Send([]paxos.Envelope{s.header.Envelope("acceptor1", paxos.Prepare{Ballot: ballot, First: 1})})
	testutil.Until(t, "the stream ends, and another one is opened", func() bool { return s.hub.Opened.Load() > opened })
	if n := w.acceptor.loop.Counts().StepsOf[paxos.KindPrepare].Load(); n != steps {
		t.Error("the acceptor has taken a learner's Prepare")
	}
}
