package diagnose

import (
	"fmt"
	"slices"

	"paxos/internal/human"
	"paxos/paxos"
)

// formation is what is known of the cluster where no acceptor that answers is a
// member of one: it may not be initialised, or its disks may be lost.
type formation struct {
	sentence string // "" where there is no doubt that there is a cluster
	init     bool   // paxosctl init is what helps, or does no harm
	lost     bool   // there was a cluster, and the disks are other ones
}

// checkFormation finds that out, and marks lost disks. That a cluster is not initialised is
// said only where every configured acceptor says that it is blank, every learner answers, and no node
// knows a cluster: who is told to initialise what was one gives up what it had.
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
	doubt := fmt.Sprintf("whether the cluster is initialised is not known: %s %s blank, and ",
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
}

// silentLearners returns the learners that are known or listed, and do not answer.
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

// known is a cluster that a node knows which is no acceptor. Such a node has
// heard of it from a quorum of members, so that there was one.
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
			// Its own words send one to paxosctl init.
			e.Acceptors[i].lost, e.Acceptors[i].Why = true,
				fmt.Sprintf("this disk is of no cluster, and %s knows one: it was lost", who)
		}
	}
	e.formed = formation{lost: true, sentence: fmt.Sprintf("%s: %s %s no member of any cluster, and %s knows the cluster %s; %s",
		human.Plural(len(ids), "the disk of an acceptor is lost", "the disks of acceptors are lost"), human.List(ids),
		human.Plural(len(ids), "is", "are"), who, known, e.describeShortfall(e.Quorum.Voting))}
}
