package sim

import (
	"maps"
	"testing"

	"paxos/paxos"
)

func TestDrawHasTheExpectedMixOfVariants(t *testing.T) {
	const seeds = 1200
	for _, first := range []uint64{1, 22_876_001} {
		sums, upgrades := Sums{Seeds: seeds}, Counts{}
		for seed := first; seed < first+seeds; seed++ {
			s := Draw(seed)
			if sums.countVariant(&s); s.UpgradeAt > 0 {
				upgrades.countVariant(&s)
			}
			if s.Network.Bandwidth < 1 || s.UpgradeAt >= s.Safety {
				t.Fatalf("seed %d has no bandwidth limit, or upgrades only after its faults end: %+v", seed, s)
			}
		}
		want := map[string]int64{
			"seeds born at the newest version": seeds * 9 / 10,
			"seeds with an upgrade":            seeds / 10,
			"seeds with fixed members":         seeds / 6,
			"seeds with machines":              seeds / 2,
			"seeds with packs":                 seeds / 2,
			"seeds with machines and packs":    seeds / 4,
		}
		got := sums.Named()
		if maps.DeleteFunc(got, func(name string, _ int64) bool { return want[name] == 0 }); !maps.Equal(got, want) {
			t.Errorf("from seed %d on the mix is %v, want %v", first, got, want)
		}
		if upgrades.SeedsWithMachines != seeds/20 || upgrades.SeedsWithPacks != seeds/20 ||
			upgrades.SeedsWithFixedMembers != seeds/60 {
			t.Errorf("from seed %d on the upgrades have another mix: %+v", first, upgrades)
		}
	}
}

// paxos.Reads is the newest cluster version. A world (one simulated run) with an upgrade starts one version below it.
func TestWorldServesAtItsInitialVersionUntilItsUpgrade(t *testing.T) {
	for name, c := range map[string]struct {
		change  func(*Scenario)
		initial paxos.Number
	}{
		"new":               {func(*Scenario) {}, paxos.Reads},
		"old backup":        {func(s *Scenario) { s.Restored, s.OldBackup = true, true }, paxos.Reads},
		"upgrade":           {func(s *Scenario) { s.UpgradeAt = 8 * second }, paxos.Reads - 1},
		"restored, upgrade": {func(s *Scenario) { s.Restored, s.UpgradeAt = true, 8*second }, paxos.Reads - 1},
	} {
		s := faultFreeScenario(1)
		s.Think = 300_000
		c.change(&s)
		w := newWorld(&s, nil)
		hasPut := func() bool { return w.users[0].lastPut != nil }
		if !w.runUntil(8*second-1, hasPut) || w.version() != c.initial {
			t.Errorf("%s: put applied = %t at version %d, want true at version %d",
				name, hasPut(), w.version(), c.initial)
		}
		if w.runUntil(9*second, nil); w.version() != paxos.Reads || len(w.objections) > 0 {
			t.Errorf("%s: final version = %d, want the newest; violations: %v", name, w.version(), w.objections)
		}
	}
}
