package run

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"paxos/bench/load"
	"paxos/bench/peers/members"
	"paxos/bench/report"
	"paxos/bench/system"
)

const (
	idle load.Op = "idle" // no load and no connection

	linkDelay = 5   // ms one way
	fullLoad  = 510 // callers, 170 on each machine
	// fullLoadKeys are each caller's keys without a delay: 13 MB of values at fullLoad. Behind a delay a caller has
	// only delayedKeys, because reading one back takes a round trip or two.
	fullLoadKeys = 100
	delayedKeys  = 16
)

// latencyPlans are the rows of machines with delayed links.
func latencyPlans() []plan {
	const one, sixteen = members.Size, 16 * members.Size
	plans := []plan{
		{name: "put-1", what: "put, 1 caller each", op: load.Put, users: one, atLeast: 0.6, stretch: 0.52},
		{name: "get-1", what: "get, 1 caller each", op: load.Get, users: one, atLeast: 0.57, stretch: 0.52},
		{name: "put-1-leader", what: "put, 1 caller each", op: load.Put, users: one, figure: report.LeaderP50,
			atLeast: 1.1, stretch: 1},
		{name: "get-1-leader", what: "get, 1 caller each", op: load.Get, users: one, figure: report.LeaderP50,
			atLeast: 1.1, stretch: 1},
		{name: "put-16", what: "put, 16 callers each", op: load.Put, users: sixteen, atLeast: 0.45, stretch: 0.33},
		{name: "get-16", what: "get, 16 callers each", op: load.Get, users: sixteen, atLeast: 0.37, stretch: 0.27},
	}
	for i := range plans {
		p := &plans[i]
		where := "at the slowest"
		if p.figure == report.LeaderP50 {
			where = "our slowest, etcd's leader"
		}
		p.name = fmt.Sprintf("%dms-%s", linkDelay, p.name)
		p.what = fmt.Sprintf("%d ms links, %s, %s", linkDelay, p.what, where)
		p.figure, p.delay = cmp.Or(p.figure, report.P50), linkDelay
	}
	return plans
}

// machinePlans compare three machines of ours with etcd's three members, through etcd's client. The pattern
// machines-?ms-* leaves out the two long rows.
func machinePlans() []plan {
	const etcd, tuned = "etcd" + report.OnMachines + " grpc", "etcd-tuned" + report.OnMachines + " grpc"
	plans := append(latencyPlans(), []plan{
		{name: "0ms-put-cpu", what: "servers' CPU for a put, 510 callers", op: load.Put, users: fullLoad,
			figure: report.CPUPerOp, atLeast: 0.35, stretch: 0.25},
		{name: "0ms-get-cpu", what: "servers' CPU for a linearizable get, 510 callers", op: load.Get, users: fullLoad,
			figure: report.CPUPerOp, atLeast: 0.5, stretch: 0.4},
		{name: "0ms-conditional-cpu", what: "servers' CPU for a conditional put, 510 callers", op: load.ConditionalPut,
			users: fullLoad, figure: report.CPUPerOp, atLeast: 0.35, stretch: 0.25},
		{name: "0ms-idle-cpu", what: "servers' CPU when idle", op: idle, users: members.Size, figure: report.IdleCPU,
			atLeast: 1.25, stretch: 1},
		{name: "0ms-put-memory", what: "memory during puts, 510 callers", op: load.Put, users: fullLoad,
			figure: report.PSS, atLeast: 1.5, stretch: 1},
		{name: "million-keys", what: "memory at 10^6 keys of 256 B", op: memory, users: 21 * members.Size,
			figure: report.PSS, atLeast: 1, stretch: 0.7},
		{name: "0ms-killed", what: "the leader's machine is killed, against etcd tuned", op: failover, users: probes,
			peers: tuned, figure: report.Outage, atLeast: 0.3, stretch: 0.1},
		{name: "0ms-silent", what: "the leader's machine is silent, against etcd tuned", op: silence, users: probes,
			peers: tuned, figure: report.Outage, atLeast: 0.8, stretch: 0.5},
		{name: "endurance", what: fmt.Sprintf("puts for %v and until there are %d: flat, and no elections",
			enduranceFor, longest), op: endurance, users: fullLoad},
	}...)
	for i := range plans {
		p := &plans[i]
		p.name, p.what = "machines-"+p.name, report.MachinesTitle+p.what
		p.ours = "paxos" + report.OnMachines + " grpc"
		if p.op != endurance {
			p.peers = cmp.Or(p.peers, etcd)
		}
	}
	return plans
}

