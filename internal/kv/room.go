package kv

import (
	"cmp"
	"math"
	"slices"

	"paxos/internal/base/trees"
	"paxos/paxos"
)

// Room compares the bytes that a state uses with the limit, either of the learners' memory or of their disks.
type Room struct {
	Used    int
	History int          // the part of Used that compaction can free
	Limit   int          // the limit; 0 if there is none
	Learner paxos.NodeID // the learner whose limit this is
	Flag    string       // the flag that sets the limit
}

// Exceeded reports whether the state is full, given whether it was full before. A full state must fall a little below
// the limit (see Limit.Exceeded).
func (r Room) Exceeded(wasFull bool) bool { return Limit{Bytes: r.Limit}.Exceeded(r.Used, wasFull) }

// MemoryRoom compares the state with Limit.Bytes.
func (v *View) MemoryRoom() Room {
	l := v.Limit()
	return Room{v.chargedBytes(), v.historyHeap(), l.Bytes, l.Learner, "--state-limit-bytes"}
}

// DiskRoom compares the state with Limit.DiskBytes. It counts one copy of each kept change, so all learners agree.
func (v *View) DiskRoom() Room { return v.DiskRoomAt(nil) }

// DiskRoomAt is like DiskRoom, but counts only the limits of these learners, or of all if there are none.
func (v *View) DiskRoomAt(learners []paxos.NodeID) Room {
	r := Room{Used: v.storedBytes(), History: v.oldUsage.stored, Flag: "--stored-limit-bytes"}
	for _, l := range v.limits {
		counts := len(learners) == 0 || slices.Contains(learners, l.Learner)
		if counts && l.DiskBytes > 0 && (r.Limit == 0 || l.DiskBytes < r.Limit) {
			r.Limit, r.Learner = l.DiskBytes, l.Learner
		}
	}
	return r
}

// TightestRoom returns MemoryRoom or DiskRoom, whichever is fuller.
func (v *View) TightestRoom() Room {
	memory, disk := v.MemoryRoom(), v.DiskRoom()
	if disk.Limit > 0 && float64(disk.Used)/float64(disk.Limit) > float64(memory.Used)/float64(memory.Limit) {
		return disk
	}
	return memory
}

// FreeRoom returns how many more bytes fit into the learners' memory and onto their disks, or 0 and 0 if the state is
// full. own is the caller's limit, which applies until the log has one.
func (u UserView) FreeRoom(own Limit) (memory, disk int) {
	free := func(r Room, ownBytes int) int {
		if u.view.compacts() {
			r.Used -= r.History
		}
		return max(cmp.Or(r.Limit, ownBytes, math.MaxInt)-r.Used, 0)
	}
	if u.view.full {
		return 0, 0
	}
	return free(u.view.MemoryRoom(), own.Bytes), free(u.view.DiskRoom(), own.DiskBytes)
}

// Footprint is the room that keys take, in bytes.
type Footprint struct {
	InMemory int // of memory, while the values are in memory
	Names    int // of memory, once the values are on disk
	OnDisk   int // of the disk, once the values are there
}

// Add adds the room that a key takes, or subtracts it if sign is -1.
func (f *Footprint) Add(sign, keyBytes, valueBytes int) {
	const fixed = changeHeap + keyEntryHeap + deletionHeap
	f.InMemory += sign * (fixed + allocationSize(keyBytes+valueBytes))
	f.Names += sign * (fixed + 2*locationHeap + allocationSize(keyBytes))
	f.OnDisk += sign * (changeOverhead + keyBytes + valueBytes)
}

// Values are worth moving to disk once they take moveBytes, or half of the state's limit. If their mean size is below
// minMeanValue, the move would free little more memory than the pointers to the disk take.
const (
	moveBytes    = 256 << 20
	minMeanValue = 128
)

// ShouldMoveValues reports whether MoveValues would take effect, and free much memory.
func (v *View) ShouldMoveValues() bool {
	values, limit := v.keyUsage.values+v.oldUsage.values, v.Limit().Bytes
	if v.onDisk || v.Version() < paxos.PacksVersion || values < minMeanValue*(trees.Of(v.keys).Len()+v.oldChanges) {
		return false
	}
	if v.compacts() {
		values = v.keyUsage.values // history can be compacted, so a small, often overwritten store stays in memory
	}
	return values >= moveBytes || limit > 0 && values >= limit/2
}

// updateFull decides whether the state is full. It must be called between commands.
func (m *Machine) updateFull() {
	diskIsFull := m.onDisk && m.staysFull(m.DiskRoom)
	m.full = m.staysFull(m.MemoryRoom) || diskIsFull
}

// staysFull frees history while the usage is over its limit, and reports whether the state is still full. It first
// sweeps (frees) the history that is already compacted, so that such history never causes a refusal. It then compacts
// more history, one revision at a time, if the learners allow that (Limit.Compacts) and if the state would fit without
// its history. It spares the last recentHistory bytes.
func (m *Machine) staysFull(room func() Room) bool {
	r := room()
	for ; r.Exceeded(m.full) && m.needsSweep(); r = room() {
		m.sweep(sweepBatch)
	}
	if !r.Exceeded(m.full) {
		return false
	}
	if r.Used -= r.History; r.Exceeded(m.full) || !m.compacts() {
		return true
	}
	// The learners' maintenance commands (chores.go) compact earlier, but a burst of writes can outrun them.
	for r = room(); r.Used > r.Limit && r.History > recentHistory && m.compacted < m.revision; r = room() {
		for m.compacted = m.gaps.next(m.compacted); m.needsSweep(); {
			m.sweep(sweepBatch)
		}
	}
	// The last revision's history stays until the next write, which may exceed the limit by the constant overshoot.
	return m.overshoots(r)
}

// overshoots reports whether the state is further beyond a limit than a transaction may take it, which is overshoot
// bytes. If history is compacted to make room, up to recentHistory bytes of history may come on top.
func (v *View) overshoots(r Room) bool {
	excess := r.Used - overshoot - r.Limit
	return r.Limit > 0 && excess > 0 && (!v.compacts() || excess > min(r.History, recentHistory))
}

// refuseGrowth returns the failure of a command that stores something while the state is full or overshoots a limit,
// and otherwise nil. A transaction calls it before each write, because each may copy a large value.
func (v *View) refuseGrowth() *Failure {
	if v.full {
		r := v.TightestRoom()
		fail := failure(FailFull, "the state is full: it has %d bytes, and %s allows %d at %s",
			r.Used, r.Flag, r.Limit, r.Learner)
		if v.ShouldMoveValues() {
			fail.Detail += "; with --values disk, values would not count"
		}
		return fail
	}
	r := v.MemoryRoom()
	if v.onDisk && !v.overshoots(r) {
		r = v.DiskRoom()
	}
	if !v.overshoots(r) {
		return nil
	}
	return failure(FailFull, "the state has no room for this transaction: %s allows %d at %s",
		r.Flag, r.Limit, r.Learner)
}
