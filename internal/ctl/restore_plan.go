package ctl

import (
	"crypto/sha256"
	"encoding/binary"
	"slices"
	"time"

	"paxos/paxos"
)

// restorePlan is who takes part in a restore.
type restorePlan struct {
	cluster   paxos.ClusterID
	config    paxos.Seeds
	acceptors []nodeStatus // all of the configuration
	learners  []nodeStatus // that are to be given the state
	held      int          // learners that have it, besides those
	needed    int          // learners that must hold the state before there is a cluster
	begun     bool         // an acceptor belongs to the cluster: learners had the state then
}

// heldBy is how many learners must hold the state: what a cluster begins from is in no
// acceptor's log, and one disk may be lost.
const heldBy = 2

// wayOut never advises to empty a directory: nothing here has shown that the backup is as new.
const wayOut = "nothing was changed; their data may be newer than the backup. If acceptors' disks are lost, " +
	"paxosctl recover makes a cluster of what the learners have. For a cluster of the backup, start all nodes with " +
	"new data directories, and keep the present ones; restore --prefix writes keys into the cluster that is there"

// clusterMadeOf gives the id of a cluster that is made of a backup at a Unix time in microseconds. Its first half is
// that time, and the other half says of which backup. So a restore that is repeated is known again, and gives the
// learners the same state.
func clusterMadeOf(at uint64, backup paxos.Digest) (id paxos.ClusterID) {
	binary.LittleEndian.PutUint64(id[:8], at) // ids that people compare differ in their first digits
	sum := sha256.Sum256(slices.Concat(id[:8], backup[:]))
	copy(id[8:], sum[:])
	return id
}

// restoredAt gives the time in an id of clusterMadeOf.
func restoredAt(id paxos.ClusterID) uint64 { return binary.LittleEndian.Uint64(id[:8]) }

func isMadeOf(id paxos.ClusterID, backup paxos.Digest) bool {
	return clusterMadeOf(restoredAt(id), backup) == id
}

// belongsTo is the cluster of a node or of its disk, zero if it is blank.
func (n *nodeStatus) belongsTo() paxos.ClusterID {
	if d := n.Health.Disk; n.Health.Cluster.IsZero() && d != nil && d.Cluster != nil {
		return *d.Cluster
	}
	return n.Health.Cluster
}

// hasSnapshot reports whether a learner says that there is one on its disk.
func (n nodeStatus) hasSnapshot() bool {
	var s shownState
	return stateOf(n.Health.State, &s) == nil && s.Snapshot > 0
}

// planRestore finds out whether the nodes can become a cluster that is made of a backup.
// They can if they are blank, or if an earlier restore of the same backup left them half-way.
func planRestore(nodes []nodeStatus, backup paxos.Digest) (plan restorePlan, err error) {
	if err := plan.find(nodes, backup); err != nil {
		return plan, err
	}
	var silent []paxos.NodeID
	known := 0 // learners
	for _, n := range nodes {
		switch {
		case n.Health == nil:
			silent = append(silent, n.ID)
		case n.Role == paxos.LearnerRole:
			plan.learners = append(plan.learners, n)
		case n.Role == paxos.AcceptorRole && len(plan.config.Acceptors) == 0:
			plan.config.Acceptors = n.Health.Acceptors
		}
		if n.Role == paxos.LearnerRole {
			known++
		}
	}
	plan.needed = min(heldBy, known)
	if len(plan.config.Acceptors) == 0 {
		return plan, failed(ExitUnavailable, "nothing was changed; start all nodes as they are",
			"no acceptor answers")
	}
	for _, id := range plan.config.Acceptors {
		i := slices.IndexFunc(nodes, func(n nodeStatus) bool { return n.ID == id && n.Health != nil })
		if i < 0 {
			return plan, failed(ExitUnavailable, "nothing was changed; start it as it is",
				"%s does not answer, and no cluster is made without it", id)
		}
		if h := nodes[i].Health; h.Status == "mute" {
			return plan, failed(ExitConflict, wayOut, "%s may not vote, and no cluster is made without it: %s",
				id, h.Why)
		}
		plan.acceptors = append(plan.acceptors, nodes[i])
	}
	if plan.begun { // their directories may have been emptied since
		answer := len(plan.learners)
		plan.learners = slices.DeleteFunc(plan.learners, nodeStatus.hasSnapshot)
		plan.held = answer - len(plan.learners)
	}
	if answer := len(plan.learners) + plan.held; answer < max(1, plan.needed) &&
		(!plan.begun || len(plan.learners) > 0) {
		hint := "nothing was changed; start all nodes as they are"
		if plan.begun {
			hint = "nothing was changed; start the silent nodes, as they are"
		}
		return plan, failed(ExitUnavailable, hint,
			"%d of %d learners answer, and %d must hold the state; silent are: %s",
			answer, known, max(1, plan.needed), joined(silent))
	}
	if plan.cluster.IsZero() {
		plan.cluster = clusterMadeOf(uint64(time.Now().UnixMicro()), backup)
	}
	return plan, nil
}

// find looks for a cluster that is there, and for what is left of an earlier restore.
func (p *restorePlan) find(nodes []nodeStatus, backup paxos.Digest) error {
	of := map[paxos.ClusterID][]paxos.NodeID{}
	var ids []paxos.ClusterID // in the order of nodes
	stateless := true
	for _, n := range nodes {
		if n.Health == nil || n.belongsTo().IsZero() {
			continue
		}
		id := n.belongsTo()
		if of[id] == nil {
			ids = append(ids, id)
		}
		of[id] = append(of[id], n.ID)
		hasDisk := n.Role == paxos.AcceptorRole || n.Role == paxos.LearnerRole
		if !isMadeOf(id, backup) {
			stateless = stateless && !hasDisk
			continue
		}
		p.cluster = id
		p.begun = p.begun || n.Role == paxos.AcceptorRole
	}
	for _, id := range ids {
		switch {
		case id == p.cluster:
		case isMadeOf(id, backup):
			return failed(ExitConflict, wayOut,
				"two restores of this backup were begun: %s belong to cluster %s, and %s to cluster %s",
				joined(of[id]), id, joined(of[p.cluster]), p.cluster)
		case stateless:
			return failed(ExitConflict,
				"nothing was changed; start these nodes again, which have no disk that remembers it",
				"%s still belong to cluster %s", joined(of[id]), id)
		default:
			return failed(ExitConflict, wayOut, "cluster %s is there: %s", id, joined(of[id]))
		}
	}
	return nil
}
