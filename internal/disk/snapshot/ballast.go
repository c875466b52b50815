package snapshot

import (
	"paxos/internal/disk/wal"
	"paxos/paxos"
)

// Deleting keys frees disk space only through a save, and a save itself needs space. So a learner reserves some space
// in a ballast file, as CockroachDB does. The file is removed before a save on a nearly full disk, unless the state has
// grown.
const (
	// ballastName has the suffix of unfinished files, so that a start on a full disk may remove it.
	ballastName = "ballast.tmp"
	// The ballast has minBallast bytes, which is more than Options.Room leaves to other files. It adds 1/ballastDivisor
	// of the size of the learner's snapshots and packs, for the values that a save copies out of mostly empty packs. A
	// learner with less than minBallast bytes of such files needs no ballast.
	minBallast     = 4 << 20
	ballastDivisor = 8
	maxBallast     = 36 << 20
	// The ballast grows only while the free room is at least ballastMargin times its new size.
	ballastMargin = 4
)

// ballast is the state of the file ballastName.
type ballast struct {
	bytes      int64 // 0 if there is no file
	wanted     int64 // the size to restore after a save on a nearly full disk
	stateBytes int   // storedBytes of the last state that was saved or loaded
}

// storedBytes estimates the size of a state. It returns 0 if the state has no method StoredBytes.
func storedBytes(state paxos.State) int {
	if s, ok := state.(interface{ StoredBytes() int }); ok {
		return s.StoredBytes()
	}
	return 0
}

// findBallast records the ballast that an earlier process has left. state may be nil.
func (k *Keeper) findBallast(state paxos.State) {
	if k.ballast.stateBytes = storedBytes(state); k.opts.Room == nil {
		return
	}
	if file, err := k.opts.FS.Open(k.path(ballastName)); err == nil {
		size, _ := file.Size()
		_ = file.Close() // it was only read
		k.ballast.bytes, k.ballast.wanted = max(size, 1), size
	}
}

// freeBallastIfNeeded removes the ballast before a state is saved, if space is short and the state has not grown.
func (k *Keeper) freeBallastIfNeeded(state paxos.State) error {
	room, err := k.room()
	b := &k.ballast
	if isShort := room < b.bytes || k.stats.noRoom.Load(); err == nil && isShort && storedBytes(state) <= b.stateBytes {
		return k.dropBallast()
	}
	return err
}

func (k *Keeper) dropBallast() error {
	if k.ballast.bytes == 0 {
		return nil
	}
	k.ballast.bytes = 0
	return k.remove([]string{ballastName})
}

// resizeBallast resizes the ballast in proportion to the snapshots and packs. The wanted size may always fall, but
// rises only while the disk has ample room (ballastMargin). The file then gets the wanted size, as far as that fits.
func (k *Keeper) resizeBallast() error {
	b, files := &k.ballast, k.stats.diskBytes.Load()
	room, err := k.room()
	if err != nil || k.opts.Room == nil {
		return err
	}
	size := min(minBallast+files/ballastDivisor, maxBallast)
	if files < minBallast {
		size = 0
	}
	if size < b.wanted || room >= ballastMargin*size {
		b.wanted = size
	}
	size = max(min(b.wanted, min(room, maxBallast)+b.bytes), 0)
	// Keep a ballast that is within a quarter of the new size. Never shrink it just because other files have grown.
	if max(size-b.bytes, b.bytes-size) <= size/4 || size < b.bytes && size < b.wanted {
		return nil
	}
	if err := k.dropBallast(); err != nil || size == 0 {
		return err
	}
	b.bytes = size
	if err := wal.Occupy(k.opts.FS, k.path(ballastName), size); !wal.NoSpace(err) {
		return err
	}
	return k.dropBallast() // the next save tries again
}
