package acceptor

import (
	"slices"

	"paxos/acceptor/internal/trial"
	"paxos/paxos"
)

// maxReservations bounds the memory of a Witness.
const maxReservations = 1 << 16

// Witness helps to check an Accept that a person sends by hand (see hand.go). It reports one acceptor's promise and
// votes. It also remembers what a real proposer would remember for itself: which value each ballot has proposed for
// each slot. Such an entry is a reservation. A Witness never reserves a slot for two values under one ballot.
//
// Reservations are not on disk. That is safe because a witness reserves only under ballots up to the acceptor's
// promise, which is on disk, and after a restart only under ballots above the promise that it found there.
type Witness struct {
	acceptor      *Acceptor
	forgottenUpTo paxos.Ballot // reservations up to this ballot may be lost
	reserved      map[reservation]paxos.Digest
}

type reservation struct {
	ballot paxos.Ballot
	slot   paxos.Slot
}

// NewWitness returns the witness of an acceptor that has restored its records. An acceptor must have only one.
func NewWitness(a *Acceptor) *Witness {
	return &Witness{acceptor: a, forgottenUpTo: a.voter.Promise, reserved: map[reservation]paxos.Digest{}}
}

// Testify answers q. Call it between turns, when the acceptor's state is durable.
func (w *Witness) Testify(q Question) Testimony {
	a := w.acceptor
	if !a.canVote() {
		return Testimony{}
	}
	t := Testimony{Disk: a.identity.Disk(), Promise: a.voter.Promise, Floor: a.log.floor, Highest: a.log.highest,
		Time: a.log.time, Free: freeSlot(&a.log)}
	for _, s := range q.Slots {
		v := a.log.Last(s.Slot)
		t.Votes = append(t.Votes, Cast{Ballot: v.Ballot, Digest: v.Digest})
	}
	t.Reserved = q.Reserve && w.reserve(q)
	return t
}

// reserve reserves all slots of q or none, and reports whether it reserved them.
func (w *Witness) reserve(q Question) bool {
	if len(w.reserved) >= maxReservations {
		*w = *NewWitness(w.acceptor)
	}
	if !w.forgottenUpTo.Less(q.Ballot) || w.acceptor.voter.Promise.Less(q.Ballot) {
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

// freeSlot returns Testimony.Free: the first slot above all slots that real proposers have used. A ballot whose start
// id is below trial.HandIDs was sent by hand, and does not count.
func freeSlot(log *voteLog) paxos.Slot {
	free := max(log.chosen, log.floor, 1)
	for _, slot := range slices.Backward(log.slots) {
		if slot < free || log.Last(slot).Ballot.Start >= trial.HandIDs {
			return max(free, slot+1)
		}
	}
	return free
}
