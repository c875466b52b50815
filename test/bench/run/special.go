package run

import (
	"context"
	"errors"
	"fmt"
	"syscall"
	"time"

	"paxos/test/bench/load"
	"paxos/test/bench/report"
	"paxos/test/bench/system"
)

// Operations that are more than a load.
const (
	failover load.Op = "failover" // the leader is killed
	silence  load.Op = "silence"  // the leader is stopped, and nobody is told by a closed connection
)

// specials are the operations that measure a running system in their own way.
var specials = map[load.Op]func(b *bench, ctx context.Context, sys system.System, r *report.Result) error{
	failover: (*bench).failover, silence: (*bench).failover, endurance: (*bench).endurance, idle: (*bench).idle,
	count: (*bench).count, large: (*bench).large, steady: (*bench).steady, maintenance: (*bench).steady,
	archivedPut: (*bench).archivedPut, archivedBase: (*bench).archivedBase,
	listers: (*bench).overload, bulk: (*bench).overload, catchUp: (*bench).overload,
}

// Failover is measured with a write every 5 ms, whether or not earlier ones were answered. If all users waited for the
// dead leader, none would see that a new one serves.
const (
	probeRate     = 200
	probePatience = time.Second
	// Writes are watched for afterKill, and must succeed again in nine tenths of it.
	afterKill = 3 * time.Second
)

func (b *bench) failover(ctx context.Context, sys system.System, r *report.Result) error {
	way, err := sys.Way(r.Protocol)
	if err != nil {
		return err
	}
	defer func() { _ = way.Close() }()
	var seen load.Outage
	crowd, err := load.NewCrowd(load.Spec{Op: load.Put, Users: r.Users, Size: r.Size, Keys: 8,
		Warmup: b.warmup, Interval: afterKill, Intervals: 1,
		Rate: probeRate, Patience: probePatience, Acked: seen.Acked, Sample: b.sample, Interrupting: b.interrupting}, way)
	if err != nil {
		return err
	}
	var killed time.Time
	var pid int
	silently := load.Op(r.Op) == silence
	o, err := crowd.Run(ctx, load.Moments{Begin: func() (err error) {
		killed = time.Now()
		pid, err = sys.LoseLeader(ctx, silently)
		return err
	}})
	if silently && pid > 0 {
		// Resume the leader, as if it had only been cut off. Its users can then read the writes that were acknowledged
		// meanwhile.
		err = errors.Join(err, syscall.Kill(pid, syscall.SIGCONT))
	}
	if err != nil {
		return err
	}
	outage := seen.Longest(killed, killed.Add(afterKill))
	r.Outage = float64(outage) / float64(time.Millisecond)
	r.Ops, r.Errors, r.Rate = o.Ops, o.Errors, o.Rate()
	if outage > afterKill*9/10 {
		return fmt.Errorf("no write succeeded for %v after the leader was lost", outage.Round(time.Millisecond))
	}
	if err := crowd.Survivors(ctx); err != nil {
		return err
	}
	r.Checked, err = crowd.Check(ctx)
	return err
}
