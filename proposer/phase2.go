package proposer

import "paxos/paxos"

// This is the third of four files with the rules of Paxos Made Simple. It follows phase1.go, and learner/tally.go comes
// next.

// Proposals is phase 2 for all slots (sections 2.2 and 3). A proposer whose ballot has a quorum of promises leads: it
// proposes one value after another, without a further phase 1, until a higher ballot takes over.
//
// A ballot must propose only one value for a slot, or the value rule could not tell which of them may have been chosen.
// So the slots below Next have the values that phase 1 dictated, or that were appended, and each new value takes Next.
type Proposals struct {
	// Chosen is the chosen watermark: all slots below it are chosen. The next phase 1 may begin there.
	Chosen paxos.Slot
	// Next is the first slot for which the ballot has no value yet.
	Next paxos.Slot

	ballot paxos.Ballot
	unsent []paxos.Proposal            // in slot order
	votes  map[paxos.Slot]paxos.Voters // an entry for each slot that is sent, until it is seen chosen
}

// Begin starts phase 2 of a ballot, with the result of Promises.Dictated for the slots from Chosen on.
func (p *Proposals) Begin(ballot paxos.Ballot, dictated []paxos.Proposal) {
	p.ballot, p.unsent, p.votes = ballot, dictated, map[paxos.Slot]paxos.Voters{}
	p.Next = p.Chosen + paxos.Slot(len(dictated))
}

// Append gives a value of the proposer's own choice the next free slot.
func (p *Proposals) Append(v paxos.Value) {
	p.unsent = append(p.unsent, paxos.Proposal{Slot: p.Next, Value: v})
	p.Next++
}

// HasUnsent reports whether Take has a proposal.
func (p *Proposals) HasUnsent() bool { return len(p.unsent) > 0 }

// Take is phase 2a. It returns the next proposal, which the caller sends to the acceptors in a paxos.Accept, as often
// as it likes. It does not need to wait until earlier slots are chosen.
func (p *Proposals) Take() paxos.Proposal {
	proposal := p.unsent[0]
	p.unsent = p.unsent[1:]
	if p.votes[proposal.Slot] == nil {
		p.votes[proposal.Slot] = paxos.Voters{}
	}
	return proposal
}

// IsFor reports whether a vote under this ballot counts. A vote under an earlier ballot may be for another value.
func (p *Proposals) IsFor(b paxos.Ballot) bool { return b == p.ballot }

// Add counts a voter's votes, and returns the slots that they make chosen. A vote that arrives twice counts once. The
// proposer counts as a learner does, to know which proposals it need not send again.
func (p *Proposals) Add(from paxos.StoreOf, m paxos.Accepted, isQuorum paxos.Quorum) (chosen []paxos.Slot) {
	if !p.IsFor(m.Ballot) {
		return nil
	}
	for _, slot := range m.Slots {
		if voters := p.votes[slot]; voters != nil {
			voters[from] = true
			if isQuorum(voters) {
				delete(p.votes, slot)
				chosen = append(chosen, slot)
			}
		}
	}
	// Slots may be chosen in any order. The watermark stops at the first one that is unsent, or still in p.votes.
	end := p.Next
	for _, proposal := range p.unsent {
		if proposal.Slot >= p.Chosen { // those before it are repeats
			end = proposal.Slot
			break
		}
	}
	for p.Chosen < end && p.votes[p.Chosen] == nil {
		p.Chosen++
	}
	return chosen
}

// Repeat queues proposals for chosen slots again, ahead of all others. It serves a learner that has missed the votes:
// such a learner can have a proposer issue a proposal (section 2.3). The caller must have the values from a phase 1
// for those slots, under this ballot.
func (p *Proposals) Repeat(chosen []paxos.Proposal) { p.unsent = append(chosen, p.unsent...) }

// Forget gives up a proposal that Repeat has queued and Take has returned.
func (p *Proposals) Forget(slot paxos.Slot) { delete(p.votes, slot) }

// End ends the ballot's phase 2. The slots that it has sent may still be chosen, and the next phase 1 finds them.
func (p *Proposals) End() { p.ballot, p.unsent, p.votes = paxos.Ballot{}, nil, nil }
