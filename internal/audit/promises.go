package audit

import (
	"slices"

	"paxos/paxos"
)

// An objection is a report that a rule was violated. Comments give the name of the rule in parentheses. A turn is one
// iteration of the loop of a node: it writes its records, and then sends its messages.

// checkSentPromise checks a promise in a message. It must have been durable at some moment of the turn
// (written-before-said), and must not be below an earlier promise (promise-regress).
func (j *Judge) checkSentPromise(p *process, a *acceptor, b paxos.Ballot) {
	switch {
	case b == a.promises[0] && len(a.promises) == 1:
		// The usual case.
	case a.promise.Less(b):
		j.addObjection(WrittenBeforeSaid, p, 0, "reports the promise %v, but %v is on its disk", b, a.promise)
	case !slices.Contains(a.promises, b):
		j.addObjection(PromiseRegress, p, 0, "reports the promise %v after the promise %v", b, a.promises[0])
	}
	if b.Less(a.sentPromise) {
		j.addObjection(PromiseRegress, p, 0, "reports the promise %v after it reported %v", b, a.sentPromise)
		return
	}
	a.sentPromise = b
}

// checkPromise checks a Promise message: its ballot, its floor, the chosen watermark that it reports, and its page of
// votes.
func (j *Judge) checkPromise(p *process, a *acceptor, m paxos.Promise) {
	j.checkSentPromise(p, a, m.Ballot)
	j.checkSentFloor(p, a, m.Floor)
	j.checkClaim(p, hintClaim, m.Chosen)
	j.pageVotes = j.pageVotes[:0]
	for i := range m.Entries {
		e := &m.Entries[i]
		j.pageVotes = append(j.pageVotes, sentVote{slot: e.Slot, ballot: e.Ballot, value: &e.Value})
	}
	j.checkPage(p, a, page{m.First, m.Next, m.More, m.Floor, m.Ballot})
}

// checkAccepted checks that each vote in an Accepted message is on the acceptor's disk (written-before-said), and not
// in a truncated slot (below-floor). checkLearn does the same for a Learn.
func (j *Judge) checkAccepted(p *process, a *acceptor, m paxos.Accepted) {
	j.checkSentPromise(p, a, m.Ballot)
	for _, at := range m.Slots {
		if s := j.slots.find(at); s == nil || s.voteUnder(a.bit, m.Ballot) == nil {
			j.addObjection(WrittenBeforeSaid, p, at,
				"says that it accepted a value under ballot %v that is not on its disk",
				m.Ballot)
		}
		j.checkAboveFloor(p, a, at)
	}
}

func (j *Judge) checkLearn(p *process, a *acceptor, m paxos.Learn) {
	for i := range m.Votes {
		v := &m.Votes[i]
		j.checkVoteWritten(p, a, &sentVote{v.Slot, v.Ballot, v.Value, &v.Digest})
		j.checkAboveFloor(p, a, v.Slot)
	}
}

// sentVote is a vote in a Promise, Learn or Voted.
type sentVote struct {
	slot   paxos.Slot
	ballot paxos.Ballot
	value  *paxos.Value  // nil if the message omits it
	digest *paxos.Digest // nil if the message omits it
}

// checkVoteWritten checks that a vote in a message was written to disk.
func (j *Judge) checkVoteWritten(p *process, a *acceptor, v *sentVote) {
	if s := j.slots.find(v.slot); s != nil {
		for prop := s.proposals; prop != nil; prop = prop.next {
			if prop.voters&a.bit != 0 && prop.ballot == v.ballot &&
				(v.value == nil || equalValues(v.value, &prop.value)) &&
				(v.digest == nil || *v.digest == prop.hash()) {
				return
			}
		}
	}
	j.addObjection(WrittenBeforeSaid, p, v.slot, "reports a vote under ballot %v that is not on its disk", v.ballot)
}
