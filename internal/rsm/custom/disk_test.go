package custom

import (
	"bytes"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"paxos/paxos"
	"paxos/test/support/testutil"
)

// applyNext applies the next slot of the reference log to m. It returns an error unless m behaves like the in-memory
// machine that produced the log.
func (h *referenceLog) applyNext(m *Machine) error {
	want := h.slots[m.Applied()-1]
	outcomes, err := m.Apply(want.entry)
	switch check := m.Checkpoint(); {
	case err != nil:
		return err
	case !slices.EqualFunc(outcomes, want.outcomes, func(a, b paxos.Outcome) bool {
		return a.Verdict == b.Verdict && a.Slot == b.Slot && a.Position == b.Position && bytes.Equal(a.Result, b.Result)
	}):
		return fmt.Errorf("slot %d has other outcomes", want.entry.Slot)
	case !reflect.DeepEqual(m.state.ownState, want.state):
		return fmt.Errorf("slot %d leads to %+v, want %+v", want.entry.Slot, m.state.ownState, want.state)
	case check.Slot == want.checkpoint.Slot && check.Digest != want.checkpoint.Digest:
		return fmt.Errorf("slot %d has another checkpoint", check.Slot)
	}
	return nil
}

// fullStates returns the full state of a DiskMachine after each slot.
func (h *referenceLog) fullStates(disk *diskHashChain) (states []*State) {
	var m *Machine
	m = newMachine(disk, func() paxos.Slot { return m.Applied() - 2 })
	for range h.slots {
		testutil.Must(h.t, h.applyNext(m))
		s, err := saveAndLoad(m.Freeze())
		testutil.Must(h.t, err)
		m.FreezePartial()
		states = append(states, s)
	}
	return states
}

func TestDiskMachineThatDoesNotMatchTheLogIsRefused(t *testing.T) {
	h, other := newReferenceLog(t, paxos.LeadVersion), newReferenceLog(t, paxos.LeadVersion)
	for range 8 {
		h.appendSlot(0, h.newCommand("", Bundle([]byte("a"))))
	}
	other.appendSlot(0, other.newCommand("", Bundle([]byte("b"))))
	ahead, foreign := newDiskChain(), newDiskChain()
	partial := h.fullStates(ahead)[2]
	partial.data = nil
	other.fullStates(foreign)
	m := newMachine(foreign, noSnapshot)
	for want, err := range map[string]error{
		"had made 2 durable":         newMachine(newDiskChain(), noSnapshot).Restore(partial),
		"no receipt for command 3":   newMachine(ahead, noSnapshot).Restore(partial),
		"no receipt for command 1":   newMachine(ahead, noSnapshot).Start(),
		"use OpenDisk":               newMachine(&hashChain{}, nil).Restore(partial),
		"1 is not that of the log; ": errors.Join(m.Start(), h.applyNext(m), h.applyNext(m)),
	} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

// The idempotency keys in the log expire, and are used again.
func TestStateFrozenDuringReplayHasTheLatestOutcomeOfEachKey(t *testing.T) {
	for seed := range uint64(8) {
		h, disk := newRandomLog(t, seed), newDiskChain()
		m := newMachine(disk, noSnapshot)
		for range h.slots {
			testutil.Must(t, h.applyNext(m))
		}
		testutil.Must(t, m.Commit())
		m = newMachine(disk, noSnapshot)
		testutil.Must(t, m.Start())
		s, err := saveAndLoad(m.Freeze())
		testutil.Must(t, err)
		for _, key := range []string{"0", "1", "2"} {
			got, _ := s.Outcome(key)
			if want, known := h.machine.Outcome(key); known && got.Slot != want.Slot {
				t.Errorf("seed %d: key %s has the outcome of slot %d, want %d", seed, key, got.Slot, want.Slot)
			}
		}
	}
}
