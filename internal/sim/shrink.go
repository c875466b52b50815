package sim

import (
	"reflect"
	"slices"
)

// Shrink returns a smaller scenario in which the same checker still reports a violation (an objection): fewer faults,
// fewer nodes, a better network, a shorter time. It makes at most tries runs, and also returns the result of that
// scenario.
func Shrink(s Scenario, tries int) (Scenario, Result) {
	result := Run(&s, nil)
	if len(result.Objections) == 0 {
		return s, result
	}
	checker := result.Objections[0].Checker
	try := func(smaller Scenario) bool {
		if tries <= 0 {
			return false
		}
		tries--
		r := Run(&smaller, nil)
		if len(r.Objections) == 0 || r.Objections[0].Checker != checker {
			return false
		}
		s, result = smaller, r
		return true
	}
	for again := true; again && tries > 0; {
		again = shrinkFaults(&s, try)
		for _, simpler := range simplifications {
			smaller := s
			if s.Members != nil {
				members := *s.Members
				smaller.Members = &members
			}
			simpler(&smaller)
			if smaller.checkShape() == nil && !reflect.DeepEqual(smaller, s) && try(smaller) {
				again = true
			}
		}
	}
	return s, result
}

// shrinkFaults removes faults, first in large groups and then in smaller ones (Zeller, Hildebrandt: Simplifying and
// Isolating Failure-Inducing Input, TSE 2002, section 3). It reports whether it removed any.
func shrinkFaults(s *Scenario, try func(Scenario) bool) (shrunk bool) {
	for size := len(s.Faults); size > 0; size /= 2 {
		for at := 0; at < len(s.Faults); {
			smaller := *s
			smaller.Faults = slices.Delete(slices.Clone(s.Faults), at, min(at+size, len(s.Faults)))
			if try(smaller) {
				shrunk = true
			} else {
				at += size
			}
		}
	}
	return shrunk
}

// simplifications each make a scenario simpler in one way.
var simplifications = []func(*Scenario){
	func(s *Scenario) { s.Safety = s.Safety * 2 / 3 },
	func(s *Scenario) { s.Users = max(1, s.Users/2) },
	func(s *Scenario) { s.Users = max(1, s.Users-1) },
	func(s *Scenario) { s.Clients = 1 },
	func(s *Scenario) { s.Proposers = max(1, s.Proposers-1) },
	func(s *Scenario) { s.Learners = max(1, s.Learners-1) },
	func(s *Scenario) { s.Acceptors, s.Doomed = min(3, s.Acceptors), min(1, s.Doomed) },
	func(s *Scenario) { s.Doomed = 0 },
	func(s *Scenario) { s.Network.Lost = 0 },
	func(s *Scenario) { s.Network.Twice = 0 },
	func(s *Scenario) { s.Network.Gone = 0 },
	func(s *Scenario) { s.Network.Late, s.Network.LateMost = 0, 0 },
	func(s *Scenario) { s.Drift = 0 },
	func(s *Scenario) { s.PageBytes = 1 << 20 },
	func(s *Scenario) { s.SegmentBytes = 16384 },
	func(s *Scenario) { s.SyncMost = s.SyncLeast },
	func(s *Scenario) { s.Network.Most = s.Network.Least },
	func(s *Scenario) { s.Packs = nil },
	func(s *Scenario) { s.Members = nil },
	func(s *Scenario) { s.OldVolume = false },
	func(s *Scenario) { s.UpgradeAt = 0 },
	func(s *Scenario) { s.Network.Bandwidth = gigabit },
	func(s *Scenario) { s.Readers /= 2 },
	func(s *Scenario) {
		if s.Machines {
			s.setMachines(3)
		}
	},
	simplifyMembers(func(m *Members) { m.Acceptors = max(0, m.Acceptors-1) }),
	simplifyMembers(func(m *Members) { m.Learners = max(0, m.Learners-1) }),
	simplifyMembers(func(m *Members) { m.Twins = 0 }),
	simplifyMembers(func(m *Members) { m.OwnSeeds = false }),
	simplifyMembers(func(m *Members) { m.HealTicks = 0 }),
	simplifyMembers(func(m *Members) { m.Tidy = false }),
	simplifyMembers(func(m *Members) { m.LearnerLoss = false }),
	simplifyMembers(func(m *Members) { m.Recovered = false }),
}

// simplifyMembers returns a simplification that applies simpler to the scenario's Members, if there are any.
func simplifyMembers(simpler func(*Members)) func(*Scenario) {
	return func(s *Scenario) {
		if s.Members != nil {
			simpler(s.Members)
		}
	}
}
