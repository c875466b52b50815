package run

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http/httptest"
	"time"

	"golang.org/x/sync/errgroup"

	"paxos/internal/base/sleep"
	"paxos/test/bench/load"
	"paxos/test/bench/report"
	"paxos/test/bench/system"
	"paxos/test/support/mockbucket"
)

const (
	// archivedPut is load.Put while a follower (paxosctl backup --follow) writes an archive. The benchmark then replays
	// the archive.
	archivedPut load.Op = "archived-put"
	// archivedBase fills a store, and measures the memory of a follower that writes the archive's base, its first full
	// snapshot.
	archivedBase load.Op = "archived-base"

	archiveURL = "s3://bucket/bench"
	// fillTries bounds the attempts of each put that fills the store. The fill is not measured, and may stall during a
	// snapshot.
	fillTries = 60
)

// withFollower starts a follower that writes to a mock S3 bucket, calls during, and stops the follower. It then calls
// after with the path of paxosctl and the flag that names the bucket.
func (b *bench) withFollower(ctx context.Context, sys system.System, during func(*system.Follower) error,
	after func(program, endpoint string) error) error {
	program, err := b.factory.build(ctx, "paxosctl")
	if err != nil {
		return err
	}
	bucket := httptest.NewServer(&mockbucket.Store{})
	defer bucket.Close()
	endpoint := "--s3-endpoint=" + bucket.URL
	follower, err := sys.(*system.Ours).Follow(ctx, program, "--to", archiveURL, "--rate=0", endpoint)
	if err != nil {
		return err
	}
	if err := errors.Join(during(follower), follower.Stop()); err != nil {
		return err
	}
	return after(program, endpoint)
}

func (b *bench) measureArchivedPut(ctx context.Context, sys system.System, r *report.Result) error {
	writeTime := b.warmup + b.interval*time.Duration(b.intervals)
	return b.withFollower(ctx, sys, func(*system.Follower) error { return b.runLoad(ctx, sys, r) },
		func(program, endpoint string) error {
			begun := time.Now()
			// This replays the whole log from the first base. The command would print any gap in the log, which would
			// shorten the replay.
			replay := system.Paxosctl(ctx, program, "backup", "changes", archiveURL, "bench/none", endpoint)
			err := replay.Run()
			r.Extra = map[report.Figure]float64{report.Replay: 100 * time.Since(begun).Seconds() / writeTime.Seconds()}
			return err
		})
}

func (b *bench) measureArchivedBase(ctx context.Context, sys system.System, r *report.Result) error {
	if err := fillWithRandomValues(ctx, sys, r); err != nil {
		return err
	}
	return b.withFollower(ctx, sys, func(f *system.Follower) error {
		usage, err := f.MeasureUsage()
		r.Extra = map[report.Figure]float64{report.FollowerPeak: float64(usage.Peak) / mebibyte}
		if usage.Written > 0 {
			return fmt.Errorf("the follower has written %d bytes to a disk", usage.Written)
		}
		return err
	}, func(program, endpoint string) error {
		return system.Paxosctl(ctx, program, "backup", "show", archiveURL, endpoint).Run()
	})
}

func fillWithRandomValues(ctx context.Context, sys system.System, r *report.Result) error {
	connector, err := sys.Connect(r.Protocol)
	if err != nil {
		return err
	}
	defer func() { _ = connector.Close() }()
	group, ctx := errgroup.WithContext(ctx)
	for n := range r.Users {
		group.Go(func() error {
			user, err := connector.User(n)
			value, source := make([]byte, r.Size), rand.NewChaCha8([32]byte{byte(n)})
			for i := n; i < r.Keys && err == nil; i += r.Users {
				_, _ = source.Read(value) // it cannot fail
				for range fillTries {
					if err = user.Put(ctx, fmt.Sprint("bench/", i), value); err == nil || !sleep.For(ctx, time.Second) {
						break
					}
				}
			}
			return err
		})
	}
	return group.Wait()
}

// archiveRows returns the rows of the result table that concern archives. The first compares our system with itself
// without a follower; the others are not compared with anything.
func archiveRows() []rowSpec {
	const callers = 512
	return []rowSpec{
		{name: "archive-cpu", description: "ten processes: servers' CPU for a put with a follower, against without one",
			op: archivedPut, peerOp: load.Put, users: callers, ours: "paxos http", peers: "paxos http",
			figure: report.CPUPerOp},
		{name: "archive-replay", description: "replaying these puts from the archive", op: archivedPut, users: callers,
			ours: "paxos http", figure: report.Replay},
		{name: "archive-base", description: "200,000 × 10 KB: a follower that streams the base, without a disk",
			op: archivedBase, users: 32, keys: 200_000, size: 10_000, ours: "paxos http", figure: report.FollowerPeak},
	}
}
