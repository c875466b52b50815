package run

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime/pprof"
	"strings"
	"time"

	"paxos/test/bench/report"
	"paxos/test/bench/system"
)

// startProfiles takes CPU profiles of the servers and of the benchmark itself, if -profile is set and the system
// supports them. They begin after the given delay, and last as long as the measured intervals.
func (b *bench) startProfiles(ctx context.Context, sys system.System, c report.Cell,
	after time.Duration) (wait func() error) {
	p, ok := sys.(system.Profiler)
	if b.profile == "" || !ok {
		return func() error { return nil }
	}
	dir := filepath.Join(b.profile,
		strings.ReplaceAll(fmt.Sprintf("%s-%s-%s-%d-%d", c.System, c.Protocol, c.Op, c.Users, c.Size), "/", "-"))
	seconds := max(int((b.interval * time.Duration(b.intervals)).Seconds()), 1)
	done := make(chan error, 1)
	timer := time.AfterFunc(after, func() {
		err := os.RemoveAll(dir) // remove the profiles of an earlier run
		if err == nil {
			var stop func() error
			if stop, err = profileSelf(dir); err == nil {
				err = errors.Join(p.Profile(ctx, dir, seconds), stop())
			}
		}
		if done <- err; err == nil {
			b.logf("profiles are in %s; go tool pprof -top %s %s sums them up", dir,
				filepath.Join(b.factory.bin, "node"), filepath.Join(dir, "*[0-9].pprof"))
		}
	})
	return func() error {
		if timer.Stop() {
			return errors.New("the load ended before its profiles began")
		}
		if err := <-done; err != nil {
			return fmt.Errorf("profiles: %w", err)
		}
		return nil
	}
}

// profileSelf starts a CPU profile of the bench.
func profileSelf(dir string) (stop func() error, err error) {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	f, err := os.Create(filepath.Join(dir, "bench.pprof"))
	if err != nil {
		return nil, err
	}
	if err := pprof.StartCPUProfile(f); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return func() error {
		pprof.StopCPUProfile()
		return f.Close()
	}, nil
}
