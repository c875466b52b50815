package run

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"paxos/test/bench/load"
	"paxos/test/bench/report"
	"paxos/test/bench/system"
)

const (
	idle     load.Op = "idle"      // no load and no connection
	pacedPut load.Op = "paced-put" // pacedRate puts a second

	pacedRate = 5000
	// fullLoadKeys is the number of keys per caller without a link delay: 13 MB of values with all 510 callers. With a
	// delay a caller has only delayedKeys, because reading a key back takes a round trip or two.
	fullLoadKeys = 100
	delayedKeys  = 16
)

// runLoadOnMachines is runLoad for simulated machines, which are network namespaces with one server and its callers
// each. It also records the leader, the links' delays, and the peak memory under load.
func (b *bench) runLoadOnMachines(ctx context.Context, sys system.System, r *report.Result) error {
	network, ok := sys.(system.Networked)
	if !ok {
		return fmt.Errorf("machines: %w", system.ErrUnsupported)
	}
	before, err := network.LeaderMachine(ctx)
	if err != nil {
		return err
	}
	highest := samplePSS(ctx, sys.Processes())
	err = b.runLoad(ctx, sys, r)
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
	r.Extra = map[report.Figure]float64{"link p50 ms": ms(network.Delay(0.5)), "link p99 ms": ms(network.Delay(0.99))}
	if before != after {
		return errors.New("the leader changed, so no machine has the latency of a leader")
	}
	return nil
}

// pssEvery is the time between two samples of memory. Reading a process's PSS (proportional set size) holds up its page
// faults.
const pssEvery = 500 * time.Millisecond

// samplePSS samples the processes' memory until highest is called, which returns the largest sum.
func samplePSS(ctx context.Context, pids []int) (highest func() (int64, error)) {
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	var peak int64
	var err error
	go func() {
		defer close(done)
		for err == nil && load.Wait(ctx, pssEvery) == nil {
			var usage system.Usage
			usage, err = system.MeasureUsage(pids)
			peak = max(peak, usage.PSS)
		}
	}()
	return func() (int64, error) {
		cancel()
		<-done
		return peak, err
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

// measureIdle measures the servers without any user. It first waits twice the warm-up, so that their start-up work
// ends.
func (b *bench) measureIdle(ctx context.Context, sys system.System, r *report.Result) error {
	if err := load.Wait(ctx, 2*b.warmup); err != nil {
		return err
	}
	pids, begun := sys.Processes(), time.Now()
	before, err := system.MeasureUsage(pids)
	if err != nil {
		return err
	}
	if err := load.Wait(ctx, b.interval*time.Duration(b.intervals)); err != nil {
		return err
	}
	seconds := time.Since(begun).Seconds()
	after, err := system.MeasureUsage(pids)
	if err != nil {
		return err
	}
	r.Idle, r.Memory, r.PSS = 100*(after.CPU-before.CPU)/seconds, after.Memory, after.PSS
	return nil
}
