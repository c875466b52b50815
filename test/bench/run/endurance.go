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
	endurance load.Op = "endurance" // full load for a long time
	// enduranceTime is the run's minimum length, and half of its maximum. The rate is reported for each
	// enduranceInterval.
	enduranceTime     = 10 * time.Minute
	enduranceInterval = 10 * time.Second
	// enduranceWrites is how many writes the run must reach, even on a slow host. The rate at that point must be at
	// least minRateRetained times the rate after a tenth of those writes.
	enduranceWrites = 10_000_000
	minRateRetained = 0.9
)

// measureEndurance keeps a system under full load. It checks that the rate does not fall as the log grows, and that no
// election is started because a slow node was mistaken for dead.
func (b *bench) measureEndurance(ctx context.Context, sys system.System, r *report.Result) error {
	electionCounter, ok := sys.(system.ElectionCounter)
	if !ok {
		return fmt.Errorf("counting elections: %w", system.ErrUnsupported)
	}
	connector, err := sys.Connect(r.Protocol)
	if err != nil {
		return err
	}
	defer func() { _ = connector.Close() }()
	spec := b.spec(r.Cell)
	spec.Op, spec.Interval, spec.Intervals, spec.Ops = load.Put, enduranceInterval,
		int(enduranceTime/enduranceInterval), enduranceWrites
	users, err := load.NewUserPool(spec, connector)
	if err != nil {
		return err
	}
	before, err := electionCounter.Elections(ctx)
	if err != nil {
		return err
	}
	b.setStatus("%s: for %v, and until there are %d", r.Cell, enduranceTime, enduranceWrites)
	meter := &usageMeter{pids: sys.Processes()}
	o, err := users.Run(ctx, load.Hooks{Begin: meter.begin, End: meter.end})
	if err != nil {
		return err
	}
	fillResult(r, o, meter)
	after, err := electionCounter.Elections(ctx)
	if err != nil {
		return err
	}
	r.Extra = ratesByLogLength(o.Rates)
	r.Extra["ops/s at the end"] = medianAround(o.Rates, len(o.Rates)-1)
	r.Extra["elections"] = float64(after - before)
	if r.Checked, err = users.Check(ctx); err != nil {
		return err
	}
	return checkEndurance(r, medianAround(o.Rates, len(o.Rates)-1), after-before, o.FailedFraction())
}

// ratesByLogLength returns the rates at the times when the log reached 100,000 writes, a million, and so on.
func ratesByLogLength(rates []float64) map[report.Figure]float64 {
	more := map[report.Figure]float64{}
	written, mark := 0.0, 100_000.0
	for i, rate := range rates {
		for written += rate * enduranceInterval.Seconds(); written >= mark; mark *= 10 {
			more[rateFigure(mark)] = medianAround(rates, i)
		}
	}
	return more
}

// medianAround returns the median rate of the five intervals nearest to interval i. The median smooths out the slow
// moments of a shared host.
func medianAround(rates []float64, i int) float64 {
	first := max(0, min(i-2, len(rates)-5))
	near := slices.Sorted(slices.Values(rates[first:min(first+5, len(rates))]))
	return near[len(near)/2]
}

func rateFigure(writes float64) report.Figure {
	return report.Figure(fmt.Sprintf("ops/s at %.0f", writes))
}

// checkEndurance returns an error if a long run misses a requirement. last is the rate at its end.
func checkEndurance(r *report.Result, last float64, elections int64, failed float64) error {
	finalRate, reachedLength := r.Extra[rateFigure(enduranceWrites)]
	finalRate = min(finalRate, last)
	switch {
	case elections > 0:
		return fmt.Errorf("%d elections were stood in, and nobody had died", elections)
	case failed > maxErrorRatio:
		return fmt.Errorf("%.2f %% of all operations went wrong: %v", 100*failed, r.Errors)
	case !reachedLength:
		return fmt.Errorf("only %d writes in %v; the log was to have %d", r.Ops, 2*enduranceTime, enduranceWrites)
	case finalRate < minRateRetained*r.Extra[rateFigure(enduranceWrites/10)]:
		return fmt.Errorf("it is not flat: %.0f ops/s at %d writes or at the end, %.0f at a tenth of that", finalRate,
			enduranceWrites, r.Extra[rateFigure(enduranceWrites/10)])
	}
	return nil
}
