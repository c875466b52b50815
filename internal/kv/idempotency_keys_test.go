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

// maxGeneratedKeys is how many generated idempotency keys (paxos.CallKeyPrefix) the machine remembers.
const maxGeneratedKeys = 300

// add applies count commands in one slot.
func (b *keyTestbed) add(count int) {
	var commands []paxos.Command
	for range count {
		n := len(b.slots)
		b.slots[n] = b.m.Applied()
		c := paxos.Command{Session: 1, Sequence: paxos.Sequence(2000 + n), Confirmed: paxos.Sequence(2000 + n),
			Admitted: b.m.Applied(), Key: numberedKey(n), Body: kv.Append("v")}
		if n%9 == 0 {
			c.Body = kv.BurnKey(c.Key) // burns its own key, and so counts as applied
		}
		commands = append(commands, c)
	}
	b.apply(1, commands...)
}

// numberedKey returns a generated key for even n, and a user's key for odd n. Some keys are long, so that the table's
// pages fill quickly.
func numberedKey(n int) string {
	long := ""
	if n%29 > 27 {
		long = strings.Repeat("x", 40<<10)
	}
	return fmt.Sprint([]string{"call-", "mine-"}[n%2], n, long)
}

// checkOutcomes verifies the outcomes that a state has for the first n keys: it must know all users' keys, and the last
// maxGeneratedKeys generated keys.
func checkOutcomes(state interface {
	Outcome(string) (paxos.Outcome, bool)
}, slots map[int]paxos.Slot, n int) error {
	for i := range n + 1 {
		o, known := state.Outcome(numberedKey(i))
		if want := i < n && (i%2 == 1 || i >= n-2*maxGeneratedKeys); known != want ||
			known && (o.Slot != slots[i] || o.Verdict != paxos.Applied) {
			return fmt.Errorf("after %d keys, Outcome(%.20s) = %+v, %v; want known: %v",
				n, numberedKey(i), o, known, want)
		}
	}
	return nil
}

// Each state finds exactly its own keys, even if hashes collide. That holds for old Views, and for machines that were
// restored from them.
func TestIdempotencyKeysAreIsolatedBetweenStates(t *testing.T) {
	for _, hashes := range []uint32{1, 8, 1 << 31} {
		t.Run(fmt.Sprint(hashes), func(t *testing.T) {
			kv.ForceHashCollisions(t, hashes)
			var readers errgroup.Group
			defer func() { _ = readers.Wait() }() // before the cleanup restores the hashes
			newKeyTestbed := func(m *kv.Machine, slots map[int]paxos.Slot) *keyTestbed {
				m.LimitKeys(math.MaxInt, maxGeneratedKeys, math.MaxInt)
				return &keyTestbed{&testbed{t, m}, slots}
			}
			checkAndAdvance := func(b *keyTestbed) {
				view, slots, n, encoded := b.m.View(), maps.Clone(b.slots), len(b.slots), encodeState(t, b.m)
				readers.Go(func() error { // while the machine applies more slots
					var again bytes.Buffer
					if _, err := view.WriteTo(&again); err != nil || !bytes.Equal(again.Bytes(), encoded) {
						return fmt.Errorf("the state of %d keys has changed: %v", n, err)
					}
					return checkOutcomes(view, slots, n)
				})
				b.add(1 + 37*n%110)
				if err := checkOutcomes(b.m, b.slots, len(b.slots)); err != nil {
					t.Fatal(err)
				}
			}
			b := newKeyTestbed(newTestbed(t).m, map[int]paxos.Slot{})
			for range 10 {
				checkAndAdvance(b)
				m := kv.New()
				if err := m.Restore(b.m.View()); err != nil {
					t.Fatal(err)
				}
				other := newKeyTestbed(m, maps.Clone(b.slots))
				other.add(3) // from here on, its keys have other slots
				for range 2 {
					checkAndAdvance(other)
				}
			}
			if err := readers.Wait(); err != nil {
				t.Fatal(err)
			}
			checkRoundTrip(t, b.m)
		})
	}
}
