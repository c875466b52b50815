package run

import (
	"context"
	"errors"
	"os"
	"time"

	"paxos/test/bench/load"
)

// A host is calm when no sync has taken calmSync for calmFor. A disk that is always slower gets calmWithin.
const (
	calmSync   = 15 * time.Millisecond
	calmFor    = 3 * time.Second
	calmWithin = time.Minute
)

// awaitCalm waits until the host has freed the memory and the blocks of the last system. On a virtual host that stalls
// the disk for several seconds, which would count among the slowest requests of the next system.
func (b *bench) awaitCalm(ctx context.Context) (err error) {
	probe, err := os.CreateTemp(b.dir, "probe-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, probe.Close(), os.Remove(probe.Name())) }()
	begun := time.Now()
	for slow := begun; err == nil && time.Since(slow) < calmFor && time.Since(begun) < calmWithin; {
		before := time.Now()
		_, err = probe.WriteAt([]byte{1}, 0)
		if err = errors.Join(err, probe.Sync()); time.Since(before) >= calmSync {
			slow = time.Now()
		}
		err = errors.Join(err, load.Wait(ctx, calmSync/3))
	}
	return err
}
