//go:build full

package sim

import (
	"bytes"
	"strings"
	"testing"

	"paxos/test/support/testutil"
)

// These tests of the simulator itself need many seeds.

func TestSameSeedGivesTheSameRunByteForByte(t *testing.T) {
	traceOf := func(seed uint64) []byte {
		s := Draw(seed)
		var b bytes.Buffer
		if r := Run(&s, &b); len(r.Objections) > 0 {
			t.Fatal(r.Objections[0])
		}
		return b.Bytes()
	}
	for seed := uint64(1); seed <= testutil.Size[uint64](4, 15); seed++ {
		first, second := traceOf(seed), traceOf(seed)
		if !bytes.Equal(first, second) {
			a, b := strings.Split(string(first), "\n"), strings.Split(string(second), "\n")
			for i := range a {
				if i >= len(b) || a[i] != b[i] {
					t.Fatalf("seed %d, line %d:\n%s\n%s", seed, i+1, a[i], b[min(i, len(b)-1)])
				}
			}
		}
		if len(first) < 10_000 {
			t.Errorf("seed %d: the trace has only %d bytes", seed, len(first))
		}
	}
}
