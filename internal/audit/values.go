package audit

import "paxos/paxos"

// An objection is a report that a rule was violated. Comments give the name of the rule in parentheses. A slot's
// proposals form a linked list, the highest ballot first. Proposals with equal values point to the same proposal in
// their field canonical, so comparing that field compares their values.

// recordProposal returns the proposal of a value under a ballot in a slot, and creates it if it is new. A ballot must
// have only one value in a slot (one-value-per-ballot). Once a value is chosen, all higher ballots must have that value
// (Paxos Made Simple, section 2.2, P2b; safe-proposal).
func (j *Judge) recordProposal(p *process, at paxos.Slot, ballot paxos.Ballot, value *paxos.Value) *proposal {
	s := j.slots.findOrAdd(at)
	link := &s.proposals
	for *link != nil && ballot.Less((*link).ballot) {
		link = &(*link).next
	}
	insertAt := link
	for prop := *link; prop != nil && prop.ballot == ballot; prop = prop.next {
		if equalValues(&prop.value, value) {
			return prop
		}
		j.addObjection(OneValuePerBallot, p, at, "has %v under ballot %v, where %v was proposed", value.Digest(),
			ballot, prop.hash())
	}
	prop := &proposal{ballot: ballot, value: *value, next: *insertAt}
	prop.canonical = prop
	for other := s.proposals; other != nil; other = other.next {
		if other.canonical == other && equalValues(&other.value, value) {
			prop.canonical = other
			break
		}
	}
	*insertAt = prop
	j.counts.Proposals++
	if c := s.chosen; c != nil && c.ballot.Less(ballot) && c.canonical != prop.canonical {
		j.reportUnsafe(p, at, prop, c)
	}
	return prop
}

func (j *Judge) reportUnsafe(p *process, at paxos.Slot, prop, chosen *proposal) {
	j.addObjection(SafeProposal, p, at, "has %v under ballot %v, although %v was chosen under the lower ballot %v",
		prop.hash(), prop.ballot, chosen.hash(), chosen.ballot)
}

// recordVote records that an acceptor has written a vote for a proposal. The votes of a write quorum of the ballot's
// configuration choose the proposal. It ignores a repeated vote, and a disk that no configuration lists (a.bit is 0).
func (j *Judge) recordVote(p *process, a *acceptor, at paxos.Slot, prop *proposal) {
	if a.bit == 0 || prop.voters&a.bit != 0 {
		return
	}
	prop.voters |= a.bit
	prop.turnVoters |= a.bit
	a.turnVotes = append(a.turnVotes, prop)
	a.highest = max(a.highest, at)
	j.counts.Votes++
	if v := j.byNumber[prop.ballot.Config]; v != nil && a.bit&v.bits != 0 && v.count(prop.voters) == int(v.Write) {
		j.markChosen(p, at, prop)
		j.checkChosenConfiguration(p, at, prop.ballot)
	}
}

// markChosen records that a quorum has voted for a proposal. A slot must never have two chosen values
// (one-value-per-slot).
func (j *Judge) markChosen(p *process, at paxos.Slot, prop *proposal) {
	s := j.slots.findOrAdd(at)
	for higher := s.proposals; higher != nil && prop.ballot.Less(higher.ballot); higher = higher.next {
		if higher.canonical != prop.canonical {
			j.reportUnsafe(p, at, higher, prop)
		}
	}
	if c := s.chosen; c != nil {
		if c.canonical != prop.canonical {
			j.addObjection(OneValuePerSlot, p, at, "makes %v chosen under ballot %v, but %v was chosen under ballot %v",
				prop.hash(), prop.ballot, c.hash(), c.ballot)
		}
		if prop.ballot.Less(c.ballot) {
			s.chosen = prop
		}
		return
	}
	s.chosen = prop
	j.counts.Chosen++
	j.counts.Commands += int64(len(prop.value.Commands))
	if prop.value.IsNoop() {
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
func (j *Judge) isTracked(at paxos.Slot) bool { return at >= j.firstTracked }
