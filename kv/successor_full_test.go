//go:build full

package kv_test

import (
	"bytes"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"paxos/kv"
	"paxos/paxos"
)

func TestANewClusterBeginsWithAllThatIsInAState(t *testing.T) {
	checkBriefly(t, func(t *rapid.T) {
		d := dealer{paxos.Dice(rapid.Uint64().Draw(t, "luck"))}
		b := newBook(t)
		time := paxos.LogTime(0)
		for range 100 {
			if d.chance(6) {
				time += paxos.LogTime(d.luck.Below(4 * hour))
			}
			b.apply(time, d.anything(b.m), d.anything(b.m))
		}
		old, before := b.m.View(), b.state()
		var file bytes.Buffer
		if _, err := old.Successor(0).WriteTo(&file); err != nil {
			t.Fatal(err)
		}
		next, err := kv.Read(bytes.NewReader(file.Bytes())) // which is strict
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(all(t, old), all(t, next)); diff != "" {
			t.Fatal(diff)
		}
		if next.Applied() != old.Applied()+kv.Ahead || next.Revision() != old.Revision()+kv.Ahead ||
			next.Compacted() != next.Revision() {
			t.Fatalf("applied %d, revision %d, compacted %d", next.Applied(), next.Revision(), next.Compacted())
		}
		if next.History() != next.Sizes().Keys {
			t.Fatalf("%d changes are held of %d keys", next.History(), next.Sizes().Keys)
		}
		if !bytes.Equal(before, b.state()) {
			t.Fatal("the old state has changed")
		}
		// The old cluster may have gone on: whoever comes from there is told.
		for _, lost := range []kv.Revision{1, old.Revision(), old.Revision() + 1, old.Revision() + kv.Ahead - 1} {
			if _, _, fail := next.Events(lost, kv.Prefix(""), 0, 0, false); fail == nil ||
				fail.Code != kv.FailCompacted {
				t.Fatalf("a watch from revision %d gets %v", lost, fail)
			}
		}
		machine := newBook(t)
		if err := machine.m.Restore(next); err != nil {
			t.Fatal(err)
		}
		for range 20 { // and life goes on
			machine.apply(time, d.anything(machine.m))
			mustComeBack(t, machine.m)
		}
	})
}
