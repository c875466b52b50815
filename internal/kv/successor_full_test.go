//go:build full

package kv_test

import (
	"bytes"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"paxos/internal/kv"
	"paxos/paxos"
)

// Successor returns the first state of a cluster that is restored from a backup. Its slot and revision jump ahead, by a
// fixed distance if the clock is 0, and its history is dropped. All else must stay.
func TestSuccessorKeepsAllData(t *testing.T) {
	checkWithFewerInputs(t, func(t *rapid.T) {
		g := generator{paxos.Dice(rapid.Uint64().Draw(t, "seed"))}
		b := newTestbed(t)
		time := paxos.LogTime(0)
		for range 100 {
			if g.oneIn(6) {
				time += paxos.LogTime(g.random.Below(4 * hour))
			}
			b.apply(time, g.anyCommand(b.m), g.anyCommand(b.m))
		}
		old, before := b.m.View(), b.encodedState()
		var file bytes.Buffer
		if _, err := old.Successor(0).WriteTo(&file); err != nil {
			t.Fatal(err)
		}
		next, err := kv.Read(bytes.NewReader(file.Bytes())) // Read validates the state
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(visibleState(t, old), visibleState(t, next)); diff != "" {
			t.Fatal(diff)
		}
		if next.Applied() != old.Applied()+kv.SuccessorJump || next.Revision() != old.Revision()+kv.SuccessorJump ||
			next.Compacted() != next.Revision() {
			t.Fatalf("applied %d, revision %d, compacted %d", next.Applied(), next.Revision(), next.Compacted())
		}
		if next.ChangeCount() != next.Sizes().Keys {
			t.Fatalf("the state has %d changes, want one for each of its %d keys",
				next.ChangeCount(), next.Sizes().Keys)
		}
		if !bytes.Equal(before, b.encodedState()) {
			t.Fatal("the old state has changed")
		}
		// The old cluster may have applied more revisions. A watch from any of them must fail.
		for _, lost := range []kv.Revision{
			1, old.Revision(), old.Revision() + 1, old.Revision() + kv.SuccessorJump - 1,
		} {
			if _, _, fail := next.Events(lost, kv.Prefix(""), 0, 0, false); fail == nil ||
				fail.Code != kv.FailCompacted {
				t.Fatalf("a watch from revision %d gets %v", lost, fail)
			}
		}
		machine := newTestbed(t)
		if err := machine.m.Restore(next); err != nil {
			t.Fatal(err)
		}
		for range 20 { // the new cluster can apply commands
			machine.apply(time, g.anyCommand(machine.m))
			checkRoundTrip(t, machine.m)
		}
	})
}
