package node

import (
	"cmp"
	"fmt"

	"paxos/internal/disk/wal"
	"paxos/paxos"
)

// An acceptor may leave an Accept unanswered, as if it had been lost. It does so
// where its journal has no room for the proposals, and its disk none for another
// segment: a write that fails would end the process. What is left of the last
// segment is for promises, and for the word that the log is truncated, which is
// what makes room again.

// reservedPart of the last segment is for what frees room: one in so many bytes.
const reservedPart = 8

// Admit refuses proposals that the journal has no room for. It is called in the
// loop, before the role sees the message; turn is the number of the loop's turn,
// all of whose records are written at its end.
func (d *Disk) Admit(turn uint64, e paxos.Envelope) error {
	m, ok := e.Message.(paxos.Accept)
	if !ok || d.journal == nil {
		return nil
	}
	left, last := d.journal.Room()
	if !last {
		return nil
	}
	if d.turn != turn {
		d.turn, d.let = turn, 0
	}
	var size int64
	for i := range m.Proposals {
		size += int64(m.Proposals[i].Value.Size())
	}
	size += size/64 + proposalBytes*int64(len(m.Proposals))
	// Little ones may take half of the reserve: deletes are among them.
	reserve := cmp.Or(d.opts.SegmentBytes, wal.DefaultSegmentBytes) / reservedPart
	if size < reserve/64 {
		reserve /= 2
	}
	if d.let+size > left-reserve {
		return fmt.Errorf("%s has no room for %d bytes: %d are left, and %d of them are reserved", d.dir, size, left-d.let, reserve)
	}
	d.let += size
	return nil
}

// proposalBytes is more than a proposal takes in the journal besides its value:
// the rest of a sector, if it is synced alone.
const proposalBytes = 2 * wal.SectorBytes
