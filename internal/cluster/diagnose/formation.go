package diagnose

import (
	"fmt"
	"slices"

	"paxos/internal/base/human"
	"paxos/paxos"
)

// formation explains why no answering acceptor is a member: the cluster is not initialised, or its disks are lost.
type formation struct {
	sentence    string // the explanation for the user; "" if the cluster certainly exists
	suggestInit bool   // paxosctl init helps, or at least does no harm
	disksLost   bool   // a cluster existed, but the acceptors no longer have its disks
	// restoreUnfinished is set if paxosctl restore may have been interrupted: a learner has a state, but no node knows
	// a configuration that is in the log.
	restoreUnfinished bool
}

// checkFormation sets e.formation and marks lost disks. It suggests init only if all acceptors are blank, all learners
// answer and no node knows a cluster, because init would abandon an earlier cluster's data.
func (e *Explanation) checkFormation() {
	var blank, forming, silent []paxos.NodeID
	var formingClusters []paxos.ClusterID
	for _, x := range e.Acceptors {
		switch {
		case x.nonMember:
		case x.Health == nil:
			silent = append(silent, x.ID)
		case x.Health.Status != "waiting" || x.roleState.Standing == "waiting":
			return // this acceptor is a member, or knows the members
		case x.roleState.Standing == "forming":
			forming, formingClusters = append(forming, x.ID), append(formingClusters, x.Health.Cluster)
		default:
			blank = append(blank, x.ID)
		}
	}
	reporter, known := e.knownCluster()
	silent = append(silent, e.silentLearners()...)
	uncertain := fmt.Sprintf("cannot tell whether the cluster is initialised: %s %s blank, and ",
		human.List(blank), human.Plural(len(blank), "is", "are"))
	switch {
	case len(blank)+len(forming) == 0:
	case reporter != "" && !slices.Contains(formingClusters, known):
		e.markLost(slices.Concat(blank, forming), reporter, known)
	case len(forming) > 0:
		count := "its"
		if !e.Quorum.Guessed {
			count = fmt.Sprint(len(e.Quorum.Configured))
		}
		e.formation = formation{sentence: "the cluster is being formed, and waits for all " + count + " acceptors",
			suggestInit: true}
	case len(silent) > 0:
		e.formation.sentence = fmt.Sprintf("%s%s %s not answer", uncertain, human.List(silent),
			human.Plural(len(silent), "does", "do"))
	case e.Quorum.Guessed:
		e.formation.sentence = uncertain + "no proposer says who the acceptors are"
	default:
		e.formation = formation{sentence: "the cluster is not initialised", suggestInit: true}
	}
	e.formation.restoreUnfinished = e.formation.sentence != "" && (e.Configuration == nil || e.Configuration.At == 0) &&
		slices.ContainsFunc(e.Learners, func(x Node) bool { return x.roleState.Applied > 1 })
}

// silentLearners returns the learners that do not answer, including those that only an acceptor's report names.
func (e *Explanation) silentLearners() (ids []paxos.NodeID) {
	for _, x := range e.Learners {
		ids = append(ids, x.ID)
	}
	for _, x := range e.Acceptors {
		if x.Health != nil {
			ids = paxos.Union(ids, x.Health.Learners)
		}
	}
	return slices.DeleteFunc(ids, func(id paxos.NodeID) bool {
		return slices.ContainsFunc(e.Learners, func(x Node) bool { return x.ID == id && x.Health != nil })
	})
}

// knownCluster returns a node that is not an acceptor and knows a cluster, and that cluster's id. The node learned the
// id from a quorum, so the cluster existed.
func (e *Explanation) knownCluster() (paxos.NodeID, paxos.ClusterID) {
	for _, list := range [][]Node{e.Learners, e.Proposers, e.Clients} {
		for _, x := range list {
			if x.Health != nil && !x.ClusterID().IsZero() {
				return x.ID, x.ClusterID()
			}
		}
	}
	return "", paxos.ClusterID{}
}

// markLost records that the acceptors ids have lost their disks. The evidence is that they are in no cluster, while the
// node reporter knows the cluster known.
func (e *Explanation) markLost(ids []paxos.NodeID, reporter paxos.NodeID, known paxos.ClusterID) {
	for i, x := range e.Acceptors {
		if slices.Contains(ids, x.ID) {
			// Replace the acceptor's own message, which would suggest paxosctl init.
			e.Acceptors[i].diskLost, e.Acceptors[i].Why = true,
				fmt.Sprintf("this disk is blank, but %s reports that a cluster already exists: "+
					"the old disk was lost", reporter)
		}
	}
	e.formation = formation{disksLost: true,
		sentence: fmt.Sprintf("%s: %s %s not in any cluster, and %s knows the cluster %s; %s",
			human.Plural(len(ids), "the disk of an acceptor is lost", "the disks of acceptors are lost"),
			human.List(ids),
			human.Plural(len(ids), "is", "are"), reporter, known, e.describeShortfall(e.Quorum.Voting))}
}
