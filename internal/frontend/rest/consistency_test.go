package rest

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"paxos/client"
	"paxos/internal/store/storehttp"
	"paxos/kv"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// TestAReadIsAsFreshAsItSays: without a quorum a linearizable read is refused,
// and whoever wants less gets it, labelled.
func TestAReadIsAsFreshAsItSays(t *testing.T) { bothWays(t, testAReadIsAsFreshAsItSays) }

func testAReadIsAsFreshAsItSays(t *testing.T) {
	w := newTestCluster(t)
	written := w.put(t, "k", "x")
	// How old a state is, a learner knows once it has asked the acceptors.
	if status, b := w.learner.get(t, "/kv/k"); status != http.StatusOK {
		t.Fatalf("%d %s", status, b)
	}
	for _, n := range w.both() {
		for query, want := range map[string]string{"": "linearizable", "?consistency=bounded&max_age=10s": "bounded",
			"?consistency=stale":   "stale",
			"?consistency=session": "session", "?consistency=session&session_token=" +
				written.SessionToken: "session"} {
			r, b := n.call(t, http.MethodGet, "/kv/k"+query, nil)
			if r.StatusCode != http.StatusOK || string(b) != "x" || r.Header.Get(client.HeaderConsistency) != want ||
				r.Header.Get(client.HeaderAge) == "" {
				t.Errorf("%s at %s: %d %v %s", query, n.id, r.StatusCode, r.Header, b)
			}
		}
		r, b := n.getInTime(t, "/kv/k?consistency=session&timeout=100ms", client.HeaderToken,
			storehttp.SessionToken(1000))
		wantProblem(t, "what nobody has seen", r, b, http.StatusGatewayTimeout, "urn:paxos:not-applied-yet",
			"slot 1000")
	}
	w.acceptor.stop()
	for _, n := range w.both() {
		r, b := n.getInTime(t, "/kv/k?timeout=2s")
		wantProblem(t, "without a quorum", r, b, http.StatusServiceUnavailable, "urn:paxos:no-quorum",
			`"acceptors_answering":0,"acceptors_needed":1`)
		r, b = n.getInTime(t, "/watch?prefix=&timeout=2s")
		wantProblem(t, "a watch from now on", r, b, http.StatusServiceUnavailable, "urn:paxos:no-quorum")
		r, b = n.getInTime(t, "/kv/k?consistency=bounded&max_age=1ms&timeout=2s")
		wantProblem(t, "what is older", r, b, http.StatusServiceUnavailable, "urn:paxos:no-quorum")
		for _, query := range []string{"?consistency=stale", "?consistency=bounded&max_age=1h",
			"?consistency=session&session_token=" + written.SessionToken} {
			if status, b := n.get(t, "/kv/k"+query); status != http.StatusOK || string(b) != "x" {
				t.Errorf("%s at %s: %d %s", query, n.id, status, b)
			}
		}
	}
}

// getInTime repeats a read that a learner refuses at its timeout, if the machine was too busy for the refusal to reach
// the client service before that gave up.
func (n *testNode) getInTime(t *testing.T, path string, headers ...string) (r *http.Response, body []byte) {
	t.Helper()
	testutil.Until(t, "the learner answers in time", func() bool {
		r, body = n.call(t, http.MethodGet, path, nil, headers...)
		return !strings.Contains(string(body), "gave no answer within")
	})
	return r, body
}

func TestASnapshotIsFollowedByItsDigest(t *testing.T) {
	bothWays(t, testASnapshotIsFollowedByItsDigest)
}

func testASnapshotIsFollowedByItsDigest(t *testing.T) {
	w := newTestCluster(t)
	w.put(t, "k", strings.Repeat("x", 1<<20))
	r, err := web.Get("http://" + w.learner.address + "/snapshot")
	testutil.Must(t, err)
	b, err := io.ReadAll(r.Body)
	testutil.Must(t, err)
	testutil.Must(t, r.Body.Close())
	digest := sha256.Sum256(b)
	if got := r.Trailer.Get(client.HeaderDigest); got != hex.EncodeToString(digest[:]) ||
		r.Header.Get(client.HeaderCluster) != (paxos.ClusterID{7}).String() {
		t.Errorf("the digest is %q; %v", got, r.Header)
	}
	view, err := kv.Read(strings.NewReader(string(b)))
	testutil.Must(t, err)
	if got, ok := view.Get("k"); !ok || len(got.Value) != 1<<20 ||
		fmt.Sprint(view.Applied()) != r.Header.Get(client.HeaderApplied) {
		t.Errorf("the state has %d bytes of k, and is applied below %d; %v", len(got.Value), view.Applied(), r.Header)
	}
}

// TestTheGoClientTakesASnapshot of all that was acknowledged, and notices one that is not
// whole.
func TestTheGoClientTakesASnapshot(t *testing.T) { bothWays(t, testTheGoClientTakesASnapshot) }

func testTheGoClientTakesASnapshot(t *testing.T) {
	w := newTestCluster(t)
	c, err := client.New([]string{w.client.address})
	testutil.Must(t, err)
	defer c.Close()
	for i := range 20 {
		key := fmt.Sprint("k", i)
		w.put(t, key, strings.Repeat("x", 100_000))
		s, err := c.Snapshot(t.Context(), w.learner.address)
		testutil.Must(t, err)
		var state bytes.Buffer
		n, err := s.WriteTo(&state)
		testutil.Must(t, err)
		s.Close()
		if n != int64(state.Len()) || s.Cluster != (paxos.ClusterID{7}) || s.Config.IsZero() {
			t.Errorf("%d bytes of %d, of %s and %s", n, state.Len(), s.Cluster, s.Config)
		}
		view, err := kv.Read(&state)
		testutil.Must(t, err)
		if _, ok := view.Get(key); !ok || view.Applied() != s.Applied {
			t.Fatalf("%s was acknowledged, and is not in the state below slot %d", key, s.Applied)
		}
	}
}
