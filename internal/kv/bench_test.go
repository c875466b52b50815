package kv_test

import (
	"fmt"
	"io"
	"strings"
	"testing"

	"paxos/internal/kv"
	"paxos/paxos"
)

// batchSize is the typical number of commands in a slot under load.
const batchSize = 64

// putWorkload applies puts as front ends send them: each reads its key back. The puts come from two sessions, which
// confirm them a few slots later, so that the machine can forget their results.
type putWorkload struct {
	*testbed
	keys     int
	withKeys bool // add idempotency keys, as the Go client does
	next     [2]paxos.Sequence
	count    int
	value    string
}

// newPutWorkload returns a workload that has already put each of its keys once.
func newPutWorkload(b testing.TB, keys int) *putWorkload {
	l := &putWorkload{testbed: newTestbed(b), keys: keys, value: strings.Repeat("v", 256)}
	for l.count < keys {
		l.applySlot(batchSize)
	}
	return l
}

// nextEntry returns the next slot, with the given number of puts to scattered keys.
func (l *putWorkload) nextEntry(commands int) paxos.Entry {
	e := paxos.Entry{Slot: l.m.Applied(), Value: paxos.Value{Time: 1, Commands: make([]paxos.Command, commands)}}
	for i := range e.Value.Commands {
		session := i * 2 / commands
		l.next[session]++
		l.count++
		key := fmt.Sprintf("key/%07d", l.count*7919%l.keys)
		t := kv.Txn{Then: []kv.Op{{Put: &kv.Put{Key: key, Value: l.value}}, {Range: &kv.Range{Span: kv.Span{Key: key}, KeysOnly: true}}}}
		e.Value.Commands[i] = paxos.Command{Session: paxos.SessionID(session + 1),
			Sequence:  l.next[session] + openSequence,
			Confirmed: max(l.next[session], 3*batchSize) - 3*batchSize + openSequence,
			Admitted:  e.Slot, Body: kv.Encode(t)}
		if l.withKeys { // a time and a random part
			e.Value.Commands[i].Key = fmt.Sprintf("%s%010d%016x", paxos.CallKeyPrefix, l.count/30, uint64(l.count)*0x9e3779b97f4a7c15)
		}
	}
	return e
}

// bundleBySession returns e with each session's commands in one bundle, as a command stream sends them.
func bundleBySession(e paxos.Entry) paxos.Entry {
	firstCommands := map[paxos.SessionID]*paxos.Command{}
	parts := map[paxos.SessionID]kv.Bundle{}
	var order []paxos.SessionID
	for _, c := range e.Value.Commands {
		if firstCommands[c.Session] == nil {
			firstCommands[c.Session], order = &c, append(order, c.Session)
		}
		parts[c.Session] = append(parts[c.Session], kv.Part{Key: c.Key, Body: c.Body})
	}
	e.Value.Commands = nil
	for _, session := range order {
		c := *firstCommands[session]
		c.Key, c.Body = "", kv.Encode(parts[session])
		e.Value.Commands = append(e.Value.Commands, c)
	}
	return e
}

func (l *putWorkload) applySlot(commands int) {
	if _, err := l.m.Apply(l.nextEntry(commands)); err != nil {
		l.t.Fatal(err)
	}
}

// benchmarkPuts applies slots of the given number of commands, and calls each after every slot. It reports the time per
// command, not per slot. withKeys adds idempotency keys, and bundles joins each session's commands into one.
func benchmarkPuts(b *testing.B, keys, commands int, withKeys, bundles bool, each func(i int, m *kv.Machine)) {
	l := newPutWorkload(b, keys)
	for l.withKeys = withKeys; withKeys && l.count < keys+300_000; {
		l.applySlot(batchSize)
	}
	entries := make([]paxos.Entry, b.N/commands+1)
	for i := range entries {
		entries[i] = l.nextEntry(commands)
		entries[i].Slot += paxos.Slot(i)
		for j := range entries[i].Value.Commands {
			entries[i].Value.Commands[j].Admitted = entries[i].Slot
		}
		if bundles {
			entries[i] = bundleBySession(entries[i])
		}
	}
	b.ReportAllocs()
	b.ResetTimer()
	for i := range entries {
		if _, err := l.m.Apply(entries[i]); err != nil {
			b.Fatal(err)
		}
		each(i, l.m)
	}
}

func BenchmarkApplyOfAPut(b *testing.B) {
	none := func(int, *kv.Machine) {}
	for _, keys := range []int{1_000, 200_000, 1_000_000} {
		b.Run(fmt.Sprintf("keys=%d", keys), func(b *testing.B) { benchmarkPuts(b, keys, batchSize, false, false, none) })
	}
	b.Run("keys=200000/alone", func(b *testing.B) { benchmarkPuts(b, 200_000, 1, false, false, none) })
	// "drawn" has the random idempotency keys that a client library generates.
	b.Run("keys=200000/drawn", func(b *testing.B) { benchmarkPuts(b, 200_000, batchSize, true, false, none) })
	b.Run("keys=200000/bundles", func(b *testing.B) { benchmarkPuts(b, 200_000, 4*batchSize, true, true, none) })
	b.Run("keys=200000/views", func(b *testing.B) {
		benchmarkPuts(b, 200_000, batchSize, false, false, func(_ int, m *kv.Machine) { m.View() })
	})
}

func BenchmarkWriteTo(b *testing.B) {
	l := newPutWorkload(b, 200_000)
	for b.Loop() {
		n, err := l.m.View().WriteTo(io.Discard)
		if err != nil {
			b.Fatal(err)
		}
		b.SetBytes(n)
	}
}
