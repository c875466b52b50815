package learner_test

import (
	"strings"
	"testing"

	"paxos/paxos"
)

// The learner lacks slot 1, so it cannot apply the later slots. It must keep only about 16 MiB of their values.
func TestLearnerThatIsBehindHoldsFewValues(t *testing.T) {
	const slots = 40
	f, large := newFixture(t), strings.Repeat("v", 1<<20)
	choose := func(slot paxos.Slot) {
		f.learn("a1", vote(slot, ballot(1), large))
		f.learn("a2", withoutValue(vote(slot, ballot(1), large)))
	}
	for slot := paxos.Slot(2); slot <= slots; slot++ {
		choose(slot)
	}
	choose(1)
	kept := len(f.m.applied)
	if kept < 8 || kept > 17 {
		t.Fatalf("the learner kept %d values of 1 MiB, want 8 to 17", kept)
	}
	for slot := paxos.Slot(kept + 1); slot <= slots; slot++ {
		f.learn("a1", vote(slot, ballot(1), large)) // its earlier votes still count
	}
	if len(f.m.applied) != slots {
		t.Errorf("%d of %d slots are applied when the other values have come", len(f.m.applied), slots)
	}
}
