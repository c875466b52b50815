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

// Swarm runs consecutive seeds on several goroutines, each seed in its own simulation. A seed's result does not depend
// on the number of goroutines.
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
	At        int64           `json:"events"`
	Objection audit.Objection `json:"objection"`
}

// Add adds the counts of another run.
func (c *Counts) Add(o Counts) {
	for _, f := range []struct {
		to   *int64
		from int64
	}{
		{&c.Events, o.Events}, {&c.Messages, o.Messages}, {&c.Lost, o.Lost}, {&c.Twice, o.Twice}, {&c.Late, o.Late}, {&c.Gone, o.Gone}, {&c.Ticks, o.Ticks},
		{&c.DiskOps, o.DiskOps}, {&c.Starts, o.Starts}, {&c.Ends, o.Ends}, {&c.Tripped, o.Tripped}, {&c.Kept, o.Kept}, {&c.Applied, o.Applied},
		{&c.Installed, o.Installed}, {&c.Calls, o.Calls}, {&c.Writes, o.Writes}, {&c.Reads, o.Reads}, {&c.Bounded, o.Bounded}, {&c.Judged, o.Judged}, {&c.Slots, o.Slots},
		{&c.Leaders, o.Leaders}, {&c.PutBack, o.PutBack}, {&c.Micros, o.Micros}, {&c.Full, o.Full}, {&c.Room, o.Room},
		{&c.Restored, o.Restored}, {&c.Changes, o.Changes}, {&c.Completed, o.Completed}, {&c.Healed, o.Healed},
		{&c.PutAside, o.PutAside}, {&c.Fixed, o.Fixed}, {&c.Recovered, o.Recovered},
		{&c.Machines, o.Machines}, {&c.OldVolumes, o.OldVolumes}, {&c.Conditional, o.Conditional},
		{&c.Rested, o.Rested}, {&c.Packs, o.Packs}, {&c.RootsSaved, o.RootsSaved}, {&c.RootsFetched, o.RootsFetched},
		{&c.Flaws, o.Flaws}, {&c.Unreadable, o.Unreadable},
		{&c.Upgrades, o.Upgrades}, {&c.OldWrites, o.OldWrites}, {&c.MachinesWithPacks, o.MachinesWithPacks},
	} {
		*f.to += f.from
	}
	for i, n := range o.MachineFaults {
		c.MachineFaults[i] += n
	}
	if c.Faults == nil {
		c.Faults = map[FaultKind]int64{}
	}
	for kind, n := range o.Faults {
		c.Faults[kind] += n
	}
}

