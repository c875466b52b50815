package learner_test

import (
	"strings"
	"testing"

	"paxos/paxos"
)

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
	held := len(f.m.applied)
	if held < 8 || held > 17 {
		t.Fatalf("the learner held %d values of 1 MiB", held)
	}
	for slot := paxos.Slot(held + 1); slot <= slots; slot++ {
		f.learn("a1", vote(slot, ballot(1), large)) // its earlier votes still count
	}
	if len(f.m.applied) != slots {
		t.Errorf("%d of %d slots are applied when the other values have come", len(f.m.applied), slots)
	}
}
