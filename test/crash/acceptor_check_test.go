//go:build full

package crash

import (
	"testing"

	"paxos/paxos"
)

// The journal has a vote in slot 5, a second vote, and a truncation below slot 5. checkTruncation says whether the
// first writes may be missing from the disk.
func TestOnlyAReplacedVoteAboveTheFloorMayBeTruncated(t *testing.T) {
	voteIn := func(slot paxos.Slot) atomicWrite {
		return atomicWrite{records: []paxos.Record{paxos.AcceptedRecord{Proposals: []paxos.Proposal{{Slot: slot}}}}}
	}
	floor := atomicWrite{records: []paxos.Record{paxos.FloorRecord{Floor: 5}}}
	for name, c := range map[string]struct {
		second  paxos.Slot // the slot of the second vote
		missing int        // number of writes
		allowed bool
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
