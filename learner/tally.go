package learner

import "paxos/paxos"

// This is the last of four files with the rules of Paxos Made Simple. acceptor/vote.go is the first, and explains the
// words.

// Tally is the paper's learner for one slot (section 2.3). The acceptors send it their votes, and it finds out which
// value is chosen. If votes are lost, it may also hear that from another learner.
//
// To save traffic, a vote may have only its value's digest. If no vote brings the value, the caller asks an acceptor.
//
// The caller has a Tally for each slot, and applies the chosen values in slot order, without gaps (section 3). So all
// learners pass through the same states.
type Tally struct {
	votes  map[proposalID]paxos.Voters
	values map[paxos.Digest]paxos.Value
	chosen *proposalID // nil until a value is known to be chosen
}

// proposalID identifies a proposal within a slot. Votes for the same value under different ballots do not add up: a
// ballot between the two may have proposed another value, which a later phase 1 would then find and get chosen.
type proposalID struct {
	ballot paxos.Ballot
	digest paxos.Digest
}

// Finding is what a Tally concludes from a vote.
type Finding uint8

// These are the findings.
const (
	TooFewVotes Finding = iota // the vote's proposal has no quorum yet
	NewlyChosen
	ChosenAgain // its value was known to be chosen; later ballots propose the same value
	TwoChosen   // another value is chosen too, which Paxos rules out: the learner must stop
)

// NewTally returns a tally without votes.
func NewTally() *Tally {
	return &Tally{votes: map[proposalID]paxos.Voters{}, values: map[paxos.Digest]paxos.Value{}}
}

// Add counts a vote. A value is chosen once a quorum has voted for it under one ballot (section 2.2). A vote that
// arrives twice counts once.
func (t *Tally) Add(from paxos.StoreOf, v paxos.Vote, isQuorum paxos.Quorum) Finding {
	t.keepValue(v)
	p := proposalID{v.Ballot, v.Digest}
	if t.votes[p] == nil {
		t.votes[p] = paxos.Voters{}
	}
	t.votes[p][from] = true
	if !isQuorum(t.votes[p]) {
		return TooFewVotes
	}
	return t.Learn(v)
}

// Learn records that v's value is chosen. Either this tally or another learner has counted a quorum for it.
func (t *Tally) Learn(v paxos.Vote) Finding {
	switch t.keepValue(v); {
	case t.chosen == nil:
		t.chosen = &proposalID{v.Ballot, v.Digest}
		return NewlyChosen
	case t.chosen.digest == v.Digest:
		return ChosenAgain
	}
	return TwoChosen
}

func (t *Tally) keepValue(v paxos.Vote) {
	if v.Value != nil {
		t.values[v.Digest] = *v.Value
	}
}

// Chosen returns the chosen value. It reports false until both the decision and the value are known.
func (t *Tally) Chosen() (paxos.Value, bool) {
	if t.chosen == nil {
		return paxos.Value{}, false
	}
	value, ok := t.values[t.chosen.digest]
	return value, ok
}
