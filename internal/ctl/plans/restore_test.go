package plans

import (
	"strings"
	"testing"

	"paxos/client"
	"paxos/internal/base/exit"
	"paxos/internal/cluster/diagnose"
	"paxos/paxos"
)

var backupDigest = paxos.Digest{1, 2, 3}

// blankNodes returns the nodes of a cluster that is not initialised yet.
func blankNodes() (list []diagnose.NodeStatus) {
	acceptors := []paxos.NodeID{"acceptor1", "acceptor2", "acceptor3"}
	for role, ids := range map[paxos.RoleName][]paxos.NodeID{paxos.AcceptorRole: acceptors,
		paxos.LearnerRole: {"learner1", "learner2", "learner3"}, paxos.ClientRole: {"client1"},
		paxos.ProposerRole: {"proposer1"}} {
		for _, id := range ids {
			list = append(list, diagnose.NodeStatus{Target: diagnose.Target{ID: id, Role: role},
				Health: &client.Health{Node: id, Role: role, Acceptors: acceptors, Status: "waiting",
					Disk: &client.Disk{}}})
		}
	}
	return list
}

func silent(n *diagnose.NodeStatus) { n.Health = nil }

func mute(n *diagnose.NodeStatus) { n.Health.Status, n.Health.Why = "mute", "flipped" }

type edit = func(*diagnose.NodeStatus)

func TestRestoreChecksThatNodesCanFormTheCluster(t *testing.T) {
	other, ours := paxos.ClusterID{7}, restoredID(5, backupDigest, ShortRevisions)
	twice := restoredID(6, backupDigest, ShortRevisions)
	belong := func(id paxos.ClusterID) edit { return func(n *diagnose.NodeStatus) { n.Health.Cluster = id } }
	disk := func(id paxos.ClusterID) edit { return func(n *diagnose.NodeStatus) { n.Health.Disk.Cluster = &id } }
	holder := func(n *diagnose.NodeStatus) { // as /health is read
		disk(ours)(n)
		n.Health.State = map[string]any{"applied_watermark": "501", "snapshot": "500"}
	}
	type changes map[paxos.NodeID]edit
	for name, c := range map[string]struct {
		changes
		code  int
		words string
		begun bool
		given int // learners, 0 for none
	}{
		"all are blank":       {given: 3},
		"a learner is silent": {changes: changes{"learner3": silent}, given: 2},
		"two learners are": {changes{"learner1": silent, "learner3": silent}, exit.Unavailable,
			"1 of 3 learners answer, and 2 must", false, 0},
		"an acceptor is silent": {changes{"acceptor2": silent}, exit.Unavailable, "acceptor2 does not answer",
			false, 0},
		"no acceptor answers": {changes{"acceptor1": silent, "acceptor2": silent, "acceptor3": silent},
			exit.Unavailable, "no acceptor answers", false, 0},
		"a damaged disk": {changes{"acceptor1": mute}, exit.Conflict, "flipped", false, 0},
		"a cluster is there": {changes{"acceptor1": belong(other), "client1": belong(other)},
			exit.Conflict, other.String() + " is there: ", false, 0},
		"a learner's disk is of one": {changes{"learner1": disk(other)}, exit.Conflict, "is there: learner1",
			false, 0},
		"a client service remembers one": {changes{"client1": belong(other)}, exit.Conflict,
			"client1 still belong to cluster", false, 0},
		"a learner has the state": {changes: changes{"learner1": holder}, given: 3},
		"acceptors were asked": {changes: changes{"learner1": holder, "acceptor1": belong(ours),
			"learner2": silent, "learner3": silent}, begun: true},
		"a learner was emptied since": {changes: changes{"learner1": holder, "acceptor1": belong(ours),
			"learner2": belong(ours), "learner3": silent}, begun: true, given: 1},
		"all learners were": {changes: changes{"learner1": belong(ours), "acceptor1": belong(ours),
			"learner2": belong(ours)}, begun: true, given: 3},
		"all were, and two are silent": {changes{"learner1": belong(ours), "acceptor1": belong(ours),
			"learner2": silent, "learner3": silent}, exit.Unavailable, "1 of 3 learners answer, and 2 must", true, 0},
		"two restores were begun": {changes{"learner1": disk(ours), "learner2": disk(twice)}, exit.Conflict,
			"two restores of this backup", false, 0},
		"one of another backup, half done": {changes{"learner1": disk(restoredID(5, paxos.Digest{9}, ShortRevisions))},
			exit.Conflict, "is there: learner1", false, 0},
	} {
		nodes := blankNodes()
		kept := false
		for i := range nodes {
			if change := c.changes[nodes[i].ID]; change != nil {
				change(&nodes[i])
				kept = kept || nodes[i].Health != nil && nodes[i].ClusterID() == ours
			}
		}
		plan, err := NewRestore(nodes, backupDigest, ShortRevisions)
		if codeOf(err) != c.code || err != nil && !strings.Contains(err.Error(), c.words) {
			t.Errorf("%s: exit code %d, %v", name, codeOf(err), err)
		}
		if err != nil {
			continue
		}
		if len(plan.Learners) != c.given || len(plan.Acceptors) != 3 || plan.Begun != c.begun ||
			!isRestoredFrom(plan.Cluster, backupDigest) || kept != (plan.Cluster == ours) {
			t.Errorf("%s: %+v", name, plan)
		}
	}
}

func TestRestoredClusterIDIdentifiesItsBackup(t *testing.T) {
	one, another := restoredID(1, backupDigest, ShortRevisions), restoredID(2, backupDigest, ShortRevisions)
	if one == another || !isRestoredFrom(one, backupDigest) || isRestoredFrom(one, paxos.Digest{2}) ||
		isRestoredFrom(paxos.ClusterID{}, backupDigest) {
		t.Errorf("%v and %v", one, another)
	}
}

// Otherwise two learners of one cluster would get different states.
func TestRestoreResumesWithItsOriginalRevisions(t *testing.T) {
	for _, begun := range []Revisions{ShortRevisions, LongRevisions, EarlierRevisions} {
		nodes := blankNodes()
		nodes[0].Health.Cluster = restoredID(5, backupDigest, begun)
		if plan, err := NewRestore(nodes, backupDigest, ShortRevisions); err != nil || plan.Revisions != begun {
			t.Errorf("%q is resumed as %q: %v", begun, plan.Revisions, err)
		}
	}
}
