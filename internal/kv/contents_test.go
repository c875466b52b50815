package kv_test

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"paxos/internal/kv"
	"paxos/paxos"
)

// A kv.Counter counts the keys, leases and other objects of an encoded state while the state is written to it.

// countContents writes a state to a Counter, in pieces of the given size.
func countContents(state []byte, piece int) (kv.Contents, error) {
	var c kv.Counter
	for len(state) > 0 {
		n := min(piece, len(state))
		if got, err := c.Write(state[:n]); err != nil || got != n {
			return kv.Contents{}, fmt.Errorf("%d of %d bytes: %w", got, n, err)
		}
		state = state[n:]
	}
	return c.Contents()
}

// contentsOf computes the Contents through the methods of a View.
func contentsOf(v *kv.View) kv.Contents {
	sizes := v.Sizes()
	c := kv.Contents{Slot: v.Applied() - 1, Revision: v.Revision(), Compacted: v.Compacted(), Keys: sizes.Keys,
		Values: v.Count(), Leases: sizes.Leases, Sessions: sizes.Sessions, IdempotencyKeys: sizes.IdempotencyKeys}
	for prefix, n := range map[string]*int{"locks/": &c.Locks, "elections/": &c.Elections} {
		names := map[string]bool{}
		all, _ := v.Range(kv.Range{Span: kv.Prefix(prefix)})
		for _, key := range all.KVs {
			names[strings.Split(key.Key, "/")[1]] = true
		}
		*n = len(names)
	}
	return c
}

func TestCounterMatchesView(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		g := generator{paxos.Dice(rapid.Uint64().Draw(t, "seed"))}
		b := newTestbed(t)
		time := paxos.LogTime(0)
		for range 60 {
			time += paxos.LogTime(g.random.Below(hour))
			var commands []paxos.Command
			for range g.random.Below(4) {
				commands = append(commands, g.anyCommand(b.m))
			}
			b.apply(time, commands...)
		}
		want := contentsOf(b.m.View())
		for _, piece := range []int{1, 7, 100, 1 << 20} {
			got, err := countContents(b.encodedState(), piece)
			if diff := cmp.Diff(want, got); diff != "" {
				t.Fatalf("in pieces of %d bytes: %v, %s", piece, err, diff)
			}
		}
	})
}

func TestCounterHandlesLongKeysAndValues(t *testing.T) {
	b := newTestbed(t)
	for i, size := range []int{1, 100, 4096, 65536} {
		for j := range 3 {
			key := string(rune('a'+j)) + strings.Repeat("k", size-1)
			value := strings.Repeat("v", size*i*10)
			txn := kv.Txn{Then: []kv.Op{{Put: &kv.Put{Key: key, Value: value}}}}
			b.applyOne(1, paxos.Command{Session: 1, Sequence: paxos.Sequence(3*i + j + 1), Body: kv.Encode(txn)})
		}
	}
	for _, piece := range []int{1, 1000, 1 << 16, 1 << 30} {
		if got, err := countContents(b.encodedState(), piece); err != nil || got.Keys != 12 {
			t.Errorf("in pieces of %d bytes: Contents = %+v, %v; want 12 keys", piece, got, err)
		}
	}
}

func TestCounterRefusesIncompleteState(t *testing.T) {
	encoded := newFilledTestbed(t).encodedState()
	for _, n := range []int{0, 1, 3, 4, 20, 1000, len(encoded) / 4} {
		var c kv.Counter
		_, _ = c.Write(encoded[:n])
		if _, err := c.Contents(); !errors.Is(err, kv.ErrFormat) {
			t.Errorf("Contents of the first %d bytes = %v, want ErrFormat", n, err)
		}
	}
	var c kv.Counter
	if _, err := c.Write(append([]byte("kv\x02"), encoded[3:]...)); !errors.Is(err, kv.ErrFormat) {
		t.Errorf("Write of an unknown format = %v, want ErrFormat", err)
	}
	for i := 0; i < len(encoded); i += 1 + i/500 { // no damage may cause a panic or an endless loop
		bad := bytes.Clone(encoded)
		bad[i] ^= byte(1 + i%255)
		var c kv.Counter
		_, _ = c.Write(bad)
		_, _ = c.Contents()
	}
}
