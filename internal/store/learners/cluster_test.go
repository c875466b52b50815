package learners

import (
	"io"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"paxos/internal/kv"
	"paxos/internal/security/tlsnet"
	"paxos/internal/store"
	"paxos/internal/store/storetest"
	"paxos/paxos"
)

func TestLearnerOfAnotherClusterNeverAnswers(t *testing.T) {
	ours, theirs := paxos.Lineage{Cluster: paxos.ClusterID{1}}, paxos.Lineage{Cluster: paxos.ClusterID{2}}
	foreign := newFakeLearner(t)
	refuse := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if got := r.Header.Get(tlsnet.HeaderCluster); got != ours.String() {
			t.Errorf("%s %s names the cluster %q", r.Method, r.URL, got)
		}
		w.Header().Set(tlsnet.HeaderCluster, theirs.String())
		w.WriteHeader(http.StatusConflict)
		_, _ = io.WriteString(w, `{"type":"urn:paxos:wrong-cluster","status":409}`)
	})
	foreign.fault.Store(&refuse)
	s, _ := storetest.New(t)
	s.Settings.Learners = []string{"learner1"}
	s.Settings.RequestTimeout = 10 * time.Second
	c := New(s.Shared, fixedBook{"learner1": foreign.address},
		tlsnet.Dialer{Cluster: func() paxos.Lineage { return ours }}, nil)
	defer c.Close()
	ctx, read := t.Context(), store.Read{Timeout: 2 * time.Second}
	errs := map[string]error{}
	_, errs["a key"] = c.Query(ctx, read, store.RangeQuery(&kv.Range{Span: kv.Span{Key: "a"}}))
	_, errs["a query"] = c.Query(ctx, read, &store.Query{})
	_, errs["a login"] = c.Login(ctx, store.Credentials{Token: "t"}, time.Minute)
	_, errs["a wait"] = c.AwaitPlace(ctx, read, nil, &url.URL{Path: store.QueuePath(kv.Locks, "l")})
	_, errs["a forwarded read"] = c.Forward(ctx, read, nil, &url.URL{Path: "/lease"})
	for what, err := range errs {
		if err == nil || !strings.Contains(err.Error(), "another cluster") {
			t.Errorf("%s: got %v, want an error that names the other cluster", what, err)
		}
	}
}

func TestStreamIsNotKeptWhenTheNodeLearnsItsCluster(t *testing.T) {
	var known atomic.Pointer[paxos.Lineage]
	known.Store(&paxos.Lineage{})
	c := newClientAt(t, "client1", "")
	c.dialer.Cluster = func() paxos.Lineage { return *known.Load() }
	before := c.ranking().learners[0]
	known.Store(&paxos.Lineage{Cluster: paxos.ClusterID{1}})
	if c.ranking().learners[0] == before {
		t.Error("the learner and its stream are kept")
	}
}
