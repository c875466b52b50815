package run

import (
	"context"
	"errors"
	"os"
	"time"

	"paxos/test/bench/load"
)

// The disk counts as idle once no sync has taken slowSync or longer for idleDiskDuration. The wait ends after
// idleDiskTimeout, because some disks are always slower.
const (
	slowSync         = 15 * time.Millisecond
	idleDiskDuration = 3 * time.Second
	idleDiskTimeout  = time.Minute
)

// awaitIdleDisk waits until the host has freed the memory and disk blocks of the previous system. On a virtual host,
// freeing them stalls the disk for several seconds, which would distort the next system's tail latencies.
func (b *bench) awaitIdleDisk(ctx context.Context) (err error) {
	probe, err := os.CreateTemp(b.dir, "probe-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, probe.Close(), os.Remove(probe.Name())) }()
	begun := time.Now()
	for lastSlow := begun; err == nil && time.Since(lastSlow) < idleDiskDuration &&
		time.Since(begun) < idleDiskTimeout; {
		before := time.Now()
		_, err = probe.WriteAt([]byte{1}, 0)
		if err = errors.Join(err, probe.Sync()); time.Since(before) >= slowSync {
			lastSlow = time.Now()
		}
		err = errors.Join(err, load.Wait(ctx, slowSync/3))
	}
	return err
}
