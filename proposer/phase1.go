package proposer

import (
	"maps"
	"slices"

	"paxos/paxos"
)

// This is the second of four files with the rules of Paxos Made Simple. acceptor/vote.go explains the words, and
// phase2.go comes next.
//
// Why a chosen value cannot change (section 2.2). Suppose that a quorum votes for the value v in some slot under the
// ballot b, and take the next higher ballot that proposes anything there:
//
//  1. Its proposer first gets promises from a quorum, which shares a voter with the quorum that voted.
//  2. That voter has voted for v before it promised, because afterwards it would have refused b. So it reports a vote
//     under b or a higher ballot.
//  3. The proposer takes the value of the highest ballot that was reported. That is b, because no ballot in between has
//     proposed anything in this slot. So it proposes v.
//
// The same steps hold for each further ballot in turn, because all ballots between b and that one have proposed v. So
// no higher ballot proposes another value (P2b), no voter votes for one (P2a), and none is chosen (P2).

// Promises is phase 1 of one ballot. It finds out which values may have been chosen. A proposer runs it once, for all
// slots that it does not know to be chosen (section 3).
type Promises struct {
	ballot   paxos.Ballot
	promised paxos.Voters
	highest  map[paxos.Slot]paxos.Entry // of the reported votes in each slot, the one with the highest ballot
}

// NewPromises begins phase 1. The caller sends a paxos.Prepare with the ballot to the acceptors, which is phase 1a, and
// passes their replies to Add.
//
// No ballot may be used twice. So a ballot holds a number, the proposer's name, and a random ID of the proposer's
// process. That is why a proposer needs no disk, although the paper has it store its highest number.
func NewPromises(ballot paxos.Ballot) *Promises {
	return &Promises{ballot: ballot, promised: paxos.Voters{}, highest: map[paxos.Slot]paxos.Entry{}}
}

// IsFor reports whether a promise of this ballot counts. A late promise of an earlier ballot does not: its voter may
// have voted since.
func (p *Promises) IsFor(b paxos.Ballot) bool { return b == p.ballot }

// Add takes a voter's promise. If that comes in pages, the caller passes them in order, and the last completes it.
// A voter is identified by its disk (StoreOf), because an acceptor with a new disk has forgotten its promises.
func (p *Promises) Add(from paxos.StoreOf, m paxos.Promise) {
	if !p.IsFor(m.Ballot) {
		return
	}
	for _, e := range m.Entries {
		// The value rule (section 2.2, P2c): propose the value of the reported vote with the highest ballot.
		if old, ok := p.highest[e.Slot]; !ok || old.Ballot.Less(e.Ballot) {
			p.highest[e.Slot] = e
		}
	}
	if !m.More {
		p.promised[from] = true
	}
}

// HasQuorum reports whether enough voters have promised. Until then the ballot must not propose anything.
func (p *Promises) HasQuorum(isQuorum paxos.Quorum) bool { return isQuorum(p.promised) }

// Dictated returns what the ballot must propose once it has a quorum, in consecutive slots from first on (section 3).
//
// A slot with a reported vote gets the value of the highest ballot. In any other slot no lower ballot has chosen a
// value, or ever will, so any value is safe. The gaps below the last reported slot get a no-op, because learners apply
// slots in order and would wait for them. The slots above it are left for new commands.
func (p *Promises) Dictated(first paxos.Slot, noop paxos.Value) (dictated []paxos.Proposal) {
	next := first
	for _, slot := range slices.Sorted(maps.Keys(p.highest)) {
		if slot < first {
			continue // the proposer has heard during phase 1 that this slot is chosen
		}
		for ; next < slot; next++ {
			dictated = append(dictated, paxos.Proposal{Slot: next, Value: noop})
		}
		dictated = append(dictated, paxos.Proposal{Slot: slot, Value: p.highest[slot].Value})
		next = slot + 1
	}
	return dictated
}
