package audit

import (
	"bytes"

	"paxos/paxos"
)

// slot holds everything that the judge knows about one slot.
type slot struct {
	proposals *proposal // list of all proposals, highest ballot first
	chosen    *proposal // the chosen proposal with the lowest ballot
	// early is the entry that a learner applied before the judge saw it chosen.
	early       *earlyEntry
	hasOutcomes bool // a learner has applied the slot, and outcomes is set
	outcomes    []paxos.Outcome
}

// proposal is one value under one ballot in one slot, together with its votes.
type proposal struct {
	ballot paxos.Ballot
	value  paxos.Value
	// voters is the set of acceptors that have written a vote for it. turnVoters is the subset that did so in the
	// current turn. Each acceptor has one bit.
	voters, turnVoters uint64
	sent               bool      // a proposer has sent it
	canonical          *proposal // the slot's first proposal with an equal value, to compare values cheaply
	next               *proposal
	digested           bool
	digest             paxos.Digest
}

func (prop *proposal) hash() paxos.Digest {
	if !prop.digested {
		prop.digest, prop.digested = prop.value.Digest(), true
	}
	return prop.digest
}

const chunkSize = 64

// slots holds all known slots. It stores them in chunks, because the log may begin at any slot.
type slots struct {
	chunks map[paxos.Slot]*[chunkSize]slot
	last   *[chunkSize]slot // caches the last lookup in chunks
	lastAt paxos.Slot
}

func (s *slots) find(at paxos.Slot) *slot {
	if s.last == nil || s.lastAt != at/chunkSize {
		chunk := s.chunks[at/chunkSize]
		if chunk == nil {
			return nil
		}
		s.last, s.lastAt = chunk, at/chunkSize
	}
	return &s.last[at%chunkSize]
}

func (s *slots) findOrAdd(at paxos.Slot) *slot {
	if found := s.find(at); found != nil {
		return found
	}
	if s.chunks == nil {
		s.chunks = map[paxos.Slot]*[chunkSize]slot{}
	}
	s.last, s.lastAt = new([chunkSize]slot), at/chunkSize
	s.chunks[s.lastAt] = s.last
	return &s.last[at%chunkSize]
}

// latestVote returns an acceptor's vote with the highest ballot in this slot, or nil. bit is the acceptor's bit in
// proposal.voters. A vote of the current turn counts only if its ballot is below bound.
func (s *slot) latestVote(bit uint64, bound paxos.Ballot) *proposal {
	for prop := s.proposals; prop != nil; prop = prop.next {
		if prop.voters&bit != 0 && (prop.turnVoters&bit == 0 || prop.ballot.Less(bound)) {
			return prop
		}
	}
	return nil
}

// voteUnder returns the proposal that an acceptor voted for under a ballot, or nil.
func (s *slot) voteUnder(bit uint64, ballot paxos.Ballot) *proposal {
	for prop := s.proposals; prop != nil; prop = prop.next {
		if prop.voters&bit != 0 && prop.ballot == ballot {
			return prop
		}
	}
	return nil
}

func equalValues(a, b *paxos.Value) bool {
	if a.Time != b.Time || a.Began != b.Began || a.Author != b.Author || a.Checksums != b.Checksums ||
		len(a.Commands) != len(b.Commands) {
		return false
	}
	for i := range a.Commands {
		x, y := &a.Commands[i], &b.Commands[i]
		if x == y {
			continue
		}
		if x.Session != y.Session || x.Sequence != y.Sequence || x.Confirmed != y.Confirmed || x.Admitted != y.Admitted ||
			x.Client != y.Client || x.Key != y.Key || !bytes.Equal(x.Body, y.Body) {
			return false
		}
	}
	return true
}