// AllFaults returns the number of faults of all kinds. Lost, late and duplicated messages do not count as faults.
func (c *Counts) AllFaults() (n int64) {
	for _, count := range c.Faults {
		n += count
	}
	return n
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
			sums.Failures = append(sums.Failures, Failure{seed, r.At, r.Objections[0]})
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

// minimumAverages lists how often things must happen per seed, on average. A run below these numbers proves nothing.
var minimumAverages = []struct {
	what  string
	least float64
	of    func(*Sums) int64
}{
	{"events", 10_000, func(s *Sums) int64 { return s.Events }},
	{"slots chosen", 20, func(s *Sums) int64 { return s.Slots }},
	{"ballots that led", 2, func(s *Sums) int64 { return s.Leaders }},
	{"faults", 20, func(s *Sums) int64 { return s.AllFaults() }},
	{"writes acknowledged", 10, func(s *Sums) int64 { return s.Writes }},
	{"reads answered", 5, func(s *Sums) int64 { return s.Reads }},
	{"bounded reads answered", 1, func(s *Sums) int64 { return s.Bounded }},
	{"starts of processes", 12, func(s *Sums) int64 { return s.Starts }},
	{"findings that a port is closed", 5, func(s *Sums) int64 { return s.Gone }},
	{"messages lost", 50, func(s *Sums) int64 { return s.Lost }},
	{"processes killed between sync and speech", 0.1, func(s *Sums) int64 { return s.Tripped }},
	{"changes of members that were completed", 0.5, func(s *Sums) int64 { return s.Completed }},
	{"disks healed", 0.01, func(s *Sums) int64 { return s.Healed }},
	{"snapshots that a learner went on from", 0.1, func(s *Sums) int64 { return s.Installed }},
	{"full disks that had room again", 0.05, func(s *Sums) int64 { return s.Room }},
	{"clusters formed from a state", 0.05, func(s *Sums) int64 { return s.Restored }},
	{"writes before an upgrade", 0.5, func(s *Sums) int64 { return s.OldWrites }},
	{"clusters recovered", 0.01, func(s *Sums) int64 { return s.Recovered }},
}

// FewSeeds is the number of seeds below which the averages are mostly chance.
const FewSeeds = 100

// Enough returns an error if something happened too seldom, because such a run can find little. Below FewSeeds, it only
// requires one seed.
func (s *Sums) Enough() error {
	if s.Seeds == 0 {
		return errors.New("too little happened: no seed was played")
	}
	if s.Seeds < FewSeeds {
		return nil
	}
	var errs []error
	for _, e := range minimumAverages {
		if n := e.of(s); float64(n) < e.least*float64(s.Seeds) {
			errs = append(errs, fmt.Errorf("too little happened: %d %s in %d seeds, at least %g each are demanded", n,
				e.what, s.Seeds, e.least))
		}
	}
	if s.Fixed >= 500 && s.PutBack < s.Fixed/100 {
		errs = append(errs, fmt.Errorf("too little happened: %d disks put back in %d seeds", s.PutBack, s.Fixed))
	}
	if s.RootsFetched < s.Packs/10 || s.Flaws < s.Packs/1000 {
		errs = append(errs, fmt.Errorf("too little happened: %v", s.packCounts()))
	}
	machineCounts := s.machineCounts()
	for _, name := range slices.Sorted(maps.Keys(machineCounts)) {
		if s.Machines >= FewSeeds && machineCounts[name] == 0 {
			errs = append(errs, fmt.Errorf("too little happened: no %s in %d seeds", name, s.Machines))
		}
	}
	if s.Seeds >= 1000 {
		for _, kind := range FaultKinds() {
			if s.Faults[kind] == 0 && (s.Machines < s.Seeds || kind.hitsMachines()) {
				errs = append(errs, fmt.Errorf("too little happened: no fault of the kind %q in %d seeds", kind,
					s.Seeds))
			}
		}
	}
	if s.Micros > 20*second*s.AllFaults() {
		errs = append(errs, fmt.Errorf(
			"too little happened: %d faults in %d simulated seconds; one every 20 is demanded",
			s.AllFaults(), s.Micros/second))
	}
	return errors.Join(errs...)
}

// Named returns the counts by name, as they are printed and added up.
func (s *Sums) Named() map[string]int64 {
	named := map[string]int64{
		"seeds": s.Seeds, "events": s.Events, "messages": s.Messages, "messages lost": s.Lost, "messages doubled": s.Twice, "messages late": s.Late, "ports found closed": s.Gone,
		"ticks": s.Ticks, "disk operations": s.DiskOps, "starts": s.Starts, "slots chosen": s.Slots, "slots applied": s.Applied,
		"snapshots installed": s.Installed, "disks put back": s.PutBack, "disks full": s.Full,
		"disks with room again": s.Room, "clusters restored": s.Restored, "leaders": s.Leaders,
		"writes acknowledged": s.Writes, "reads answered": s.Reads, "bounded reads answered": s.Bounded,
		"changes of members": s.Changes, "changes completed": s.Completed, "disks healed": s.Healed,
		"disks put aside": s.PutAside, "writes before an upgrade": s.OldWrites, "clusters recovered": s.Recovered,
		"calls judged": s.Judged, "simulated seconds": s.Micros / second, "faults": s.AllFaults(), "violations": int64(len(s.Failures)),
	}
	for _, kind := range slices.Sorted(maps.Keys(s.Faults)) {
		named["fault: "+string(kind)] = s.Faults[kind]
	}
	maps.Copy(named, s.variantCounts())
	if s.Machines > 0 {
		maps.Copy(named, s.machineCounts())
	}
	if s.Packs > 0 {
		maps.Copy(named, s.packCounts())
	}
	return named
}
