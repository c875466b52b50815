package node

import (
	"cmp"
	"fmt"

	"paxos/internal/disk/wal"
	"paxos/paxos"
)

// An acceptor may leave an Accept unanswered, as if the message had been lost. It does so when the journal has no room
// for the proposals and the disk has no room for another segment, because a failed write would end the process. The
// rest of the last segment is reserved for promises, and for the FloorRecord that truncates the log and frees space.

// 1/reserveDivisor of the last segment is reserved for the records that free space.
const reserveDivisor = 8

// Admit refuses an Accept whose proposals do not fit in the journal. It runs in the loop's goroutine before the role
// sees the message. turn is the number of the loop's current turn. Records are written only when a turn ends, so Admit
// adds up the proposals of each turn.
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
		d.turn, d.admittedBytes = turn, 0
	}
	var size int64
	for i := range m.Proposals {
		size += int64(m.Proposals[i].Value.Size())
	}
	// Small proposals may use half of the reserve, because deletes are small.
	reserve := cmp.Or(d.opts.SegmentBytes, wal.DefaultSegmentBytes) / reserveDivisor
	if size < reserve/64 {
		reserve /= 2
	}
	// Add the journal's overhead: a tag takes 1/64 of each sector.
	size += size/64 + proposalBytes*int64(len(m.Proposals))
	if d.admittedBytes+size > left-reserve {
		return fmt.Errorf("%s has no room for %d bytes: %d are left, and %d of them are reserved", d.dir, size,
			left-d.admittedBytes, reserve)
	}
	d.admittedBytes += size
	return nil
}

// proposalBytes is an upper bound on a proposal's overhead in the journal. A proposal that is synced alone also uses up
// the rest of its sector.
const proposalBytes = 2 * wal.SectorBytes
