//go:build full

package sim

import (
	"slices"
	"strings"
	"testing"
)

// These tests simulate machines: groups of four nodes, one of each role, that fail together. Sums holds the counts of
// many runs, and Sums.Enough returns an error if something happened too seldom.

func faultFreeMachines(n int) Scenario {
	s := faultFreeScenario(1)
	s.Machines, s.Members, s.SnapshotSlots = true, &Members{HealTicks: 10}, 15
	s.setMachines(n)
	return s
}

func TestMachineFaultsHitAllItsNodesAndNoOthers(t *testing.T) {
	down := func(_ *World, h *host) bool { return len(h.processes) == 0 }
	for kind, isHit := range map[FaultKind]func(*World, *host) bool{
		Kill:      down,
		Power:     down,
		EmptyDisk: func(w *World, h *host) bool { return down(w, h) && (h.disk == nil || len(h.disk.Files()) == 0) },
		Pause:     func(_ *World, h *host) bool { return h.processes[0].paused },
		Isolate: func(w *World, h *host) bool {
			return !slices.ContainsFunc(w.hosts, func(to *host) bool {
				return h.inGroupWith(to) != (w.links[h.number][to.number].cuts == 0)
			})
		},
	} {
		s := faultFreeMachines(3)
		s.Faults = []Fault{{At: 4 * second, Kind: kind, Host: 6, For: second}} // host 6 is m1's learner
		w := newWorld(&s, nil)
		w.runUntil(4*second+tick, nil)
		for _, h := range w.hosts {
			if hit := isHit(w, h); hit != (h.id.Machine() == "m1") {
				t.Errorf("fault %s on machine m1: node %s affected = %t, want only the nodes of m1", kind, h.id, hit)
			}
		}
	}
}

func TestMachinesHealAfterTwoOfFiveAreLost(t *testing.T) {
	s := faultFreeMachines(5)
	s.Safety, s.OldVolume = 15*second, true
	for i := range 3 { // the third loss would leave no quorum, and is not done
		s.Faults = append(s.Faults, Fault{At: 5 * second, Kind: EmptyDisk, Host: i, For: second})
	}
	r := Run(&s, nil)
	if len(r.Objections) > 0 || r.Faults[EmptyDisk] != 2 || r.DisksHealed == 0 || r.OldVolumes != 1 ||
		r.ConditionalPuts == 0 {
		t.Errorf("got %+v, want no violation, 2 emptied disks, a healed disk, 1 old volume and a conditional put", r)
	}
}

func TestMachineFaultsThatNeverHappenFailARun(t *testing.T) {
	sums := Sums{Seeds: FewSeeds, Counts: Counts{SeedsWithMachines: FewSeeds}}
	for _, name := range []string{"crashed", "paused", "cut off", "with a full disk", "that lost", "with an old"} {
		if err := sums.Enough(); err == nil || !strings.Contains(err.Error(), "no machines "+name) {
			t.Errorf("Enough does not report that no machines %s were counted: %v", name, err)
		}
	}
}

func TestMachinesOfAScenarioAreChecked(t *testing.T) {
	for want, change := range map[string]func(*Scenario){
		"same number":    func(s *Scenario) { s.Clients = 1 },
		"need members":   func(s *Scenario) { s.Members = nil },
		"without spares": func(s *Scenario) { s.Members.Twins = 1 },
		"need machines":  func(s *Scenario) { s.Machines, s.OldVolume = false, true },
	} {
		s := faultFreeMachines(3)
		change(&s)
		if err := s.checkShape(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("checkShape() = %v, want an error with %q", err, want)
		}
	}
}
