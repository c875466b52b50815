package learners

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync/atomic"
	"testing"

	"paxos/internal/node/serve"
	"paxos/internal/security/tlsnet"
	"paxos/internal/store"
	"paxos/internal/store/storetest"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// fakeLearner answers every request as a query, unless it has a fault. It has no streams.
type fakeLearner struct {
	address string
	fault   atomic.Pointer[http.HandlerFunc]
	queries atomic.Int32
	probes  atomic.Int32
}

func newFakeLearner(t *testing.T) *fakeLearner {
	l := &fakeLearner{}
	server := httptest.NewServer(l)
	t.Cleanup(func() { server.CloseClientConnections(); server.Close() })
	l.address = server.Listener.Addr().String()
	return l
}

// ServeHTTP implements http.Handler.
func (l *fakeLearner) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	_, _ = io.Copy(io.Discard, r.Body) // until the body is read, the server does not notice that the client has left
	switch r.URL.Path {
	case "/query":
		l.queries.Add(1)
	case "/kv/" + store.ProbeKey:
		l.probes.Add(1)
	}
	if fault := l.fault.Load(); fault != nil {
		(*fault)(w, r)
		return
	}
	_, _ = w.Write((&store.Answer{}).Append(nil))
}

var faults = map[string]http.HandlerFunc{
	"frozen":    func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() },
	"stopped":   func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) },
	"no quorum": func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusServiceUnavailable) },
}

// newMachineClient returns the client of machine m1, and the learners of m1 (near) and m2 (far). The client's monitors
// probe these learners with test reads.
func newMachineClient(t *testing.T) (c *Client, near, far *fakeLearner) {
	s, _ := storetest.New(t)
	s.Settings.ID, s.Settings.Learners = "m1-client", []string{"m1-learner", "m2-learner"}
	near, far = newFakeLearner(t), newFakeLearner(t)
	c = New(s.Shared, fixedBook{"m1-learner": near.address, "m2-learner": far.address}, tlsnet.Dialer{}, nil)
	t.Cleanup(c.Close)
	return c, near, far
}

// mustQuery requires that a query succeeds. The query's timeout outlasts its context, so a query at a frozen learner
// succeeds only if a probe moves it to another learner.
func mustQuery(t *testing.T, c *Client) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), serve.MaxTimeout/3)
	defer cancel()
	_, err := c.Query(ctx, store.Read{Timeout: serve.MaxTimeout}, &store.Query{})
	testutil.Must(t, err)
}

func TestLearnerReportedDeadIsSkippedUntilAProbeSucceeds(t *testing.T) {
	t.Parallel()
	c, near, _ := newMachineClient(t)
	frozen := faults["frozen"]
	near.fault.Store(&frozen)
	c.IsDead = func(id paxos.NodeID) bool { return id == "m1-learner" }
	if mustQuery(t, c); near.queries.Load() != 0 {
		t.Error("the dead learner was asked")
	}
	near.fault.Store(nil)
	testutil.Until(t, "the learner is asked, although gossip is wrong about it", func() bool {
		mustQuery(t, c)
		return near.queries.Load() > 0
	})
}

func TestMonitorsEndWhenLearnersAreHealthyAndIdle(t *testing.T) {
	t.Parallel()
	c, _, _ := newMachineClient(t)
	mustQuery(t, c)
	testutil.Until(t, "no learner is monitored", func() bool {
		return !slices.ContainsFunc(c.ranking().learners, func(l *learner) bool { return l.monitored.Load() })
	})
}

func init() { testutil.SetParallel(6) }
