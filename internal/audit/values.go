package audit

import "paxos/paxos"

// recordProposal returns the proposal of a value under a ballot in a slot, and creates it if it is new. A ballot must
// have only one value in a slot (one-value-per-ballot). Once a value is chosen, all higher ballots must have that value
// (Paxos Made Simple, section 2.2, P2b; safe-proposal).
func (j *Judge) recordProposal(p *process, at paxos.Slot, ballot paxos.Ballot, value *paxos.Value) *proposal {
	s := j.slots.findOrAdd(at)
	link := &s.proposals
	for *link != nil && ballot.Less((*link).ballot) {
		link = &(*link).next
	}
	place := link
	for o := *link; o != nil && o.ballot == ballot; o = o.next {
		if equalValues(&o.value, value) {
			return o
		}
		j.addObjection(OneValuePerBallot, p, at, "has %v under ballot %v, where %v was proposed", value.Digest(),
			ballot, o.hash())
	}
	o := &proposal{ballot: ballot, value: *value, next: *place}
	o.first = o
	for other := s.proposals; other != nil; other = other.next {
		if other.first == other && equalValues(&other.value, value) {
			o.first = other
			break
		}
	}
	*place = o
	j.counts.Proposals++
	if c := s.chosen; c != nil && c.ballot.Less(ballot) && c.first != o.first {
		j.reportUnsafe(p, at, o, c)
	}
	return o
}

func (j *Judge) reportUnsafe(p *process, at paxos.Slot, o, chosen *proposal) {
	j.addObjection(SafeProposal, p, at, "has %v under ballot %v, although %v was chosen under the lower ballot %v",
		o.hash(), o.ballot, chosen.hash(), chosen.ballot)
}

// recordVote records that an acceptor has written a vote for a proposal. The votes of a quorum choose the proposal.
func (j *Judge) recordVote(p *process, a *acceptor, at paxos.Slot, o *proposal) {
	if a.bit == 0 || o.voters&a.bit != 0 {
		return
	}
	o.voters |= a.bit
	o.turnVoters |= a.bit
	a.turnVotes = append(a.turnVotes, o)
	a.highest = max(a.highest, at)
	j.counts.Votes++
	if v := j.byNumber[o.ballot.Config]; v != nil && a.bit&v.bits != 0 && v.count(o.voters) == int(v.Write) {
		j.markChosen(p, at, o)
		j.checkChosenConfiguration(p, at, o.ballot)
	}
}

// markChosen records that a quorum has voted for a proposal. A slot must never have two chosen values
// (one-value-per-slot).
func (j *Judge) markChosen(p *process, at paxos.Slot, o *proposal) {
	s := j.slots.findOrAdd(at)
	for higher := s.proposals; higher != nil && o.ballot.Less(higher.ballot); higher = higher.next {
		if higher.first != o.first {
			j.reportUnsafe(p, at, higher, o)
		}
	}
	if c := s.chosen; c != nil {
		if c.first != o.first {
			j.addObjection(OneValuePerSlot, p, at, "makes %v chosen under ballot %v, but %v was chosen under ballot %v",
				o.hash(), o.ballot, c.hash(), c.ballot)
		}
		if o.ballot.Less(c.ballot) {
			s.chosen = o
		}
		return
	}
	s.chosen = o
	j.counts.Chosen++
	j.counts.Commands += int64(len(o.value.Commands))
	if o.value.IsNoop() {
		j.counts.Noops++
	}
	j.advanceWatermark()
}

func (j *Judge) advanceWatermark() {
	for {
		s := j.slots.find(j.chosenBelow)
		if s == nil || s.chosen == nil {
			return
		}
		j.chosenBelow++
	}
}

// isTracked reports whether a slot is late enough for this judge to have seen its votes.
func (j *Judge) isTracked(at paxos.Slot) bool { return at >= j.base }
