package learner

import (
	"testing"

	"paxos/paxos"
)

func TestKeepLogIsBounded(t *testing.T) {
	size := memSize(paxos.Entry{})
	l := Learner{log: log{floor: 1}}
	l.KeepLog(5, 20*size)
	for slot := paxos.Slot(1); slot <= 100; slot++ {
		l.log.push(paxos.Entry{Slot: slot}, paxos.Digest{})
		l.log.trim(4 * size)
		if wanted := max(5, max(slot, 19)-19); slot >= 10 && l.Floor() != wanted {
			t.Fatalf("after slot %d the log begins at slot %d, not %d", slot, l.Floor(), wanted)
		}
	}
}
