package sim

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"paxos/internal/audit"
)

// Swarm runs consecutive seeds on several goroutines. Each seed determines one simulation: a cluster, its load and its
// faults. A seed's result does not depend on the number of goroutines.
type Swarm struct {
	First   uint64 // the first seed
	Seeds   int64  // how many seeds to run; 0 means no limit other than Until
	Until   time.Time
	Workers int
	// Draw returns the scenario of a seed; nil means the function Draw.
	Draw func(seed uint64) Scenario
	// FailFast ends the run at the first seed that fails.
	FailFast bool
	// Progress, unless nil, is called with the sums so far: after the first seed, every few seconds, and at every
	// failure.
	Progress func(Sums)
}

// Sums are the totals over all seeds of a run.
type Sums struct {
	Counts
	Seeds    int64
	Failures []Failure // sorted by seed
	Elapsed  time.Duration
}

// Failure is a seed for which a checker found a violation.
type Failure struct {
	Seed      uint64          `json:"seed"`
	Events    int64           `json:"events"`    // how many events had run when the violation was found
	Objection audit.Objection `json:"objection"` // the violation
}

// Run runs seeds until all are done, the time is up, or ctx is cancelled.
func (s Swarm) Run(ctx context.Context) Sums {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if s.Draw == nil {
		s.Draw = Draw
	}
	begun := time.Now()
	sums := Sums{Counts: Counts{Faults: map[FaultKind]int64{}}}
	var mu sync.Mutex
	var next int64
	lastReport := begun
	take := func() (seed uint64, ok bool) {
		mu.Lock()
		defer mu.Unlock()
		if ctx.Err() != nil || s.Seeds > 0 && next >= s.Seeds || !s.Until.IsZero() && time.Now().After(s.Until) {
			return 0, false
		}
		next++
		return s.First + uint64(next-1), true
	}
	record := func(seed uint64, r Result) {
		mu.Lock()
		defer mu.Unlock()
		sums.Counts.Add(r.Counts)
		sums.Seeds++
		sums.Elapsed = time.Since(begun)
		failed := len(r.Objections) > 0
		if failed {
			sums.Failures = append(sums.Failures, Failure{seed, r.FailedAtEvent, r.Objections[0]})
			if s.FailFast {
				cancel()
			}
		}
		if s.Progress != nil && (failed || sums.Seeds == 1 || time.Since(lastReport) >= 5*time.Second) {
			lastReport = time.Now()
			s.Progress(sums)
		}
	}
	var workers sync.WaitGroup
	for range max(1, s.Workers) {
		workers.Go(func() {
			for seed, ok := take(); ok; seed, ok = take() {
				scenario := s.Draw(seed)
				record(seed, Run(&scenario, nil))
			}
		})
	}
	workers.Wait()
	slices.SortFunc(sums.Failures, func(a, b Failure) int { return int(int64(a.Seed - b.Seed)) })
	sums.Elapsed = time.Since(begun)
	return sums
}

