package acceptor

import (
	"slices"

	"paxos/paxos"
)

// maxReservations bounds the memory of a Witness.
const maxReservations = 1 << 16

// Question asks an acceptor what it has promised, and what it has accepted in some slots.
type Question struct {
	Ballot paxos.Ballot `json:"ballot"`
	Slots  []SlotDigest `json:"slots"`
	// Reserve also asks the acceptor to reserve the slots for these values under Ballot.
	Reserve bool `json:"reserve"`
}

// SlotDigest names a value for a slot.
type SlotDigest struct {
	Slot   paxos.Slot   `json:"slot"`
	Digest paxos.Digest `json:"digest"`
}

// QuestionOf returns the question whose answer confirms or refutes votes.
func QuestionOf(votes []paxos.Vote) (q Question) {
	for _, v := range votes {
		q.Slots = append(q.Slots, SlotDigest{v.Slot, v.Digest})
	}
	return q
}

// Testimony answers a Question. It describes one moment, and all of it except Reserved is durable.
type Testimony struct {
	// Disk is zero if the acceptor may not vote.
	Disk    paxos.StoreOf `json:"disk"`
	Promise paxos.Ballot  `json:"promise"`
	Floor   paxos.Slot    `json:"floor"`
	Highest paxos.Slot    `json:"highest"`
	Time    paxos.LogTime `json:"time"`
	// Free is the first slot above all that nodes have proposed here. Votes by hand do not move it.
	Free paxos.Slot `json:"free"`
	// Votes has the last vote in each slot of the question, in order. It is zero for a slot without a vote.
	Votes []Cast `json:"votes"`
	// Reserved is set if all slots of the question are now reserved for its values.
	Reserved bool `json:"reserved"`
}

// Cast is an acceptor's vote in a slot.
type Cast struct {
	Ballot paxos.Ballot `json:"ballot"`
	Digest paxos.Digest `json:"digest"`
}

// Witness answers questions about an acceptor. It also remembers for a person what a proposer remembers for itself:
// which value each ballot has proposed for each slot. It never reserves a slot for two values under one ballot.
//
// Reservations are not on disk. That is safe because a witness reserves only under ballots up to the acceptor's
// promise, which is on disk, and after a restart only under ballots above the promise that it found there.
type Witness struct {
	acceptor  *Acceptor
	forgotten paxos.Ballot // reservations up to this ballot may be lost
	reserved  map[reservation]paxos.Digest
}

type reservation struct {
	ballot paxos.Ballot
	slot   paxos.Slot
}

// NewWitness returns the witness of an acceptor that has restored its records. An acceptor must have only one.
func NewWitness(a *Acceptor) *Witness {
	return &Witness{acceptor: a, forgotten: a.promise, reserved: map[reservation]paxos.Digest{}}
}

// Testify answers q. Call it between turns, when the acceptor's state is durable.
func (w *Witness) Testify(q Question) Testimony {
	a := w.acceptor
	if !a.canVote() {
		return Testimony{}
	}
	t := Testimony{Disk: a.identity.Disk(), Promise: a.promise, Floor: a.floor, Highest: a.highest, Time: a.time,
		Free: a.freeSlot()}
	for _, s := range q.Slots {
		v := a.accepted[s.Slot]
		t.Votes = append(t.Votes, Cast{v.ballot, v.digest})
	}
	t.Reserved = q.Reserve && w.reserve(q)
	return t
}

// reserve reserves all slots of q or none, and reports which.
func (w *Witness) reserve(q Question) bool {
	if len(w.reserved) >= maxReservations {
		*w = *NewWitness(w.acceptor)
	}
	if !w.forgotten.Less(q.Ballot) || w.acceptor.promise.Less(q.Ballot) {
		return false
	}
	for _, s := range q.Slots {
		if digest, taken := w.reserved[reservation{q.Ballot, s.Slot}]; taken && digest != s.Digest {
			return false
		}
	}
	for _, s := range q.Slots {
		w.reserved[reservation{q.Ballot, s.Slot}] = s.Digest
	}
	return true
}

// freeSlot returns Testimony.Free.
func (a *Acceptor) freeSlot() paxos.Slot {
	free := max(a.chosen, a.floor, 1)
	for _, slot := range slices.Backward(a.slots) {
		if slot < free || a.accepted[slot].ballot.Start >= handIDs {
			return max(free, slot+1)
		}
	}
	return free
}
