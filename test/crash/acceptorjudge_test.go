//go:build full

package crash

import (
	"testing"

	"paxos/paxos"
)

func TestOnlyAReplacedVoteAboveTheFloorMayBeTruncated(t *testing.T) {
	voteIn := func(slot paxos.Slot) atomicWrite {
		return atomicWrite{records: []paxos.Record{paxos.AcceptedRecord{Proposals: []paxos.Proposal{{Slot: slot}}}}}
	}
	floor := atomicWrite{records: []paxos.Record{paxos.FloorRecord{Floor: 5}}}
	for name, c := range map[string]struct {
		second paxos.Slot
		gone   int
		may    bool
	}{
		"a replaced vote":     {5, 1, true},
		"and its replacement": {5, 2, false},
		"a slot's only vote":  {6, 1, false},
	} {
		a := acceptorOwner{writes: []atomicWrite{voteIn(5), voteIn(c.second), floor}}
		if err := a.checkTruncation(c.gone, len(a.writes)); (err == nil) != c.may {
			t.Errorf("%s: the judge says %v", name, err)
		}
	}
}
