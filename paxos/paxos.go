package paxos

import (
	"cmp"
	"strconv"
)

// This file has the terms and the messages of Paxos Made Simple. A message's fields are in the order of its JSON.

// Ballot is a proposal number (Paxos Made Simple, section 2.2): one attempt to lead, by one start
// of one proposer. Ballots are ordered by Config, Number, Proposer and Start. The zero Ballot is
// the lowest, and is never used to propose.
type Ballot struct {
	// Config is the number of the Configuration whose disks vote under this ballot.
	Config Number `json:"config,omitempty"`
	// Number keeps rising across configurations.
	Number   Number  `json:"number"`
	Proposer NodeID  `json:"proposer"`
	Start    StartID `json:"start"`
}

// Compare returns -1, 0 or +1 if b is less than, equal to or greater than c.
func (b Ballot) Compare(c Ballot) int {
	if b.Config != c.Config {
		return cmp.Compare(b.Config, c.Config)
	}
	return cmp.Or(cmp.Compare(b.Number, c.Number), cmp.Compare(b.Proposer, c.Proposer), cmp.Compare(b.Start, c.Start))
}

func (b Ballot) Less(c Ballot) bool { return b.Compare(c) < 0 }

func (b Ballot) IsZero() bool { return b == Ballot{} }

// String returns "number.proposer", prefixed with "config:" unless Config is 0, or "none" for the
// zero Ballot. It omits Start for readability.
func (b Ballot) String() string {
	if b.IsZero() {
		return "none"
	}
	text := strconv.FormatUint(uint64(b.Number), 10) + "." + string(b.Proposer)
	if b.Config > 0 {
		return strconv.FormatUint(uint64(b.Config), 10) + ":" + text
	}
	return text
}

// Voters is a set of acceptors. An acceptor is named by its disk, because the disk is what remembers its votes.
type Voters map[StoreOf]bool

// Quorum reports whether a set of voters is enough for a phase. Every quorum of phase 1 must share a voter with every
// quorum of phase 2. More than half of the acceptors is the usual rule for both.
type Quorum func(Voters) bool

// Proposal is a value for a slot. Its ballot is that of the enclosing Accept.
type Proposal struct {
	Slot  Slot  `json:"slot"`
	Value Value `json:"value"`
}

// Entry is a value that was accepted, or chosen, for a slot under a ballot.
type Entry struct {
	Slot   Slot   `json:"slot"`
	Ballot Ballot `json:"ballot"`
	Value  Value  `json:"value"`
}

// Vote states that an acceptor accepted the value with this digest, for a slot under a ballot.
// Value is optional; a learner that lacks it asks for it.
type Vote struct {
	Slot   Slot   `json:"slot"`
	Ballot Ballot `json:"ballot"`
	Digest Digest `json:"digest"`
	Value  *Value `json:"value,omitempty"`
}

// Prepare is phase 1a for all slots from First on. It asks an acceptor to refuse lower ballots and
// to report what it has accepted (Paxos Made Simple, section 3). A repeated Prepare with a higher
// First asks for the next page.
type Prepare struct {
	Ballot Ballot `json:"ballot"`
	First  Slot   `json:"first"`
}

// Promise is one page of phase 1b: the entries accepted in slots [First, Next). More is set if pages follow. The
// acceptor knows that all slots below Chosen are chosen. Slots below Floor were chosen and then truncated. Time is the
// highest log time that it has accepted, from which a new leader continues. The paper needs only Ballot and Entries.
type Promise struct {
	Ballot  Ballot  `json:"ballot"`
	Store   StoreID `json:"store"`
	Life    Life    `json:"life"`
	First   Slot    `json:"first"`
	Next    Slot    `json:"next"`
	More    bool    `json:"more"`
	Floor   Slot    `json:"floor"`
	Chosen  Slot    `json:"chosen"`
	Time    LogTime `json:"time"`
	Entries []Entry `json:"entries"`
	// History is the end of the acceptor's history, by which nodes detect logs that have diverged.
	History *History `json:"history,omitempty"`
}

// Accept is phase 2a for several slots under one ballot. Chosen is the leader's chosen watermark: all slots below it
// are chosen.
type Accept struct {
	Ballot    Ballot     `json:"ballot"`
	Chosen    Slot       `json:"chosen"`
	Proposals []Proposal `json:"proposals"`
}

// Accepted is phase 2b, sent to the leader: the slots are durably accepted under Ballot. Here and in other messages,
// Store and Life identify the acceptor's disk, and the paper does not need them.
type Accepted struct {
	Ballot Ballot  `json:"ballot"`
	Store  StoreID `json:"store"`
	Life   Life    `json:"life"`
	Slots  []Slot  `json:"slots"`
}

// Learn sends an acceptor's new votes to a learner.
type Learn struct {
	Store StoreID `json:"store"`
	Life  Life    `json:"life"`
	Votes []Vote  `json:"votes"`
}

// Nack refuses a Prepare, an Accept or a Heartbeat.
type Nack struct {
	// Ballot and Slot come from the refused message. Slot is 0 if no single slot is at fault.
	Ballot Ballot `json:"ballot"`
	Slot   Slot   `json:"slot"`
	Reason Reason `json:"reason"`
	// Promise and Floor are the acceptor's own.
	Promise Ballot `json:"promise"`
	Floor   Slot   `json:"floor"`
}
