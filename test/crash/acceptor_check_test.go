//go:build full

package crash

import (
	"testing"

	"paxos/paxos"
)

// The journal has three writes: a vote in slot 5, a second vote, and a record that raises the floor to slot 5.
// Truncation then deletes writes from the start of the journal. checkTruncation, the crash test's check of that, must
// allow the loss of a vote at or above the floor only if a later vote in the same slot has replaced it.
func TestCheckTruncationAllowsLosingOnlyReplacedVotes(t *testing.T) {
	voteIn := func(slot paxos.Slot) atomicWrite {
		return atomicWrite{records: []paxos.Record{paxos.AcceptedRecord{Proposals: []paxos.Proposal{{Slot: slot}}}}}
	}
	floor := atomicWrite{records: []paxos.Record{paxos.FloorRecord{Floor: 5}}}
	for name, c := range map[string]struct {
		second  paxos.Slot // the slot of the second vote
		missing int        // how many writes are deleted from the start of the journal
		allowed bool       // whether checkTruncation must accept that
	}{
		"a replaced vote":        {5, 1, true},
		"the replacing vote too": {5, 2, false},
		"a slot's only vote":     {6, 1, false},
	} {
		a := acceptorDriver{writes: []atomicWrite{voteIn(5), voteIn(c.second), floor}}
		if err := a.checkTruncation(c.missing, len(a.writes)); (err == nil) != c.allowed {
			t.Errorf("%s: checkTruncation = %v, want allowed: %v", name, err, c.allowed)
		}
	}
}
