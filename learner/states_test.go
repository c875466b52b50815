package learner_test

import (
	"strings"
	"testing"

	"paxos/learner"
	"paxos/paxos"
)

// Learners report the digests of their snapshots to each other. This learner must stop if most have another digest, or
// if no digest has a majority and nobody is left to wait for.
func TestStatesAreCompared(t *testing.T) {
	const undecided = "no state is shared by more than half"
	own, other, third := paxos.Digest{1}, paxos.Digest{2}, paxos.Digest{3}
	two := []paxos.NodeID{"l1", "l2"}
	three := []paxos.NodeID{"l1", "l2", "l3"}
	for name, c := range map[string]struct {
		learners []paxos.NodeID
		reports  map[paxos.NodeID]paxos.Digest
		ticks    int
		stops    string // a part of the error with which the learner stops, or ""
	}{
		"two agree":           {two, map[paxos.NodeID]paxos.Digest{"l2": own}, 5000, ""},
		"two differ":          {two, map[paxos.NodeID]paxos.Digest{"l2": other}, 0, undecided},
		"this one differs":    {three, map[paxos.NodeID]paxos.Digest{"l2": other, "l3": other}, 0, "this one is wrong"},
		"another one differs": {three, map[paxos.NodeID]paxos.Digest{"l2": own, "l3": other}, 5000, ""},
		"all differ": {three, map[paxos.NodeID]paxos.Digest{"l2": other, "l3": third}, 0,
			undecided},
		"one differs, one is late":          {three, map[paxos.NodeID]paxos.Digest{"l2": other}, 100, ""},
		"one differs, one is dead for long": {three, map[paxos.NodeID]paxos.Digest{"l2": other}, 3000, undecided},
		"a stranger":                        {two, map[paxos.NodeID]paxos.Digest{"l9": other}, 5000, ""},
	} {
		for _, ownFirst := range []bool{true, false} {
			cfg := config
			cfg.Learners = c.learners
			f := newFixtureWith(t, &machine{}, func(l *learner.Config) { withDisk(l); l.Seeds = cfg })
			if ownFirst {
				f.deliver(paxos.Keeper, paxos.SnapshotSaved{Slot: 2, Digest: own})
			}
			for _, id := range []paxos.NodeID{"l2", "l3", "l9"} {
				if digest, ok := c.reports[id]; ok {
					f.deliver(id, paxos.StateIs{Slot: 2, Digest: digest})
					f.deliver(id, paxos.StateIs{Slot: 4, Digest: digest})
				}
			}
			if !ownFirst {
				f.deliver(paxos.Keeper, paxos.SnapshotSaved{Slot: 2, Digest: own})
			}
			f.tick(c.ticks)
			if (f.broken != nil) != (c.stops != "") || f.broken != nil && !strings.Contains(f.broken.Error(), c.stops) {
				t.Errorf("%s (own first: %v): %v", name, ownFirst, f.broken)
			}
		}
	}
}

func TestDisputeWithoutTheThirdLearnerTimesOut(t *testing.T) {
	for name, c := range map[string]struct {
		slots paxos.Slot
		delay int // ticks between this learner's digest and the other's
	}{"during many snapshots": {40, 0}, "after a late digest": {1, 4000}} {
		cfg := config
		cfg.Learners = []paxos.NodeID{"l1", "l2", "l3"}
		f := newFixtureWith(t, &machine{}, func(l *learner.Config) { withDisk(l); l.Seeds = cfg })
		for slot := paxos.Slot(1); slot <= c.slots; slot++ {
			f.deliver(paxos.Keeper, paxos.SnapshotSaved{Slot: slot, Digest: paxos.Digest{1}})
			f.tick(c.delay)
			f.deliver("l2", paxos.StateIs{Slot: slot, Digest: paxos.Digest{2}})
			f.tick(3000 / int(c.slots))
		}
		if f.broken == nil {
			t.Errorf("%s: the learner did not stop", name)
		}
	}
}

func TestOnlyTheLastStatesAreRemembered(t *testing.T) {
	f := newFixtureWith(t, &machine{}, withDisk)
	for slot := range paxos.Slot(100) {
		f.deliver("l2", paxos.StateIs{Slot: slot + 1, Digest: paxos.Digest{byte(slot)}})
	}
	f.deliver(paxos.Keeper, paxos.SnapshotSaved{Slot: 3, Digest: paxos.Digest{99}})
	if f.broken != nil {
		t.Error("the old digest of slot 3 was still compared: ", f.broken)
	}
	f.deliver(paxos.Keeper, paxos.SnapshotSaved{Slot: 99, Digest: paxos.Digest{99}})
	if f.broken == nil {
		t.Error("the recent digest of slot 99 was not compared")
	}
}

func TestCheckpointDisputeLastsUntilAMajoritySettlesIt(t *testing.T) {
	own, other := paxos.Digest{1}, paxos.Digest{2}
	for _, settled := range []bool{false, true} {
		cfg, checkpoint := config, paxos.StateIs{Digest: own}
		cfg.Learners = []paxos.NodeID{"l1", "l2", "l3"}
		f := newFixtureWith(t, &machine{}, func(l *learner.Config) {
			withDisk(l)
			l.Seeds, l.Checkpoint = cfg, func() paxos.StateIs { return checkpoint }
		})
		for i := 0; i < 35 && f.broken == nil; i++ { // many more checkpoints than are kept
			checkpoint.Slot++
			if f.deliver("l2", paxos.StateIs{Slot: checkpoint.Slot, Digest: other}); settled && i > 0 {
				f.deliver("l3", checkpoint)
			}
			f.tick(100)
		}
		if (f.broken == nil) != settled {
			t.Errorf("l3 agrees: %v; the learner ends with: %v", settled, f.broken)
		}
	}
}
