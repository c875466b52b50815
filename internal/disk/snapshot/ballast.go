package snapshot

import (
	"paxos/internal/disk/wal"
	"paxos/paxos"
)

// Deleted data leaves the disk only by a save, and a save needs room. So a learner keeps some room in a file, as
// CockroachDB does with its ballast. The file is removed for each save that does not make the state larger.
const (
	// ballastName has the suffix of unfinished files, so that a start on a full disk may remove it.
	ballastName = "ballast.tmp"
	// The ballast has leastBallast bytes, which is more than Options.Room leaves to other files. It adds 1/ballastPart
	// of the keeper's files, for the values that a save copies out of sparse packs. A keeper with less than
	// leastBallast bytes of files needs no ballast.
	leastBallast = 4 << 20
	ballastPart  = 8
	mostBallast  = 36 << 20
	// The ballast grows only while the free room is at least ballastMargin times its new size.
	ballastMargin = 4
)

// ballast is the state of the file ballastName.
type ballast struct {
	bytes  int64 // 0 if there is no file
	wanted int64 // the size to restore after a save on a nearly full disk
	stored int   // storedBytes of the last state that was saved or loaded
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
	if k.ballast.stored = storedBytes(state); k.opts.Room == nil {
		return
	}
	if file, err := k.opts.FS.Open(k.path(ballastName)); err == nil {
		size, _ := file.Size()
		_ = file.Close() // it was only read
		k.ballast.bytes, k.ballast.wanted = max(size, 1), size
	}
}

// lendBallast frees the ballast's room for the save of a state, if room is short and the state has not grown.
func (k *Keeper) lendBallast(state paxos.State) error {
	room, err := k.room()
	b := &k.ballast
	if isShort := room < b.bytes || k.stats.noRoom.Load(); err == nil && isShort && storedBytes(state) <= b.stored {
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

// fitBallast resizes the ballast in proportion to the keeper's files. It grows only as far as the disk has room.
func (k *Keeper) fitBallast() error {
	b, files := &k.ballast, k.stats.diskBytes.Load()
	room, err := k.room()
	if err != nil || k.opts.Room == nil {
		return err
	}
	size := min(leastBallast+files/ballastPart, mostBallast)
	if files < leastBallast {
		size = 0
	}
	if size < b.wanted || room >= ballastMargin*size {
		b.wanted = size
	}
	size = max(min(b.wanted, min(room, mostBallast)+b.bytes), 0)
	if max(size-b.bytes, b.bytes-size) <= size/4 || size < b.bytes && size < b.wanted { // other files never shrink it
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