// minimumAverages lists how often things must happen per seed, on average. A run below these numbers proves nothing. A
// counter that Sums.Named prints has the same label here.
var minimumAverages = []struct {
	label   string
	perSeed float64
	count   func(*Sums) int64
}{
	{"events", 10_000, func(s *Sums) int64 { return s.Events }},
	{"slots chosen", 20, func(s *Sums) int64 { return s.Slots }},
	{"leaders", 2, func(s *Sums) int64 { return s.Leaders }},
	{"faults", 20, func(s *Sums) int64 { return s.AllFaults() }},
	{"writes acknowledged", 10, func(s *Sums) int64 { return s.Writes }},
	{"reads answered", 5, func(s *Sums) int64 { return s.Reads }},
	{"bounded reads answered", 1, func(s *Sums) int64 { return s.BoundedReads }},
	{"starts", 12, func(s *Sums) int64 { return s.ProcessStarts }},
	{"ports found closed", 5, func(s *Sums) int64 { return s.ClosedPortHints }},
	{"messages lost", 50, func(s *Sums) int64 { return s.MessagesLost }},
	{"processes killed after a sync", 0.1, func(s *Sums) int64 { return s.KillsAfterSync }},
	{"changes completed", 0.5, func(s *Sums) int64 { return s.CompletedChanges }},
	{"disks healed", 0.01, func(s *Sums) int64 { return s.DisksHealed }},
	{"snapshots installed", 0.1, func(s *Sums) int64 { return s.SnapshotsInstalled }},
	{"disks with room again", 0.05, func(s *Sums) int64 { return s.DisksFreed }},
	{"clusters restored", 0.05, func(s *Sums) int64 { return s.ClustersRestored }},
	{"writes before an upgrade", 0.5, func(s *Sums) int64 { return s.WritesBeforeUpgrade }},
	{"clusters recovered", 0.01, func(s *Sums) int64 { return s.ClustersRecovered }},
}

// FewSeeds is the number of seeds below which the averages are mostly chance.
const FewSeeds = 100

// Enough returns an error if something happened too seldom, because such a run can find little. Below FewSeeds, it only
// requires one seed.
func (s *Sums) Enough() error {
	if s.Seeds == 0 {
		return errors.New("too little happened: no seed was run")
	}
	if s.Seeds < FewSeeds {
		return nil
	}
	var errs []error
	for _, e := range minimumAverages {
		if n := e.count(s); float64(n) < e.perSeed*float64(s.Seeds) {
			errs = append(errs, fmt.Errorf("too little happened: %d %s in %d seeds, want at least %g per seed", n,
				e.label, s.Seeds, e.perSeed))
		}
	}
	// A disk is rolled back only in seeds with fixed members, and only in a few of those. So it takes 500 such seeds to
	// rule out chance.
	if s.SeedsWithFixedMembers >= 500 && s.DisksRolledBack < s.SeedsWithFixedMembers/100 {
		errs = append(errs, fmt.Errorf("too little happened: %d disks put back in %d seeds",
			s.DisksRolledBack, s.SeedsWithFixedMembers))
	}
	// Seeds with packs must make learners fetch roots (snapshots whose values are in packs), and, far more rarely, find
	// damaged packs. Otherwise the code for transfers and repairs goes untested.
	if s.RootsFetched < s.SeedsWithPacks/10 || s.DamagedPacks < s.SeedsWithPacks/1000 {
		errs = append(errs, fmt.Errorf("too little happened: %v", s.packCounts()))
	}
	// If enough seeds have machines, each thing that is specific to machines must have happened at least once.
	machineCounts := s.machineCounts()
	for _, name := range slices.Sorted(maps.Keys(machineCounts)) {
		if s.SeedsWithMachines >= FewSeeds && machineCounts[name] == 0 {
			errs = append(errs, fmt.Errorf("too little happened: no %s in %d seeds", name, s.SeedsWithMachines))
		}
	}
	// Some kinds of fault are rare, so only a long run must have them all. If all its seeds have machines, it needs
	// only the kinds that apply to machines.
	if s.Seeds >= 1000 {
		for _, kind := range FaultKinds() {
			if s.Faults[kind] == 0 && (s.SeedsWithMachines < s.Seeds || kind.hitsMachines()) {
				errs = append(errs, fmt.Errorf("too little happened: no fault of the kind %q in %d seeds", kind,
					s.Seeds))
			}
		}
	}
	// Faults must also be frequent in simulated time, or the clusters have mostly run undisturbed.
	if s.SimulatedMicros > 20*second*s.AllFaults() {
		errs = append(errs, fmt.Errorf(
			"too little happened: %d faults in %d simulated seconds, want one every 20 seconds",
			s.AllFaults(), s.SimulatedMicros/second))
	}
	return errors.Join(errs...)
}
