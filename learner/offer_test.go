package learner_test

import (
	"testing"

	"paxos/learner"
	"paxos/paxos"
)

// An offer is a complete state that a learner writes for another learner to fetch, here that of slot 4. It is useless
// once the slots after it are neither at the acceptors nor in this learner's memory. begunConfig still lists the old
// acceptors, who have these slots, and completeConfig does not.
func TestOfferIsDroppedWhenTheSlotsAfterItAreGone(t *testing.T) {
	for name, c := range map[string]struct {
		configuration *paxos.Configuration
		logBytes      int
		dropped       bool
	}{
		"the old disks have the slots": {begunConfig, 1, false},
		"this learner has the slots":   {completeConfig, 0, false},
		"nobody has the slots":         {completeConfig, 1, true},
	} {
		m := newMemberFixture(t, initialConfig, 3, func(cfg *learner.Config) {
			cfg.LogBytes, cfg.Kept.Slot = c.logBytes, 3
			cfg.Checkpoint = func() paxos.StateIs { return paxos.StateIs{} }
			cfg.FreezePartial = func() paxos.State { return frozenState{} }
			cfg.Replaying = func() bool { return false }
		})
		m.chooseSlots(4)
		m.deliver("l2", paxos.SnapshotAsk{})
		if m.tick(1); len(takeSent[paxos.SaveOffer](m.fixture)) != 1 {
			t.Fatalf("%s: no offer is written", name)
		}
		m.deliver(paxos.Keeper, paxos.OfferSaved{})
		m.chooseSlots(5, 6, 7, 8, 9)
		m.deliver("l2", paxos.Configured{Configuration: c.configuration})
		m.tick(2)
		if dropped := len(takeSent[paxos.SaveOffer](m.fixture)) == 1; dropped != c.dropped {
			t.Errorf("%s: dropped: %v", name, dropped)
		}
	}
}
