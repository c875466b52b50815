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

// These operations measure the outage after the loss of the leader.
const (
	failoverOp     load.Op = "failover" // the leader is killed
	silentLeaderOp load.Op = "silence"  // the leader is paused, so its connections stay open
)

// specialOps maps each operation that is not a plain load to the method that measures it.
var specialOps = map[load.Op]func(b *bench, ctx context.Context, sys system.System, r *report.Result) error{
	failoverOp:     (*bench).measureFailover,
	silentLeaderOp: (*bench).measureFailover,
	endurance:      (*bench).measureEndurance,
	sweepOp:        (*bench).measureSweep,
	listAndRenew:   (*bench).measureLarge,
	watchedReplace: (*bench).measureLarge,
	idle:           (*bench).measureIdle,
	countOp:        (*bench).measureCounter,
	readCountOp:    (*bench).measureCounterReads,
	largeStoreOp:   (*bench).measureLarge,
	steady:         (*bench).measureSteady,
	maintenance:    (*bench).measureSteady,
	archivedPut:    (*bench).measureArchivedPut,
	archivedBase:   (*bench).measureArchivedBase,
	listersOp:      (*bench).measureOverload,
	bulkOp:         (*bench).measureOverload,
	catchUp:        (*bench).measureOverload,
}

// Failover is measured with a write every 5 ms, whether or not earlier ones were answered. If all users waited for the
// dead leader, none would see that a new one serves.
const (
	probeRate    = 200
	probeTimeout = time.Second
	// Writes are observed for afterKill, and must succeed again within 90 % of that time.
	afterKill = 3 * time.Second
)

func (b *bench) measureFailover(ctx context.Context, sys system.System, r *report.Result) error {
	connector, err := sys.Connect(r.Protocol)
	if err != nil {
		return err
	}
	defer func() { _ = connector.Close() }()
	var outages load.Outage
	users, err := load.NewUserPool(load.Spec{Op: load.Put, Users: r.Users, Size: r.Size, Keys: 8,
		Warmup: b.warmup, Interval: afterKill, Intervals: 1,
		Rate: probeRate, RetryFor: probeTimeout, OnAck: outages.RecordAck, Sample: b.sample,
		PreemptServers: b.preemptServers},
		connector)
	if err != nil {
		return err
	}
	var killed time.Time
	var pid int
	silently := load.Op(r.Op) == silentLeaderOp
	o, err := users.Run(ctx, load.Hooks{Begin: func() (err error) {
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
	outage := outages.Longest(killed, killed.Add(afterKill))
	r.Outage = float64(outage) / float64(time.Millisecond)
	r.Ops, r.Errors, r.Rate = o.Ops, o.Errors, o.Rate()
	if outage > afterKill*9/10 {
		return fmt.Errorf("no write succeeded for %v after the leader was lost", outage.Round(time.Millisecond))
	}
	if err := users.UseSurvivingUser(ctx); err != nil {
		return err
	}
	r.Checked, err = users.Check(ctx)
	return err
}
