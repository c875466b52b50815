package kv_test

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"paxos/internal/kv"
	"paxos/paxos"
)

// Durations in log time, which counts milliseconds.
const (
	minute = 60 * 1000
	hour   = 60 * minute
	day    = 24 * hour
)

// testbed applies consecutive slots to a machine.
type testbed struct {
	t rapid.TB
	m *kv.Machine
}

// newTestbed returns a testbed that has opened sessions 1 to 9 in slot 0.
func newTestbed(t rapid.TB, options ...kv.Options) *testbed {
	b := &testbed{t, kv.New(options...)}
	opens := paxos.Entry{}
	for id := paxos.SessionID(1); id <= 9; id++ {
		opens.Value.Commands = append(opens.Value.Commands,
			paxos.Command{Session: id, Sequence: openSequence, Body: kv.Encode(kv.Open{})})
	}
	if _, err := b.m.Apply(opens); err != nil {
		t.Fatal(err)
	}
	return b
}

// openSequence is the sequence with which newTestbed opens sessions. Tests can use the lower ones.
const openSequence = 1000

// maintenanceCommand returns a command without a session, as learners propose it.
func maintenanceCommand(command any) paxos.Command {
	return paxos.Command{Sequence: 1, Body: kv.Encode(command)}
}

// apply applies the commands in the next slot, at the given log time.
func (b *testbed) apply(time paxos.LogTime, commands ...paxos.Command) []paxos.Outcome {
	b.t.Helper()
	outcomes, err := b.m.Apply(paxos.Entry{Slot: b.m.Applied(), Value: paxos.Value{Time: time, Commands: commands}})
	if err != nil {
		b.t.Fatal(err)
	}
	if len(outcomes) != len(commands) {
		b.t.Fatalf("%d outcomes for %d commands", len(outcomes), len(commands))
	}
	return outcomes
}

// applyOne applies a command alone in its slot.
func (b *testbed) applyOne(time paxos.LogTime, c paxos.Command) paxos.Outcome {
	b.t.Helper()
	return b.apply(time, c)[0]
}

func (b *testbed) encodedState() []byte {
	b.t.Helper()
	return encodeState(b.t, b.m)
}

// encodeState returns a machine's encoded state.
func encodeState(t fataler, m *kv.Machine) []byte {
	var to bytes.Buffer
	if n, err := m.View().WriteTo(&to); err != nil || n != int64(to.Len()) {
		t.Fatal(n, err)
	}
	return to.Bytes()
}

// fataler is what *testing.T and *rapid.T share.
type fataler interface{ Fatal(...any) }

func (b *testbed) values() (list []string) {
	page, _ := b.m.Values(0, 0, 1000)
	for _, v := range page {
		list = append(list, fmt.Sprintf("%d.%d:%s", v.Slot, v.Position, v.Value))
	}
	return list
}

// wantValues checks the log of values, the list to which appendCommand appends.
// Each entry has the form "slot.position:value".
func (b *testbed) wantValues(want ...string) {
	b.t.Helper()
	if got := b.values(); !slices.Equal(got, want) {
		b.t.Fatalf("the values are %v, want %v", got, want)
	}
}

// appendCommand returns a command that appends a value to the log of values.
func appendCommand(session paxos.SessionID, sequence paxos.Sequence, value string) paxos.Command {
	return paxos.Command{Session: session, Sequence: sequence, Admitted: 1, Client: "c1", Body: kv.Append(value)}
}

// withKey sets a command's idempotency key.
func withKey(c paxos.Command, key string) paxos.Command {
	c.Key = key
	return c
}

// withConfirmed makes a command say that its client needs no more outcomes of the sequences below the given one.
func withConfirmed(c paxos.Command, below paxos.Sequence) paxos.Command {
	c.Confirmed = below
	return c
}

// withAdmitted sets the slot at which a command was first submitted.
func withAdmitted(c paxos.Command, at paxos.Slot) paxos.Command {
	c.Admitted = at
	return c
}

// wantOutcome checks the verdict of an outcome, and the slot and position that it names.
func wantOutcome(t testing.TB, what string, got paxos.Outcome, verdict paxos.Verdict, slot paxos.Slot,
	position uint32) {
	t.Helper()
	if got.Verdict != verdict || got.Slot != slot || got.Position != position {
		t.Errorf("%s: %v at %d.%d, want %v at %d.%d", what, got.Verdict, got.Slot, got.Position, verdict, slot,
			position)
	}
}

func openCommand(session paxos.SessionID, admitted paxos.Slot) paxos.Command {
	return paxos.Command{Session: session, Sequence: 2000, Admitted: admitted, Body: kv.Encode(kv.Open{})}
}
