package snapshot

import (
	"fmt"
	"syscall"
)

// A large snapshot leaves mostSpared of the room (Options.Room), so that acceptors
// on the same disk can go on meanwhile: more than a segment. One of smallBytes may
// take all of it: on a full disk acceptors cannot truncate before it is written.
const (
	mostSpared = 24 << 20
	smallBytes = 4 << 20
)

// spare ends the writing of a snapshot, of which so much is written, that takes too
// much of the disk.
func (k *Keeper) spare(written int64) error {
	if k.opts.Room == nil {
		return nil
	}
	room, err := k.opts.Room()
	if err == nil && room < min(2*max(0, written-smallBytes), mostSpared) {
		err = fmt.Errorf("%s has no room for a snapshot of more than %d bytes: %w", k.opts.Dir, written, syscall.ENOSPC)
	}
	return err
}
