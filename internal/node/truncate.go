package node

import (
	"paxos/internal/base/dense"
	"paxos/internal/base/failpoint"
	"paxos/internal/disk/wal"
	"paxos/paxos"
)

// slotPositions maps each slot to the journal position of its last accepted value. A segment without such a value holds
// only promises, floors and superseded values. Dropping it loses no promise, because the latest FloorRecord repeats the
// promise, and a truncation never drops the segment that holds its own FloorRecord.
type slotPositions struct {
	dense.Map[paxos.Slot, wal.Position]
}

// update records the position of the slots in rec, if rec holds votes.
func (p *slotPositions) update(rec paxos.Record, at wal.Position) {
	accepted, ok := rec.(paxos.AcceptedRecord)
	if !ok {
		return
	}
	for _, proposal := range accepted.Proposals {
		p.Set(proposal.Slot, at)
	}
}

// drop forgets the slots below floor, and removes the oldest segments up to the first that holds a remaining slot. The
// caller has just synced the FloorRecord to the last segment, which always stays.
func (d *Disk) drop(floor paxos.Slot) error {
	failpoint.Hit("truncate-after-sync")
	first := d.journal.Position().Segment
	d.positions.DeleteBelow(floor)
	for at := range d.positions.Values() {
		first = min(first, at.Segment)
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
