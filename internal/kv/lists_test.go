package kv_test

import (
	"strings"
	"testing"

	"paxos/internal/kv"
	"paxos/paxos"
)

// nestedJSON returns JSON of the given depth. Its strings contain brackets, which must not count.
func nestedJSON(depth int) string {
	return strings.Repeat(`["[{\"",`, depth-1) + "[]" + strings.Repeat("]", depth-1)
}

func listAppendCommand(sequence int, key, item string) paxos.Command {
	return paxos.Command{Session: 1, Sequence: paxos.Sequence(sequence), Body: kv.Encode(kv.Txn{Then: []kv.Op{{Append: &kv.ListAppend{Key: key, Item: item}}}})}
}

func TestListItemDepthIsBounded(t *testing.T) {
	d := newDriver(t)
	for depth, good := range map[int]bool{1: true, kv.MaxItemDepth: true, kv.MaxItemDepth + 1: false, 10_000: false} {
		c := listAppendCommand(1, "l", nestedJSON(depth))
		if err := kv.Check(c); (err == nil) != good {
			t.Errorf("Check of an item of depth %d = %v, want accepted: %v", depth, err, good)
		}
		txn := kv.Txn{Then: []kv.Op{{Append: &kv.ListAppend{Key: "l", Item: nestedJSON(depth)}}}}
		if good {
			d.mustApply(txn)
		} else {
			d.wantFailure(kv.FailNotAList, txn)
		}
	}
}
