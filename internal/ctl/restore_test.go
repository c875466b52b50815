package ctl

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"paxos/client"
	"paxos/kv"
	"paxos/paxos"
	"paxos/test/testutil"
)

var backupDigest = paxos.Digest{1, 2, 3}

// blankNodes are all nodes of a cluster that is to be made.
func blankNodes() (list []nodeStatus) {
	acceptors := []paxos.NodeID{"acceptor1", "acceptor2", "acceptor3"}
	for role, ids := range map[paxos.RoleName][]paxos.NodeID{paxos.AcceptorRole: acceptors,
		paxos.LearnerRole: {"learner1", "learner2", "learner3"}, paxos.ClientRole: {"client1"},
		paxos.ProposerRole: {"proposer1"}} {
		for _, id := range ids {
			list = append(list, nodeStatus{target: target{ID: id, Role: role},
				Health: &client.Health{Node: id, Role: role, Acceptors: acceptors, Status: "waiting",
					Disk: &client.Disk{}}})
		}
	}
	return list
}

func TestWhetherNodesCanBecomeARestoredCluster(t *testing.T) {
	other, ours := paxos.ClusterID{7}, clusterMadeOf(5, backupDigest)
	twice := clusterMadeOf(6, backupDigest)
	belong := func(id paxos.ClusterID) func(*nodeStatus) { return func(n *nodeStatus) { n.Health.Cluster = id } }
	disk := func(id paxos.ClusterID) func(*nodeStatus) { return func(n *nodeStatus) { n.Health.Disk.Cluster = &id } }
	silent := func(n *nodeStatus) { n.Health = nil }
	mute := func(n *nodeStatus) { n.Health.Status, n.Health.Why = "mute", "flipped" }
	holder := func(n *nodeStatus) { // as /health is read
		disk(ours)(n)
		n.Health.State = map[string]any{"applied_watermark": "501", "snapshot": "500"}
	}
	type changes map[paxos.NodeID]func(*nodeStatus)
	for name, c := range map[string]struct {
		changes
		code  int
		words string
		begun bool
		given int // learners, 0 for none
	}{
		"all are blank":       {given: 3},
		"a learner is silent": {changes: changes{"learner3": silent}, given: 2},
		"two learners are": {changes{"learner1": silent, "learner3": silent}, ExitUnavailable,
			"1 of 3 learners answer, and 2 must", false, 0},
		"an acceptor is silent": {changes{"acceptor2": silent}, ExitUnavailable, "acceptor2 does not answer",
			false, 0},
		"no acceptor answers": {changes{"acceptor1": silent, "acceptor2": silent, "acceptor3": silent},
			ExitUnavailable, "no acceptor answers", false, 0},
		"a damaged disk": {changes{"acceptor1": mute}, ExitConflict, "flipped", false, 0},
		"a cluster is there": {changes{"acceptor1": belong(other), "client1": belong(other)},
			ExitConflict, other.String() + " is there: ", false, 0},
		"a learner's disk is of one": {changes{"learner1": disk(other)}, ExitConflict, "is there: learner1",
			false, 0},
		"a client service remembers one": {changes{"client1": belong(other)}, ExitConflict,
			"client1 still belong to cluster", false, 0},
		"a learner has the state": {changes: changes{"learner1": holder}, given: 3},
		"acceptors were asked": {changes: changes{"learner1": holder, "acceptor1": belong(ours),
			"learner2": silent, "learner3": silent}, begun: true},
		"a learner was emptied since": {changes: changes{"learner1": holder, "acceptor1": belong(ours),
			"learner2": belong(ours), "learner3": silent}, begun: true, given: 1},
		"all learners were": {changes: changes{"learner1": belong(ours), "acceptor1": belong(ours),
			"learner2": belong(ours)}, begun: true, given: 3},
		"all were, and two are silent": {changes{"learner1": belong(ours), "acceptor1": belong(ours),
			"learner2": silent, "learner3": silent}, ExitUnavailable, "1 of 3 learners answer, and 2 must", true, 0},
		"two restores were begun": {changes{"learner1": disk(ours), "learner2": disk(twice)}, ExitConflict,
			"two restores of this backup", false, 0},
		"one of another backup, half done": {changes{"learner1": disk(clusterMadeOf(5, paxos.Digest{9}))}, ExitConflict,
			"is there: learner1", false, 0},
	} {
		nodes := blankNodes()
		kept := false
		for i := range nodes {
			if change := c.changes[nodes[i].ID]; change != nil {
				change(&nodes[i])
				kept = kept || nodes[i].Health != nil && nodes[i].belongsTo() == ours
			}
		}
		plan, err := planRestore(nodes, backupDigest)
		if exitCode(err) != c.code || err != nil && !strings.Contains(err.Error(), c.words) {
			t.Errorf("%s: exit code %d, %v", name, exitCode(err), err)
		}
		if err != nil {
			continue
		}
		if len(plan.learners) != c.given || len(plan.acceptors) != 3 || plan.begun != c.begun ||
			!isMadeOf(plan.cluster, backupDigest) || kept != (plan.cluster == ours) {
			t.Errorf("%s: %+v", name, plan)
		}
	}
}

func TestTheIDOfARestoredClusterSaysOfWhichBackupItIs(t *testing.T) {
	one, another := clusterMadeOf(1, backupDigest), clusterMadeOf(2, backupDigest)
	if one == another || !isMadeOf(one, backupDigest) || isMadeOf(one, paxos.Digest{2}) ||
		isMadeOf(paxos.ClusterID{}, backupDigest) {
		t.Errorf("%v and %v", one, another)
	}
}

// Nodes of release 1 know neither endpoint, and say so in this way.
func TestNodesThatCannotRestoreAreNamed(t *testing.T) {
	old := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/problem+json")
		if r.URL.Path == "/begin" {
			w.WriteHeader(http.StatusNotFound)
			_, _ = io.WriteString(w, `{"type":"urn:paxos:not-found","status":404,"detail":"acceptor1 has no /begin"}`)
			return
		}
		w.WriteHeader(http.StatusMethodNotAllowed)
		_, _ = io.WriteString(w, `{"type":"urn:paxos:wrong-method","status":405,"detail":"/snapshot takes no PUT"}`)
	}))
	defer old.Close()
	c, err := client.New([]string{old.URL})
	testutil.Must(t, err)
	defer c.Close()
	r := &restoring{app: &app{Streams: Streams{Out: io.Discard, Err: io.Discard}}}
	at := func(id paxos.NodeID) []nodeStatus { return []nodeStatus{{target: target{ID: id, Address: old.URL}}} }
	plan := restorePlan{cluster: clusterMadeOf(1, backupDigest), acceptors: at("acceptor1"), learners: at("learner1"),
		needed: 1}
	err = r.refuseOlder(t.Context(), &place{Client: c}, plan)
	if exitCode(err) != ExitConflict || !strings.Contains(err.Error(), "acceptor1 runs a release that cannot restore") {
		t.Errorf("an acceptor: %v", err)
	}
	_, err = r.give(t.Context(), &place{Client: c}, plan, &loaded{}, kv.New().View().Successor(0))
	if exitCode(err) != ExitConflict || !strings.Contains(err.Error(), "learner1 runs a release that cannot restore") {
		t.Errorf("a learner: %v", err)
	}
}
