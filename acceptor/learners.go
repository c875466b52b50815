package acceptor

import "paxos/paxos"

// highestSlot answers a quorum read's question (Paxos Quorum Reads, section
// 3): a slot that was truncated counts, also after a restart.
func (a *Acceptor) highestSlot(from paxos.NodeID, m paxos.Highest) {
	if !a.votesHere() {
		a.nack(from, paxos.Ballot{}, 0, paxos.NotMember)
		return
	}
	a.send(from, paxos.HighestIs{Question: m.Question, Store: a.identity.Store, Life: a.life(),
		Slot: max(a.highest, a.floor-1), Bound: a.promise.Config})
}

// catchUp tells a learner what this acceptor voted; an acceptor that may not
// vote tells nothing. One that has left tells only a person, who recovers the cluster.
func (a *Acceptor) catchUp(from paxos.NodeID, m paxos.CatchUp) {
	if !a.votesHere() && (a.standing() != paxos.Left || !from.IsLocal()) {
		a.nack(from, paxos.Ballot{}, 0, paxos.NotMember)
		return
	}
	entries, next, more := a.page(m.First)
	votes := make([]paxos.Vote, len(entries))
	for i, e := range entries {
		votes[i] = paxos.Vote{Slot: e.Slot, Ballot: e.Ballot, Digest: a.accepted[e.Slot].digest, Value: &entries[i].Value}
	}
	a.send(from, paxos.Voted{Store: a.identity.Store, Life: a.life(), First: m.First, Next: next, More: more, Floor: a.floor, Votes: votes})
}
