//go:build release

package sim

import (
	"testing"
)

// Swarm simulates many seeds and adds up their counts in Sums. Enough must accept the counts of a real run, and reject
// them if any one kind of activity is too low.
func TestEnoughRejectsRunsWithLittleActivity(t *testing.T) {
	sums := Swarm{First: 1, Seeds: 100, Workers: 2}.Run(t.Context())
	if len(sums.Failures) > 0 {
		t.Fatal(sums.Failures[0])
	}
	if err := sums.Enough(); err != nil {
		t.Fatal(err)
	}
	for what, change := range map[string]func(*Sums){
		"events":          func(s *Sums) { s.Events = 1 },
		"slots":           func(s *Sums) { s.Slots = 0 },
		"faults":          func(s *Sums) { s.Faults = nil },
		"time":            func(s *Sums) { s.SimulatedMicros *= 1000 },
		"writes":          func(s *Sums) { s.Writes = 0 },
		"a kind of fault": func(s *Sums) { s.Seeds = 1000; s.Faults[SecondProcess] = 0 },
	} {
		reduced := sums
		reduced.Faults = map[FaultKind]int64{Kill: sums.AllFaults()}
		if change(&reduced); reduced.Enough() == nil {
			t.Errorf("%s: a run with too little activity passed", what)
		}
	}
}

// The test tightens the time limit of a scenario until a checker reports a violation (an objection). Shrink must then
// reduce the scenario to what the failure needs.
func TestShrinkReducesAFailingScenario(t *testing.T) {
	var s Scenario
	for seed := uint64(1); ; seed++ {
		if s = Draw(seed); len(s.Faults) > 20 && s.Acceptors == 3 {
			break
		}
	}
	s.Healing = 1 // a core cannot always make progress within one election timeout
	for len(Run(&s, nil).Objections) == 0 {
		s.Seed++
	}
	faults := len(s.Faults)
	small, r := Shrink(s, 80)
	if len(r.Objections) == 0 || len(small.Faults) >= faults/2 || small.Users > s.Users {
		t.Errorf("Shrink left %d of %d faults, %d users and the objections %v; want a smaller failing scenario",
			len(small.Faults), faults, small.Users, r.Objections)
	}
	if again := Run(&small, nil); len(again.Objections) == 0 || again.Objections[0] != r.Objections[0] ||
		again.FailedAtEvent != r.FailedAtEvent {
		t.Errorf("the replay has the objections %v, want %v", again.Objections, r.Objections)
	}
}
