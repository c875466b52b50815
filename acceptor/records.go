package acceptor

import (
	"fmt"

	"paxos/paxos"
)

// Restore replays one journal record. Call it in the order in which the records were written. It returns an error if no
// acceptor could have written that sequence.
//
// Restore also counts the records ever written, in a.position. Truncation deletes records, so a FloorRecord restates
// that count, except in the old format, where its Position is 0.
func (a *Acceptor) Restore(rec paxos.Record) error {
	v := &a.voter
	switch rec := rec.(type) {
	case paxos.PromisedRecord:
		if !v.Promise.Less(rec.Ballot) {
			return fmt.Errorf("promise %v follows promise %v", rec.Ballot, v.Promise)
		}
		v.Promise = rec.Ballot
	case paxos.AcceptedRecord:
		if rec.Ballot.Less(v.Promise) {
			return fmt.Errorf("accepted under %v after promise %v", rec.Ballot, v.Promise)
		}
		v.Promise = rec.Ballot
		for _, p := range rec.Proposals {
			a.log.Put(paxos.Vote{Slot: p.Slot, Ballot: rec.Ballot, Digest: p.Value.Digest(), Value: &p.Value})
		}
		a.log.raiseChosen(rec.Chosen)
		a.history.noteProgress(rec.Ballot, rec.Chosen)
	case paxos.HistoryRecord:
		a.history.stored = rec.History
	case paxos.FloorRecord:
		if rec.Position == 0 {
			rec.Position = a.position + 1
		}
		if rec.Position <= a.position {
			return fmt.Errorf("floor %d has position %d but follows record %d", rec.Floor, rec.Position, a.position)
		}
		if rec.Promise.Less(v.Promise) || rec.Floor <= a.log.floor {
			return fmt.Errorf("floor %d with promise %v follows floor %d with promise %v",
				rec.Floor, rec.Promise, a.log.floor, v.Promise)
		}
		v.Promise = rec.Promise
		a.log.truncate(rec.Floor, rec.Time)
		a.position = rec.Position - 1
		if rec.History != nil {
			a.history.stored = *rec.History
		}
	default:
		return fmt.Errorf("a record of kind %d does not belong in an acceptor's journal", rec.RecordKind())
	}
	a.position++
	a.startPosition = a.position
	a.log.evict()
	return nil
}

// persist adds a record to the turn, unless it is nil. The node syncs it before it sends the turn's messages.
func (a *Acceptor) persist(r paxos.Record) {
	if r == nil {
		return
	}
	if r.RecordKind() != paxos.IdentityKind {
		a.position++
	}
	a.out.Persist = append(a.out.Persist, r)
}

// life returns the start count and journal position that every message from a voting acceptor carries.
// Messages are sent only after the sync, so the position survives any crash.
func (a *Acceptor) life() paxos.Life {
	return paxos.Life{Starts: a.cfg.Starts, Run: a.cfg.Run, Began: a.startPosition, Position: a.position}
}
