package acceptor

import "paxos/paxos"

// handleHighest answers a quorum read with the highest accepted slot (Paxos Quorum Reads, section 3).
// The answer is never below the last truncated slot, even after a restart.
func (a *Acceptor) handleHighest(from paxos.NodeID, m paxos.Highest) {
	if !a.canVote() {
		a.nack(from, paxos.Ballot{}, 0, paxos.NotMember)
		return
	}
	a.send(from, paxos.HighestIs{Question: m.Question, Store: a.identity.Store, Life: a.life(),
		Slot: max(a.highest, a.floor-1), Bound: a.promise.Config})
}

// handleCatchUp sends a learner one page of votes. An acceptor that cannot vote refuses. As an exception, one that has
// left the cluster (paxos.Left) still answers an operator who is recovering that cluster.
func (a *Acceptor) handleCatchUp(from paxos.NodeID, m paxos.CatchUp) {
	if !a.canVote() && (a.standing() != paxos.Left || !from.IsLocal()) {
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
