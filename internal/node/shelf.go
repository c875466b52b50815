package node

import (
	"fmt"
	"slices"

	"paxos/internal/disk/wal"
	"paxos/paxos"
)

// cachedBatch caches one batch of the journal, the records of one sync. Callers read neighbouring slots, and a batch
// may hold thousands.
type cachedBatch struct {
	at wal.Position
	// last is the highest slot in values.
	last   paxos.Slot
	values map[paxos.Slot]paxos.Entry
}

// Value reads an accepted value back from the journal, so that the acceptor need not keep it in memory. It implements
// acceptor.Shelf.
func (d *Disk) Value(slot paxos.Slot, ballot paxos.Ballot) (paxos.Value, error) {
	at, has := d.positions.Get(slot)
	if !has {
		return paxos.Value{}, fmt.Errorf("%s has no value for the slot", d.dir)
	}
	if d.cache.at != at {
		if err := d.openBatch(at); err != nil {
			return paxos.Value{}, err
		}
	}
	e, has := d.cache.values[slot]
	if slot == d.cache.last {
		d.cache = cachedBatch{} // a scan is done with this batch
	}
	switch {
	case !has:
		return paxos.Value{}, fmt.Errorf("%s lacks the value in the batch it was written to", d.dir)
	case e.Ballot != ballot:
		return paxos.Value{}, fmt.Errorf("%s has the value under ballot %v, not %v", d.dir, e.Ballot, ballot)
	}
	return e.Value, nil
}

// openBatch reads the journal's batch at the given position into d.cache.
func (d *Disk) openBatch(at wal.Position) error {
	batch := cachedBatch{at: at, values: map[paxos.Slot]paxos.Entry{}}
	var decodeErr error
	err := d.journal.Read(at, func(kind byte, payload []byte) {
		if paxos.RecordKind(kind) != paxos.AcceptedKind || decodeErr != nil {
			return
		}
		rec, err := paxos.DecodeRecord(paxos.AcceptedKind, slices.Clone(payload))
		if err != nil {
			decodeErr = fmt.Errorf("%s, batch %d in segment %d: %w", d.dir, at.Batch, at.Segment, err)
			return
		}
		accepted := rec.(paxos.AcceptedRecord)
		for _, p := range accepted.Proposals {
			batch.values[p.Slot] = paxos.Entry{Slot: p.Slot, Ballot: accepted.Ballot, Value: p.Value}
			batch.last = max(batch.last, p.Slot)
		}
	})
	if err == nil {
		err = decodeErr
	}
	if err == nil {
		d.cache = batch
	}
	return err
}
