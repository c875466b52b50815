package rest

import (
	"bytes"
	"net/http"
	"sync"
	"testing"

	"paxos/internal/disk/snapshot"
	"paxos/internal/kv"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// snapshotOf returns the snapshot file of a store with one key.
func snapshotOf(t *testing.T, config paxos.Stamp) []byte {
	t.Helper()
	m := kv.New()
	put := kv.Encode(kv.Txn{Then: []kv.Op{{Put: &kv.Put{Key: "k", Value: "v"}}}})
	_, err := m.Apply(paxos.Entry{Slot: 1, Value: paxos.Value{Commands: []paxos.Command{{Session: 1, Body: put}}}})
	testutil.Must(t, err)
	var file bytes.Buffer
	_, err = snapshot.Write(&file, snapshot.Header{Cluster: paxos.ClusterID{8}, Config: config, Slot: 1}, m.View())
	testutil.Must(t, err)
	return file.Bytes()
}

// PUT /snapshot installs a state at a blank learner, as in a restore. A state that does not suit the learner is refused
// with the cause. The tests of internal/service show that a blank learner with a disk accepts a state.
func TestInstallRefusesAnUnsuitableStateWithTheCause(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t)
	good := snapshotOf(t, testSeeds.Stamp())
	r, b := w.learner.call(t, http.MethodPut, "/snapshot", good)
	wantProblem(t, "a member", r, b, http.StatusConflict, "urn:paxos:not-blank", "learner1 belongs to cluster 07")

	blank := startNode(t, newAddressBook(), "learner1")
	flipped := bytes.Clone(good)
	flipped[len(good)/2] ^= 1
	for name, c := range map[string]struct {
		body     []byte
		status   int
		wantText string
	}{
		"nothing":       {nil, http.StatusBadRequest, "ends at byte 0"},
		"text":          {[]byte("no snapshot at all"), http.StatusBadRequest, "not a snapshot"},
		"half of it":    {good[:len(good)/2], http.StatusBadRequest, "the file ends at byte"},
		"a flipped bit": {flipped, http.StatusBadRequest, "is damaged at byte"},
		"other acceptors": {snapshotOf(t, paxos.Seeds{Acceptors: []paxos.NodeID{"a"}}.Stamp()),
			http.StatusBadRequest,
			"all nodes need the same --acceptors"},
		"no disk": {good, http.StatusConflict, "keeps no snapshots"},
	} {
		r, b := blank.call(t, http.MethodPut, "/snapshot", c.body)
		wantProblem(t, name, r, b, c.status, c.wantText)
	}
	r, b = w.acceptor.call(t, http.MethodPost, "/begin", nil)
	wantProblem(t, "an empty POST /begin", r, b, http.StatusBadRequest, "the body is empty")
}

func TestConcurrentInstallsWaitForEachOther(t *testing.T) {
	blank, good := startNode(t, newAddressBook(), "learner1"), snapshotOf(t, testSeeds.Stamp())
	var repeated sync.WaitGroup
	for range 16 {
		repeated.Go(func() {
			r, b := blank.call(t, http.MethodPut, "/snapshot", good)
			wantProblem(t, "a concurrent install", r, b, http.StatusConflict, "keeps no snapshots")
		})
	}
	repeated.Wait()
}
