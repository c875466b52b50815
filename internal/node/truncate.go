package node

import (
	"paxos/internal/base/failpoint"
	"paxos/internal/disk/wal"
	"paxos/paxos"
)

// places are where in the journal the value stands that was accepted last in each
// slot. A segment without one holds promises, floors, and what was superseded; the
// last floor, which is never in a segment that is dropped for it, repeats the
// promise.
type places map[paxos.Slot]wal.Position

func (p *places) note(rec paxos.Record, at wal.Position) {
	accepted, ok := rec.(paxos.AcceptedRecord)
	if !ok {
		return
	}
	if *p == nil {
		*p = places{}
	}
	for _, proposal := range accepted.Proposals {
		(*p)[proposal.Slot] = at
	}
}

// drop forgets what is below floor, and removes the segments from the oldest on in
// which nothing else stands. The record of the floor is synced; so the segment it
// stands in, the last one, stays.
func (d *Disk) drop(floor paxos.Slot) error {
	failpoint.Hit("truncate-after-sync")
	first := d.journal.Position().Segment
	for slot, at := range d.places {
		if slot < floor {
			delete(d.places, slot)
		} else {
			first = min(first, at.Segment)
		}
	}
	if first <= d.oldest {
		return nil
	}
	failpoint.Hit("truncate-before-drop")
	if err := d.journal.DropBefore(first); err != nil {
		return err
	}
	failpoint.Hit("truncate-after-drop")
	d.oldest = first
	return nil
}
