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
	// archivedPut is load.Put beside a follower, whose archive is then replayed.
	archivedPut load.Op = "archived-put"
	// archivedBase fills a store, and weighs the follower that writes its base.
	archivedBase load.Op = "archived-base"

	archivePlace = "s3://bucket/bench"
	// fillTries is how often a put of the fill is sent. The fill is not measured, and may stall during a save.
	fillTries = 60
)

// withFollower runs a follower into a mock bucket, and calls during. It then calls after with the path of paxosctl
// and the flag that names the bucket.
func (b *bench) withFollower(ctx context.Context, sys system.System, during func(*system.Follower) error,
	after func(program, endpoint string) error) error {
	program, err := b.kit.build(ctx, "paxosctl")
	if err != nil {
		return err
	}
	bucket := httptest.NewServer(&mockbucket.Store{})
	defer bucket.Close()
	endpoint := "--s3-endpoint=" + bucket.URL
	follower, err := sys.(*system.Ours).Follow(ctx, program, "--to", archivePlace, "--rate=0", endpoint)
	if err != nil {
		return err
	}
	if err := errors.Join(during(follower), follower.Stop()); err != nil {
		return err
	}
	return after(program, endpoint)
}

func (b *bench) archivedPut(ctx context.Context, sys system.System, r *report.Result) error {
	writing := b.warmup + b.interval*time.Duration(b.intervals)
	return b.withFollower(ctx, sys, func(*system.Follower) error { return b.loaded(ctx, sys, r) },
		func(program, endpoint string) error {
			begun := time.Now()
			// This replays the whole log, from the first base on. It prints a gap, which would make the replay shorter.
			replay := system.Paxosctl(ctx, program, "backup", "changes", archivePlace, "bench/none", endpoint)
			err := replay.Run()
			r.More = map[report.Figure]float64{report.Replay: 100 * time.Since(begun).Seconds() / writing.Seconds()}
			return err
		})
}

func (b *bench) archivedBase(ctx context.Context, sys system.System, r *report.Result) error {
	if err := fillWithNoise(ctx, sys, r); err != nil {
		return err
	}
	return b.withFollower(ctx, sys, func(f *system.Follower) error {
		weight, err := f.Weigh()
		r.More = map[report.Figure]float64{report.FollowerPeak: float64(weight.Peak) / mebibyte}
		if weight.Written > 0 {
			return fmt.Errorf("the follower has written %d bytes to a disk", weight.Written)
		}
		return err
	}, func(program, endpoint string) error {
		return system.Paxosctl(ctx, program, "backup", "show", archivePlace, endpoint).Run()
	})
}

func fillWithNoise(ctx context.Context, sys system.System, r *report.Result) error {
	way, err := sys.Way(r.Protocol)
	if err != nil {
		return err
	}
	defer func() { _ = way.Close() }()
	filling, ctx := errgroup.WithContext(ctx)
	for n := range r.Users {
		filling.Go(func() error {
			user, err := way.User(n)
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
	return filling.Wait()
}

// archivePlans have no peer but ours without a follower.
func archivePlans() []plan {
	const callers = 512
	return []plan{
		{name: "archive-cpu", what: "ten processes: servers' CPU for a put with a follower, against without one",
			op: archivedPut, peerOp: load.Put, users: callers, ours: "paxos http", peers: "paxos http",
			figure: report.CPUPerOp},
		{name: "archive-replay", what: "replaying these puts from the archive", op: archivedPut, users: callers,
			ours: "paxos http", figure: report.Replay},
		{name: "archive-base", what: "200,000 × 10 KB: a follower that streams the base, without a disk",
			op: archivedBase, users: 32, keys: 200_000, size: 10_000, ours: "paxos http", figure: report.FollowerPeak},
	}
}
