//go:build full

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
	"paxos/internal/kv"
	"paxos/internal/wire/nodeclient"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// getInTime sends a GET that a learner may refuse at its timeout. It retries if the machine was so busy that the client
// service gave up before the refusal arrived, or that the learner's loop seemed stuck.
func (n *testNode) getInTime(t *testing.T, path string, headers ...string) (r *http.Response, body []byte) {
	t.Helper()
	testutil.Until(t, "the learner answers in time", func() bool {
		r, body = n.call(t, http.MethodGet, path, nil, headers...)
		return !strings.Contains(string(body), "gave no answer within") &&
			!strings.Contains(string(body), "urn:paxos:stuck")
	})
	return r, body
}

func TestASnapshotIsFollowedByItsDigest(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t)
	w.put(t, "k", strings.Repeat("x", 1<<20))
	r, err := httpClient.Get("http://" + w.learner.address + "/snapshot")
	testutil.Must(t, err)
	b, err := io.ReadAll(r.Body)
	testutil.Must(t, err)
	testutil.Must(t, r.Body.Close())
	digest := sha256.Sum256(b)
	if got := r.Trailer.Get(client.HeaderDigest); got != hex.EncodeToString(digest[:]) ||
		r.Header.Get(client.HeaderCluster) != (paxos.ClusterID{7}).String() {
		t.Errorf("digest = %q with the headers %v, want the body's SHA-256 and the cluster's id",
			got, r.Header)
	}
	view, err := kv.Read(strings.NewReader(string(b)))
	testutil.Must(t, err)
	if got, ok := view.Get("k"); !ok || len(got.Value) != 1<<20 ||
		fmt.Sprint(view.Applied()) != r.Header.Get(client.HeaderApplied) {
		t.Errorf("the state has %d bytes of k, and is applied below %d; %v", len(got.Value), view.Applied(), r.Header)
	}
}

// The snapshot contains every acknowledged write, and the client detects an incomplete snapshot.
func TestTheGoClientTakesASnapshot(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t)
	c, err := client.New([]string{w.client.address})
	testutil.Must(t, err)
	defer c.Close()
	for i := range 20 {
		key := fmt.Sprint("k", i)
		w.put(t, key, strings.Repeat("x", 100_000))
		s, err := client.NodeClientOf(c).Snapshot(t.Context(), w.learner.address,
			nodeclient.SnapshotOptions{})
		testutil.Must(t, err)
		var state bytes.Buffer
		n, err := s.WriteTo(&state)
		testutil.Must(t, err)
		s.Close()
		if n != int64(state.Len()) || s.Cluster != (paxos.ClusterID{7}) || s.Config.IsZero() {
			t.Errorf("WriteTo = %d for %d bytes; cluster %s, configuration %s", n, state.Len(), s.Cluster, s.Config)
		}
		view, err := kv.Read(&state)
		testutil.Must(t, err)
		if _, ok := view.Get(key); !ok || view.Applied() != s.Applied {
			t.Fatalf("%s was acknowledged, and is not in the state below slot %d", key, s.Applied)
		}
	}
}
