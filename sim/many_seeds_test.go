//go:build full

package sim

import (
	"bytes"
	"strings"
	"testing"

	"paxos/test/support/testutil"
)

// These tests of the simulator itself need many seeds.

func TestASeedGivesTheSameWorldByteForByte(t *testing.T) {
	conversation := func(seed uint64) []byte {
		s := Draw(seed)
		var b bytes.Buffer
		if r := Run(&s, &b); len(r.Objections) > 0 {
			t.Fatal(r.Objections[0])
		}
		return b.Bytes()
	}
	for seed := uint64(1); seed <= testutil.Size[uint64](4, 15); seed++ {
		first, second := conversation(seed), conversation(seed)
		if !bytes.Equal(first, second) {
			a, b := strings.Split(string(first), "\n"), strings.Split(string(second), "\n")
			for i := range a {
				if i >= len(b) || a[i] != b[i] {
					t.Fatalf("seed %d, line %d:\n%s\n%s", seed, i+1, a[i], b[min(i, len(b)-1)])
				}
			}
		}
		if len(first) < 10_000 {
			t.Errorf("seed %d: a conversation of %d bytes", seed, len(first))
		}
	}
}

// A fault is counted only if there was something to do it to.
func TestEveryFaultOfMembersHappensAndHasItsEffect(t *testing.T) {
	var all Counts
	missing := func() (list []string) {
		for _, m := range memberMixture {
			if all.Faults[m.kind] == 0 {
				list = append(list, string(m.kind))
			}
		}
		for what, n := range map[string]int64{
			"a complete change": all.Completed, "a disk healed": all.Healed, "a disk put aside": all.PutAside,
			"a cluster recovered": all.Recovered,
		} {
			if n == 0 {
				list = append(list, what)
			}
		}
		return list
	}
	for seed := uint64(1); seed <= 200 && len(missing()) > 0; seed++ {
		s := DrawChanging(seed)
		r := Run(&s, nil)
		if len(r.Objections) > 0 {
			t.Fatalf("seed %d: %v", seed, r.Objections[0])
		}
		all.Add(r.Counts)
	}
	if list := missing(); len(list) > 0 {
		t.Errorf("this did not happen: %q", list)
	}
}
