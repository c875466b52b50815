package backup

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

func makeSilent(n *diagnose.NodeStatus) { n.Health = nil }

func makeMute(n *diagnose.NodeStatus) { n.Health.Status, n.Health.Why = "mute", "flipped" }

// nodeEdit changes what one of blankNodes reports.
type nodeEdit = func(*diagnose.NodeStatus)

var (
	otherCluster  = paxos.ClusterID{7}
	thisRestore   = restoredID(5, backupDigest, shortRevisions)
	secondRestore = restoredID(6, backupDigest, shortRevisions)
)

func inCluster(id paxos.ClusterID) nodeEdit {
	return func(n *diagnose.NodeStatus) { n.Health.Cluster = id }
}

func withDiskOf(id paxos.ClusterID) nodeEdit {
	return func(n *diagnose.NodeStatus) { n.Health.Disk.Cluster = &id }
}

// giveRestoredState gives a learner the restored state, as /health shows it.
func giveRestoredState(n *diagnose.NodeStatus) {
	withDiskOf(thisRestore)(n)
	n.Health.State = map[string]any{"applied_watermark": "501", "snapshot": "500"}
}

func TestRestoreChecksThatNodesCanFormTheCluster(t *testing.T) {
	type changes map[paxos.NodeID]nodeEdit
	for name, c := range map[string]struct {
		changes
		code         int
		wantError    string
		wantJoined   bool
		wantLearners int // how many learners must be sent the state
	}{
		"all nodes are blank": {wantLearners: 3},
		"a learner is silent": {changes: changes{"learner3": makeSilent}, wantLearners: 2},
		"two learners are silent": {changes{"learner1": makeSilent, "learner3": makeSilent}, exit.Unavailable,
			"1 of 3 learners answer, and 2 must", false, 0},
		"an acceptor is silent": {changes{"acceptor2": makeSilent}, exit.Unavailable, "acceptor2 does not answer",
			false, 0},
		"no acceptor answers": {changes{"acceptor1": makeSilent, "acceptor2": makeSilent, "acceptor3": makeSilent},
			exit.Unavailable, "no acceptor answers", false, 0},
		"an acceptor has a damaged disk": {changes{"acceptor1": makeMute}, exit.Conflict, "flipped", false, 0},
		"an acceptor belongs to another cluster": {
			changes{"acceptor1": inCluster(otherCluster), "client1": inCluster(otherCluster)},
			exit.Conflict, otherCluster.String() + " is there: ", false, 0},
		"a learner's disk belongs to another cluster": {
			changes{"learner1": withDiskOf(otherCluster)}, exit.Conflict, "is there: learner1",
			false, 0},
		"only a client service remembers another cluster": {
			changes{"client1": inCluster(otherCluster)}, exit.Conflict,
			"client1 still belong to cluster", false, 0},
		"a learner has the state, and no acceptor has joined": {
			changes: changes{"learner1": giveRestoredState}, wantLearners: 3},
		"an acceptor has joined, and the only answering learner has the state": {
			changes: changes{"learner1": giveRestoredState, "acceptor1": inCluster(thisRestore),
				"learner2": makeSilent, "learner3": makeSilent}, wantJoined: true},
		"an acceptor has joined, and one learner has lost the state": {
			changes: changes{"learner1": giveRestoredState, "acceptor1": inCluster(thisRestore),
				"learner2": inCluster(thisRestore), "learner3": makeSilent}, wantJoined: true, wantLearners: 1},
		"an acceptor has joined, and all learners have lost the state": {
			changes: changes{"learner1": inCluster(thisRestore), "acceptor1": inCluster(thisRestore),
				"learner2": inCluster(thisRestore)}, wantJoined: true, wantLearners: 3},
		"an acceptor has joined, one learner has lost the state, and two are silent": {
			changes{"learner1": inCluster(thisRestore), "acceptor1": inCluster(thisRestore),
				"learner2": makeSilent, "learner3": makeSilent},
			exit.Unavailable, "1 of 3 learners answer, and 2 must", true, 0},
		"learners hold two different restores of the backup": {
			changes{"learner1": withDiskOf(thisRestore), "learner2": withDiskOf(secondRestore)}, exit.Conflict,
			"two restores of this backup", false, 0},
		"a learner holds an unfinished restore of another backup": {
			changes{"learner1": withDiskOf(restoredID(5, paxos.Digest{9}, shortRevisions))},
			exit.Conflict, "is there: learner1", false, 0},
	} {
		nodes := blankNodes()
		resumes := false // a node has the id of an earlier run, so the plan must reuse that id
		for i := range nodes {
			if change := c.changes[nodes[i].ID]; change != nil {
				change(&nodes[i])
				resumes = resumes || nodes[i].Health != nil && nodes[i].ClusterID() == thisRestore
			}
		}
		plan, err := planRestore(nodes, backupDigest, shortRevisions)
		if exitCodeOf(err) != c.code || err != nil && !strings.Contains(err.Error(), c.wantError) {
			t.Errorf("%s: got exit code %d with %v, want %d with %q", name, exitCodeOf(err), err, c.code, c.wantError)
		}
		if err != nil {
			continue
		}
		if len(plan.Learners) != c.wantLearners || len(plan.Acceptors) != 3 || plan.AcceptorJoined != c.wantJoined ||
			!isRestoredFrom(plan.Cluster, backupDigest) || resumes != (plan.Cluster == thisRestore) {
			t.Errorf("%s: plan = %+v, want %d learners, AcceptorJoined %v", name, plan, c.wantLearners, c.wantJoined)
		}
	}
}

func TestRestoreIsNotResumedBeforeALearnerAnswers(t *testing.T) {
	nodes := blankNodes()
	for i := range nodes {
		if inCluster(thisRestore)(&nodes[i]); nodes[i].Role == paxos.LearnerRole {
			makeSilent(&nodes[i])
		}
	}
	if _, err := planRestore(nodes, backupDigest, shortRevisions); exitCodeOf(err) != exit.Unavailable {
		t.Errorf("got %v, want exit code %d", err, exit.Unavailable)
	}
}

func TestRestoredClusterIDIdentifiesItsBackup(t *testing.T) {
	one, another := restoredID(1, backupDigest, shortRevisions), restoredID(2, backupDigest, shortRevisions)
	if one == another || !isRestoredFrom(one, backupDigest) || isRestoredFrom(one, paxos.Digest{2}) ||
		isRestoredFrom(paxos.ClusterID{}, backupDigest) {
		t.Errorf("ids %v and %v must differ, and match only their own backup", one, another)
	}
}

// If a resumed restore changed the kind of revisions, two learners of one cluster would get different states.
func TestRestoreResumesWithItsOriginalRevisions(t *testing.T) {
	for _, original := range []revisionKind{shortRevisions, longRevisions} {
		nodes := blankNodes()
		nodes[0].Health.Cluster = restoredID(5, backupDigest, original)
		if plan, err := planRestore(nodes, backupDigest, shortRevisions); err != nil || plan.Revisions != original {
			t.Errorf("%q is resumed as %q: %v", original, plan.Revisions, err)
		}
	}
}

// Releases before 5 hashed no kind of revisions into the id, and may have computed another first state.
func TestRestoreOfAnEarlierReleaseIsNotResumed(t *testing.T) {
	nodes := blankNodes()
	nodes[0].Health.Cluster = paxos.RestoredID(5, backupDigest, "")
	if _, err := planRestore(nodes, backupDigest, shortRevisions); exitCodeOf(err) != exit.Conflict {
		t.Errorf("got %v, want a conflict", err)
	}
}