// loadedMachines is loaded, and adds what only machines have: their leader, their links, and memory under load.
func (b *bench) loadedMachines(ctx context.Context, sys system.System, r *report.Result) error {
	network, ok := sys.(system.Networked)
	if !ok {
		return fmt.Errorf("machines: %w", system.ErrNot)
	}
	before, err := network.LeaderMachine(ctx)
	if err != nil {
		return err
	}
	highest := samplePSS(ctx, sys.Processes())
	err = b.loaded(ctx, sys, r)
	pss, sampleErr := highest()
	if err = cmp.Or(err, sampleErr); err != nil {
		return err
	}
	r.PSS = max(r.PSS, pss)
	after, err := network.LeaderMachine(ctx)
	if err != nil {
		return err
	}
	r.Machines[after].Leader = true
	if r.Delay == 0 {
		return nil
	}
	r.More = map[string]float64{"link p50 ms": ms(network.Delay(0.5)), "link p99 ms": ms(network.Delay(0.99))}
	if before != after {
		return errors.New("the leader changed, so no machine has the latency of a leader")
	}
	return nil
}

// pssEvery is the time between two samples of memory. Reading a process's PSS holds up its page faults.
const pssEvery = 500 * time.Millisecond

// samplePSS samples the processes' memory until highest is called, which returns the largest sum.
func samplePSS(ctx context.Context, pids []int) (highest func() (int64, error)) {
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	var most int64
	var err error
	go func() {
		defer close(done)
		for err == nil && load.Wait(ctx, pssEvery) == nil {
			var w system.Weight
			w, err = system.Weigh(pids)
			most = max(most, w.Owned)
		}
	}()
	return func() (int64, error) {
		cancel()
		<-done
		return most, err
	}
}

// fillMachines adds each machine's figures. The result's own latencies become those of the slowest machine: a
// quantile of all callers would mostly show the fastest, whose callers send the most requests.
func fillMachines(r *report.Result, groups []load.Group, seconds float64) {
	if len(groups) == 0 {
		return
	}
	r.P50, r.P99, r.P999, r.Machines = 0, 0, 0, nil
	for i := range groups {
		g := &groups[i]
		m := report.MachineResult{
			Rate: float64(g.Ops) / seconds,
			P50:  ms(g.Latency.Quantile(0.5)),
			P99:  ms(g.Latency.Quantile(0.99)),
		}
		r.Machines = append(r.Machines, m)
		r.P50, r.P99, r.P999 = max(r.P50, m.P50), max(r.P99, m.P99), max(r.P999, ms(g.Latency.Quantile(0.999)))
	}
}

// idle measures the servers without any user. It waits twice the warm-up first, for the work of their start to end.
func (b *bench) idle(ctx context.Context, sys system.System, r *report.Result) error {
	if err := load.Wait(ctx, 2*b.warmup); err != nil {
		return err
	}
	pids, begun := sys.Processes(), time.Now()
	before, err := system.Weigh(pids)
	if err != nil {
		return err
	}
	if err := load.Wait(ctx, b.interval*time.Duration(b.intervals)); err != nil {
		return err
	}
	seconds := time.Since(begun).Seconds()
	after, err := system.Weigh(pids)
	if err != nil {
		return err
	}
	r.Idle, r.Memory, r.PSS = 100*(after.CPU-before.CPU)/seconds, after.Memory, after.Owned
	return nil
}
