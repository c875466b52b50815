package run

import (
	"context"
	"fmt"
	"slices"
	"time"

	"paxos/test/bench/load"
	"paxos/test/bench/report"
	"paxos/test/bench/system"
)

const (
	endurance load.Op = "endurance" // full load for long
	// enduranceFor is the run's minimum length, and half of its maximum. The rate is reported for each stretch.
	enduranceFor = 10 * time.Minute
	stretch      = 10 * time.Second
	// longest is how many writes the run must reach, even on a slow machine. flat is the fraction of the rate at a
	// tenth of that length that must remain then.
	longest = 10_000_000
	flat    = 0.9
)

// endurance keeps a system under full load. It checks that the rate does not fall as the log grows, and that no node
// that was merely slow was taken for dead.
func (b *bench) endurance(ctx context.Context, sys system.System, r *report.Result) error {
	counting, ok := sys.(system.Electing)
	if !ok {
		return fmt.Errorf("counting elections: %w", system.ErrNot)
	}
	way, err := sys.Way(r.Protocol)
	if err != nil {
		return err
	}
	defer func() { _ = way.Close() }()
	spec := b.spec(r.Cell)
	spec.Op, spec.Interval, spec.Intervals, spec.Ops = load.Put, stretch, int(enduranceFor/stretch), longest
	crowd, err := load.NewCrowd(spec, way)
	if err != nil {
		return err
	}
	before, err := counting.Elections(ctx)
	if err != nil {
		return err
	}
	b.status("%s: for %v, and until there are %d", r.Cell, enduranceFor, longest)
	scale := &scale{pids: sys.Processes()}
	o, err := crowd.Run(ctx, load.Moments{Begin: scale.begin, End: scale.end})
	if err != nil {
		return err
	}
	fill(r, o, scale)
	after, err := counting.Elections(ctx)
	if err != nil {
		return err
	}
	r.More = atLengths(o.Rates)
	r.More["ops/s at the end"] = around(o.Rates, len(o.Rates)-1)
	r.More["elections"] = float64(after - before)
	if r.Checked, err = crowd.Check(ctx); err != nil {
		return err
	}
	return endured(r, around(o.Rates, len(o.Rates)-1), after-before, o.Failed())
}

// atLengths returns the rate around the time when the log reached a given number of writes.
func atLengths(rates []float64) map[report.Figure]float64 {
	more := map[report.Figure]float64{}
	written, mark := 0.0, 100_000.0
	for i, rate := range rates {
		for written += rate * stretch.Seconds(); written >= mark; mark *= 10 {
			more[atLength(mark)] = around(rates, i)
		}
	}
	return more
}

// around returns the median of five stretches, centred on this one unless it is at an end, because a shared machine has
// slow moments.
func around(rates []float64, i int) float64 {
	first := max(0, min(i-2, len(rates)-5))
	near := slices.Sorted(slices.Values(rates[first:min(first+5, len(rates))]))
	return near[len(near)/2]
}

func atLength(writes float64) report.Figure {
	return report.Figure(fmt.Sprintf("ops/s at %.0f", writes))
}

// endured returns what is wrong with a long run; last is the rate at its end.
func endured(r *report.Result, last float64, elections int64, failed float64) error {
	then, long := r.More[atLength(longest)]
	then = min(then, last)
	switch {
	case elections > 0:
		return fmt.Errorf("%d elections were stood in, and nobody had died", elections)
	case failed > mostErrors:
		return fmt.Errorf("%.2f %% of all operations went wrong: %v", 100*failed, r.Errors)
	case !long:
		return fmt.Errorf("only %d writes in %v; the log was to have %d", r.Ops, 2*enduranceFor, longest)
	case then < flat*r.More[atLength(longest/10)]:
		return fmt.Errorf("it is not flat: %.0f ops/s at %d writes or at the end, %.0f at a tenth of that", then, longest, r.More[atLength(longest/10)])
	}
	return nil
}
