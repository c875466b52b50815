package snapshot

import (
	"fmt"
	"math"
	"syscall"
)

// A large snapshot must leave maxRoomToLeave bytes of Options.Room free, which is more than a default journal segment,
// so that acceptors on the same disk can keep working. A snapshot of up to smallBytes may use all of the room, because
// on a full disk the acceptors cannot truncate until a snapshot is written.
const (
	maxRoomToLeave = 24 << 20
	smallBytes     = 4 << 20
)

// roomToLeave returns the room that a snapshot of this size must leave free.
func roomToLeave(size int64) int64 { return min(2*max(0, size-smallBytes), maxRoomToLeave) }

// checkRoomLeft returns ENOSPC if the snapshot being saved leaves too little room. written is its size so far, in
// bytes.
func (k *Keeper) checkRoomLeft(written int64) error {
	room, err := k.room()
	if err == nil && room < roomToLeave(written) {
		err = fmt.Errorf("%s has no room for a snapshot of more than %d bytes: %w", k.opts.Dir, written, syscall.ENOSPC)
	}
	return err
}

func (k *Keeper) room() (int64, error) {
	if k.opts.Room == nil {
		return math.MaxInt64, nil
	}
	return k.opts.Room()
}
