package kv_test

import (
	"bytes"
	"fmt"
	"maps"
	"math"
	"strings"
	"testing"

	"golang.org/x/sync/errgroup"

	"paxos/internal/kv"
	"paxos/paxos"
)

// keyTestbed applies commands that each have a new idempotency key.
type keyTestbed struct {
	*testbed
	slots map[int]paxos.Slot // where each key took effect
}

// keysHeld is the number of drawn keys that the machine remembers.
const keysHeld = 300

func (b *keyTestbed) add(many int) {
	var commands []paxos.Command
	for range many {
		n := len(b.slots)
		b.slots[n] = b.m.Applied()
		c := paxos.Command{Session: 1, Sequence: paxos.Sequence(2000 + n), Confirmed: paxos.Sequence(2000 + n), Admitted: b.m.Applied(), Key: keyNumber(n), Body: kv.Append("v")}
		if n%9 == 0 {
			c.Body = kv.BurnKey(c.Key) // burns its own key, and so counts as applied
		}
		commands = append(commands, c)
	}
	b.apply(1, commands...)
}

// keyNumber returns drawn and chosen keys in turn. Some are long, so that pages fill quickly.
func keyNumber(n int) string {
	long := ""
	if n%29 > 27 {
		long = strings.Repeat("x", 40<<10)
	}
	return fmt.Sprint([]string{"call-", "mine-"}[n%2], n, long)
}

// check verifies the outcomes that a state has for the first n keys.
func check(state interface {
	Outcome(string) (paxos.Outcome, bool)
}, slots map[int]paxos.Slot, n int) error {
	for i := range n + 1 {
		o, known := state.Outcome(keyNumber(i))
		if want := i < n && (i%2 == 1 || i >= n-2*keysHeld); known != want || known && (o.Slot != slots[i] || o.Verdict != paxos.Applied) {
			return fmt.Errorf("of %d keys, %.20s: %+v, %v", n, keyNumber(i), o, known)
		}
	}
	return nil
}

// Each state finds exactly its own keys, even if hashes collide. That holds for old Views, and for machines that were
// restored from them.
func TestIdempotencyKeysAreIsolatedBetweenStates(t *testing.T) {
	for _, hashes := range []uint32{1, 8, 1 << 31} {
		t.Run(fmt.Sprint(hashes), func(t *testing.T) {
			kv.ShareHashes(t, hashes)
			var readers errgroup.Group
			defer func() { _ = readers.Wait() }() // before the cleanup restores the hashes
			begin := func(m *kv.Machine, slots map[int]paxos.Slot) *keyTestbed {
				m.LimitKeys(math.MaxInt, keysHeld, math.MaxInt)
				return &keyTestbed{&testbed{t, m}, slots}
			}
			goOn := func(b *keyTestbed) {
				view, slots, n, text := b.m.View(), maps.Clone(b.slots), len(b.slots), stateOf(t, b.m)
				readers.Go(func() error { // while the machine applies more slots
					var again bytes.Buffer
					if _, err := view.WriteTo(&again); err != nil || !bytes.Equal(again.Bytes(), text) {
						return fmt.Errorf("the state of %d keys has changed: %v", n, err)
					}
					return check(view, slots, n)
				})
				b.add(1 + 37*n%110)
				if err := check(b.m, b.slots, len(b.slots)); err != nil {
					t.Fatal(err)
				}
			}
			b := begin(newTestbed(t).m, map[int]paxos.Slot{})
			for range 10 {
				goOn(b)
				m := kv.New()
				if err := m.Restore(b.m.View()); err != nil {
					t.Fatal(err)
				}
				other := begin(m, maps.Clone(b.slots))
				other.add(3) // from here on, its keys have other slots
				for range 2 {
					goOn(other)
				}
			}
			if err := readers.Wait(); err != nil {
				t.Fatal(err)
			}
			checkRoundTrip(t, b.m)
		})
	}
}
