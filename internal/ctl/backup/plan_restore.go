package backup

import (
	"slices"
	"time"

	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/internal/cluster/diagnose"
	"paxos/paxos"
)

// restorePlan is the plan for making a new cluster from a backup.
type restorePlan struct {
	Cluster   paxos.ClusterID
	Revisions revisionKind
	Config    paxos.Seeds
	Acceptors []diagnose.NodeStatus // all acceptors of the configuration
	Learners  []diagnose.NodeStatus // the learners that must be sent the state
	Held      int                   // how many other learners already hold the state
	Needed    int                   // how many learners must hold the state before the cluster is formed
	// AcceptorJoined is true if an earlier run of this restore made an acceptor join the new cluster. Enough learners
	// held the state at that time.
	AcceptorJoined bool
}

// requiredCopies returns how many learners must hold the restored state. The acceptors' logs do not contain it.
func requiredCopies(acceptors, learners []paxos.NodeID) int {
	var disks []paxos.StoreOf
	for _, id := range acceptors {
		disks = append(disks, paxos.StoreOf{Acceptor: id, Store: 1})
	}
	set := paxos.NewSet(disks, learners)
	return set.Copies()
}

// existingClusterHint is the advice if the nodes already belong to a cluster. It never advises emptying a directory,
// because the backup may be older than the data there.
const existingClusterHint = "nothing was changed; their data may be newer than the backup. If acceptors' disks are " +
	"lost, " +
	"paxosctl recover makes a cluster from the learners' state. To restore the backup, start all nodes with " +
	"new data directories, and keep the present ones; restore --prefix writes keys into the existing cluster"

// revisionKind says from which clock a restored cluster takes its first revision, which must exceed all revisions of
// the lost cluster. Never change the strings: they are hashed into cluster ids.
type revisionKind string

// The kinds of revisions.
const (
	shortRevisions revisionKind = "short" // at most 14 digits; see kv.View.Successor
	longRevisions  revisionKind = "long"  // the Unix time in microseconds; see kv.View.LongSuccessor
)

// restoredID returns the id of a restored cluster. It is derived from the backup's digest and the time of the restore,
// so a later run can recognise an unfinished restore of the same backup.
func restoredID(at uint64, backup paxos.Digest, revisions revisionKind) paxos.ClusterID {
	return paxos.RestoredID(at, backup, string(revisions))
}

// revisionsOf reports whether a cluster was restored from a backup, and with which revisions.
func revisionsOf(id paxos.ClusterID, backup paxos.Digest) (revisionKind, bool) {
	for _, revisions := range []revisionKind{shortRevisions, longRevisions} {
		if expected := restoredID(id.RestoredAt(), backup, revisions); id == expected || id == expected.Closed() {
			return revisions, true
		}
	}
	return "", false
}

func isRestoredFrom(id paxos.ClusterID, backup paxos.Digest) bool {
	_, ok := revisionsOf(id, backup)
	return ok
}

