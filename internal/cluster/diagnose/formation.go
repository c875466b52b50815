package diagnose

import (
	"fmt"
	"slices"

	"paxos/internal/base/human"
	"paxos/paxos"
)

// formation explains why no answering acceptor is a member: the cluster is not initialised, or its disks are lost.
type formation struct {
	sentence string // "" where there is no doubt that there is a cluster
	init     bool   // paxosctl init is what helps, or does no harm
	lost     bool   // there was a cluster, and the disks are other ones
	// unfinished is set if a learner has a state, and no node has ever known the cluster's members.
	unfinished bool
}

// checkFormation sets e.formed and marks lost disks. It suggests init only if all acceptors are blank, all learners
// answer and no node knows a cluster, because init would abandon an earlier cluster's data.
func (e *Explanation) checkFormation() {
	var blank, forming, silent []paxos.NodeID
	var coming []paxos.ClusterID
	for _, x := range e.Acceptors {
		switch {
		case x.extra:
		case x.Health == nil:
			silent = append(silent, x.ID)
		case x.Health.Status != "waiting" || x.role.Standing == "waiting":
			return // a member, or one that knows of members
		case x.role.Standing == "forming":
			forming, coming = append(forming, x.ID), append(coming, x.Health.Cluster)
		default:
			blank = append(blank, x.ID)
		}
	}
	who, known := e.known()
	silent = append(silent, e.silentLearners()...)
	doubt := fmt.Sprintf("cannot tell whether the cluster is initialised: %s %s blank, and ",
		human.List(blank), human.Plural(len(blank), "is", "are"))
	switch {
	case len(blank)+len(forming) == 0:
	case who != "" && !slices.Contains(coming, known):
		e.markLost(slices.Concat(blank, forming), who, known)
	case len(forming) > 0:
		all := "its"
		if !e.Quorum.Guessed {
			all = fmt.Sprint(len(e.Quorum.Configured))
		}
		e.formed = formation{sentence: "the cluster is being formed, and waits for all " + all + " acceptors",
			init: true}
	case len(silent) > 0:
		e.formed.sentence = fmt.Sprintf("%s%s %s not answer", doubt, human.List(silent),
			human.Plural(len(silent), "does", "do"))
	case e.Quorum.Guessed:
		e.formed.sentence = doubt + "no proposer says who the acceptors are"
	default:
		e.formed = formation{sentence: "the cluster is not initialised", init: true}
	}
	e.formed.unfinished = e.formed.sentence != "" && (e.Configuration == nil || e.Configuration.At == 0) &&
		slices.ContainsFunc(e.Learners, func(x Node) bool { return x.role.Applied > 1 })
}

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

// known returns a cluster that a node other than an acceptor knows. That node learned it from a quorum, so it existed.
func (e *Explanation) known() (paxos.NodeID, paxos.ClusterID) {
	for _, list := range [][]Node{e.Learners, e.Proposers, e.Clients} {
		for _, x := range list {
			if x.Health != nil && !x.ClusterID().IsZero() {
				return x.ID, x.ClusterID()
			}
		}
	}
	return "", paxos.ClusterID{}
}

func (e *Explanation) markLost(ids []paxos.NodeID, who paxos.NodeID, known paxos.ClusterID) {
	for i, x := range e.Acceptors {
		if slices.Contains(ids, x.ID) {
			// Its own message would suggest paxosctl init.
			e.Acceptors[i].lost, e.Acceptors[i].Why = true,
				fmt.Sprintf("this disk is blank, but %s reports that a cluster already exists: "+
					"the old disk was lost", who)
		}
	}
	e.formed = formation{lost: true,
		sentence: fmt.Sprintf("%s: %s %s not in any cluster, and %s knows the cluster %s; %s",
			human.Plural(len(ids), "the disk of an acceptor is lost", "the disks of acceptors are lost"),
			human.List(ids),
			human.Plural(len(ids), "is", "are"), who, known, e.describeShortfall(e.Quorum.Voting))}
}