// planRestore plans a restore of the backup with this digest. The nodes must be blank, or partly restored from the same
// backup. A partial restore keeps the kind of revisions with which it began, and wanted is ignored.
//
// All acceptors must answer, and so must enough learners to hold the state. One learner is enough if an acceptor
// has joined already and no answering learner lacks the state.
func planRestore(nodes []diagnose.NodeStatus, backup paxos.Digest, wanted revisionKind) (plan restorePlan, err error) {
	if err := plan.findExistingCluster(nodes, backup); err != nil {
		return plan, err
	}
	var silent []paxos.NodeID
	var known []paxos.NodeID // all learners, including silent ones
	for _, n := range nodes {
		switch {
		case n.Health == nil:
			silent = append(silent, n.ID)
		case n.Role == paxos.LearnerRole:
			plan.Learners = append(plan.Learners, n)
		case n.Role == paxos.AcceptorRole && len(plan.Config.Acceptors) == 0:
			plan.Config.Acceptors = n.Health.Acceptors
		}
		if n.Role == paxos.LearnerRole {
			known = append(known, n.ID)
		}
	}
	plan.Needed = requiredCopies(plan.Config.Acceptors, known)
	if len(plan.Config.Acceptors) == 0 {
		return plan, exit.Errorf(exit.Unavailable,
			"nothing was changed; start all nodes with their current data directories", "no acceptor answers")
	}
	for _, id := range plan.Config.Acceptors {
		i := slices.IndexFunc(nodes, func(n diagnose.NodeStatus) bool { return n.ID == id && n.Health != nil })
		if i < 0 {
			return plan, exit.Errorf(exit.Unavailable, "nothing was changed; start it with its current data directory",
				"%s does not answer, and no cluster is made without it", id)
		}
		if h := nodes[i].Health; h.Status == "mute" {
			return plan, exit.Errorf(exit.Conflict, existingClusterHint,
				"%s may not vote, and no cluster is made without it: %s",
				id, h.Why)
		}
		plan.Acceptors = append(plan.Acceptors, nodes[i])
	}
	if plan.AcceptorJoined { // the learners' directories may have been emptied since then
		answering := len(plan.Learners)
		plan.Learners = slices.DeleteFunc(plan.Learners, diagnose.NodeStatus.HasSnapshot)
		plan.Held = answering - len(plan.Learners)
	}
	if answering := len(plan.Learners) + plan.Held; answering < max(1, plan.Needed) &&
		(!plan.AcceptorJoined || len(plan.Learners) > 0 || plan.Held == 0) {
		hint := "nothing was changed; start all nodes with their current data directories"
		if plan.AcceptorJoined {
			hint = "nothing was changed; start the silent nodes with their current data directories"
		}
		return plan, exit.Errorf(exit.Unavailable, hint,
			"%d of %d learners answer, and %d must hold the state; no answer from: %s",
			answering, len(known), max(1, plan.Needed), human.List(silent))
	}
	if plan.Cluster.IsZero() {
		plan.Cluster, err = applyAccessMode(restoredID(uint64(time.Now().UnixMicro()), backup, wanted), nodes)
	}
	plan.Revisions, _ = revisionsOf(plan.Cluster, backup)
	return plan, err
}

// applyAccessMode marks the id of a new cluster as closed, if the nodes' settings ask for that. A closed cluster serves
// only callers with credentials. It returns an error if only some nodes ask for that.
func applyAccessMode(id paxos.ClusterID, nodes []diagnose.NodeStatus) (paxos.ClusterID, error) {
	isClosed, advice, err := diagnose.CheckNewCluster(nodes)
	if err != nil {
		return id, exit.Errorf(exit.Usage, "nothing was changed; "+advice, "%w", err)
	} else if isClosed {
		return id.Closed(), nil
	}
	return id, nil
}

// findExistingCluster sets p.Cluster and p.AcceptorJoined if nodes belong to an unfinished restore of this backup. It
// returns an error if a node belongs to any other cluster.
func (p *restorePlan) findExistingCluster(nodes []diagnose.NodeStatus, backup paxos.Digest) error {
	nodesOf := map[paxos.ClusterID][]paxos.NodeID{}
	var ids []paxos.ClusterID // in the order of nodes
	// stateless stays true if no acceptor or learner belongs to an unrelated cluster.
	stateless := true
	for _, n := range nodes {
		if n.Health == nil || n.ClusterID().IsZero() {
			continue
		}
		id := n.ClusterID()
		if nodesOf[id] == nil {
			ids = append(ids, id)
		}
		nodesOf[id] = append(nodesOf[id], n.ID)
		hasDisk := n.Role == paxos.AcceptorRole || n.Role == paxos.LearnerRole
		if !isRestoredFrom(id, backup) {
			stateless = stateless && !hasDisk
			continue
		}
		p.Cluster = id
		p.AcceptorJoined = p.AcceptorJoined || n.Role == paxos.AcceptorRole
	}
	for _, id := range ids {
		switch {
		case id == p.Cluster:
		case isRestoredFrom(id, backup):
			return exit.Errorf(exit.Conflict, existingClusterHint,
				"two restores of this backup were begun: %s belong to cluster %s, and %s to cluster %s",
				human.List(nodesOf[id]), id, human.List(nodesOf[p.Cluster]), p.Cluster)
		case stateless:
			return exit.Errorf(exit.Conflict,
				"nothing was changed; restart these nodes: they have no disk, "+
					"so a restart makes them forget their cluster",
				"%s still belong to cluster %s", human.List(nodesOf[id]), id)
		default:
			return exit.Errorf(exit.Conflict, existingClusterHint, "cluster %s is there: %s", id,
				human.List(nodesOf[id]))
		}
	}
	return nil
}
