package kv_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"runtime"
	"strings"
	"sync"
	"testing"
	"testing/iotest"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"paxos/internal/kv"
	"paxos/paxos"
)

// anyCommand draws a command of any kind, in any session.
func (g *generator) anyCommand(m *kv.Machine) paxos.Command {
	c := paxos.Command{Session: paxos.SessionID(1 + g.random.Below(3)),
		Sequence: paxos.Sequence(1 + g.random.Below(400)),
		Admitted: m.Applied(), Key: g.pick("", "", "k1", "k2", "k3", "call-1", "call-2")}
	lease := kv.LeaseID(g.random.Below(4))
	queue, name := kv.Queue(g.random.Below(2)), g.pick("q", "r")
	token := m.Revision() - kv.Revision(min(g.random.Below(10), int(m.Revision())))
	if places := m.Queue(queue, name); len(places) > 0 && g.oneIn(2) {
		token = places[0].Token
	}
	switch g.random.Below(14) {
	case 0:
		c.Body = kv.Encode(kv.Grant{ID: lease, TTL: paxos.LogTime(500 + g.random.Below(5*hour))})
	case 1:
		c.Body = kv.Encode(kv.KeepAlive{ID: lease})
	case 2:
		c.Body = kv.Encode(kv.Revoke{ID: lease})
	case 3, 4:
		c.Body = kv.Encode(kv.Acquire{Queue: queue, Name: name, Lease: lease, TTL: hour, Value: g.value()})
	case 5:
		c.Body = kv.Encode(kv.Release{Queue: queue, Name: name, Token: token})
	case 6:
		c.Body = kv.Encode(kv.Proclaim{Queue: queue, Name: name, Token: token, Value: g.value()})
	case 7:
		c.Body = kv.Encode(kv.Txn{Fences: []kv.Fence{{Lock: name, Token: token}}, Then: g.txn(2, m.Revision()).Then})
	case 8:
		c.Body = kv.Encode(kv.Compact{Revision: token})
	case 9:
		c.Body = kv.Append(g.value())
	case 10:
		c.Body = kv.Encode(kv.Open{})
	case 11:
		c.Body = kv.Burn(paxos.CommandName{Session: paxos.SessionID(1 + g.random.Below(4)),
			Sequence: paxos.Sequence(1 + g.random.Below(400))})
	case 12:
		c.Body = kv.BurnKey(g.pick("k1", "k4", "call-1", "call-3"))
	default:
		c.Body = kv.Encode(g.txn(1, m.Revision()))
	}
	if chores := m.Chores(m.Time()+hour, kv.History{Revisions: 20, Bytes: 4000}); len(chores) > 0 && g.oneIn(4) {
		c.Session, c.Key, c.Body = 0, "", chores[g.random.Below(len(chores))]
	}
	return c
}

func TestRestoredMachineBehavesLikeOriginal(t *testing.T) {
	checkWithFewerInputs(t, func(t *rapid.T) {
		g := generator{paxos.Dice(rapid.Uint64().Draw(t, "seed"))}
		options := kv.Options{SnapshotBytes: 3000, SnapshotSlots: 20}
		original, restored := newTestbed(t, options), newTestbed(t, options)
		results, sessions := 100+g.random.Below(2)*900, 3+g.random.Below(2)
		for _, b := range []*testbed{original, restored} {
			b.m.LimitKeys(2, 1, 1<<20)
			b.m.LimitSessions(results, sessions)
		}
		var views []*kv.View
		var written [][]byte
		time, due := paxos.LogTime(0), 0
		for range 150 {
			if g.oneIn(6) {
				time += paxos.LogTime(g.random.Below(4 * hour))
			}
			var commands []paxos.Command
			for range g.random.Below(4) {
				commands = append(commands, g.anyCommand(original.m))
			}
			a, b := original.apply(time, commands...), restored.apply(time, commands...)
			if diff := cmp.Diff(a, b); diff != "" {
				t.Fatal(diff)
			}
			if original.m.SnapshotDue() != restored.m.SnapshotDue() {
				t.Fatal("the machines take snapshots at different slots")
			} else if original.m.SnapshotDue() {
				due++
			}
			switch g.random.Below(20) {
			case 0:
				views, written = append(views, original.m.View()), append(written, original.encodedState())
			case 1:
				v, err := kv.Read(bytes.NewReader(original.encodedState()))
				if err != nil {
					t.Fatal(err)
				}
				if err := restored.m.Restore(v); err != nil {
					t.Fatal(err)
				}
			case 2:
				if err := restored.m.Restore(original.m.Freeze()); err != nil {
					t.Fatal(err)
				}
			case 3:
				checkRoundTrip(t, original.m)
			}
		}
		if !bytes.Equal(original.encodedState(), restored.encodedState()) {
			t.Fatal("equal logs gave states that are not equal")
		}
		for i, v := range views {
			var now bytes.Buffer
			if _, err := v.WriteTo(&now); err != nil || !bytes.Equal(now.Bytes(), written[i]) {
				t.Fatalf("a view changed after it was taken (%v)", err)
			}
		}
		if due < 4 {
			t.Fatalf("a snapshot was due %d times, want at least 4", due)
		}
	})
}

// newFilledTestbed returns a testbed with keys, leases, a lock, and a history that is partly compacted but not yet
// freed.
func newFilledTestbed(t rapid.TB) *testbed {
	b := newTestbed(t)
	sequence := paxos.Sequence(0)
	do := func(time paxos.LogTime, command any) {
		sequence++
		b.applyOne(time, paxos.Command{Session: 1, Sequence: sequence, Confirmed: sequence - min(sequence, 5),
			Body: kv.Encode(command)})
	}
	do(1, kv.Grant{ID: 9, TTL: hour})
	do(1, kv.Acquire{Queue: kv.Locks, Name: "l", TTL: hour, Value: "me"})
	for i := range 700 {
		do(2, kv.Txn{Then: []kv.Op{{Put: &kv.Put{Key: fmt.Sprint("k", i%5), Value: fmt.Sprint(i), Lease: kv.LeaseID(i % 2 * 9)}}}})
	}
	do(3, kv.Txn{Then: []kv.Op{{Delete: &kv.Delete{Span: kv.Span{Key: "k1"}}}}})
	b.apply(3, withKey(appendCommand(2, 1, "a value"), "key"),
		paxos.Command{Session: 2, Sequence: 2, Body: kv.BurnKey("burnt")})
	do(4, kv.Compact{Revision: 600})
	return b
}

func TestSnapshotRoundTripDuringCompaction(t *testing.T) {
	b := newFilledTestbed(t)
	full := b.m.ChangeCount()
	for range 6 {
		checkRoundTrip(t, b.m)
		v, err := kv.Read(bytes.NewReader(b.encodedState()))
		if err != nil {
			t.Fatal(err)
		}
		again := newTestbed(t)
		if err := again.m.Restore(v); err != nil {
			t.Fatal(err)
		}
		for _, r := range []kv.Revision{600, 601, 650} { // reads do not depend on how much history is freed
			for _, m := range []*kv.Machine{b.m, again.m} {
				if res, fail := m.Range(kv.Range{Span: kv.Prefix("k"), Revision: r}); fail != nil || res.Count != 5 {
					t.Fatalf("Range = %+v, %v; want 5 keys", res, fail)
				}
			}
		}
		if _, fail := again.m.Range(kv.Range{Span: kv.Prefix("k"), Revision: 599}); fail == nil || fail.Code != kv.FailCompacted {
			t.Fatalf("Range at a compacted revision fails with %v, want FailCompacted", fail)
		}
		b.apply(5)
		again.apply(5)
		if !bytes.Equal(b.encodedState(), again.encodedState()) {
			t.Fatal("the original and the restored machine freed their history differently")
		}
	}
	if held := b.m.ChangeCount(); held >= full || held < 100 || held > 120 {
		t.Errorf("the history has %d of %d changes left, want 100 to 120", held, full)
	}
}

func TestViewIsReadableDuringApply(t *testing.T) {
	b := newFilledTestbed(t)
	want := b.encodedState()
	var all sync.WaitGroup
	for range 2 {
		v := b.m.View()
		all.Go(func() {
			for range 5 {
				var got bytes.Buffer
				if _, err := v.WriteTo(&got); err != nil || !bytes.Equal(got.Bytes(), want) {
					t.Error("a view has changed", err)
				}
				if list, _, fail := v.Events(600, kv.Prefix("k"), 0, 0, true); fail != nil || len(list) == 0 {
					t.Error(fail)
				}
				_, _ = v.Range(kv.Range{Span: kv.Prefix(""), Revision: 650})
				_, _ = v.Range(kv.Range{Span: kv.Prefix(""), Limit: 2})
				if m := kv.New(); m.Restore(v) != nil {
					t.Error("Restore of the view failed")
				}
			}
		})
	}
	for i := range 2000 {
		b.applyOne(10, paxos.Command{Session: 2, Sequence: paxos.Sequence(2 + i), Confirmed: paxos.Sequence(i),
			Admitted: b.m.Applied(), Key: fmt.Sprint(i),
			Body: kv.Encode(kv.Txn{Then: []kv.Op{{Put: &kv.Put{Key: fmt.Sprint("k", i%9), Value: "x"}}, {Delete: &kv.Delete{Span: kv.Span{Key: "m"}}}}})})
	}
	all.Wait()
}

// Several machines may be restored from one View at the same time. The View must not change, and the race detector must
// find nothing.
func TestRestoreFromOneViewConcurrently(t *testing.T) {
	b := newFilledTestbed(t)
	v, want := b.m.View(), b.encodedState()
	var all sync.WaitGroup
	for range 4 {
		all.Go(func() {
			m := kv.New()
			if err := m.Restore(v); err != nil {
				t.Error(err)
				return
			}
			m.Apply(paxos.Entry{Slot: m.Applied(), Value: paxos.Value{Time: v.Time() + 1, Commands: []paxos.Command{{Session: 1, Sequence: 9999, Admitted: v.Applied(), Body: kv.Encode(kv.Txn{Then: []kv.Op{{Put: &kv.Put{Key: "k1", Value: "y"}}}})}}}})
			var got bytes.Buffer
			if _, err := m.View().WriteTo(&got); err != nil || bytes.Equal(got.Bytes(), want) {
				t.Error("nothing was written after the restore", err)
			}
		})
	}
	all.Wait()
	if !bytes.Equal(b.encodedState(), want) {
		t.Error("the view has changed")
	}
	var got bytes.Buffer
	if _, err := v.WriteTo(&got); err != nil || !bytes.Equal(got.Bytes(), want) {
		t.Error("the view has changed", err)
	}
}

func TestReadRefusesMalformedState(t *testing.T) {
	encoded := newFilledTestbed(t).encodedState()
	for n := range encoded[:1000] {
		if _, err := kv.Read(bytes.NewReader(encoded[:n])); !errors.Is(err, kv.ErrFormat) {
			t.Fatalf("Read of the first %d bytes = %v, want ErrFormat", n, err)
		}
	}
	for name, b := range map[string][]byte{
		"a byte too many": append(bytes.Clone(encoded), 0), "another version": append([]byte("kv\x02"), encoded[3:]...),
		"cut short": encoded[:len(encoded)-1],
	} {
		if _, err := kv.Read(bytes.NewReader(b)); !errors.Is(err, kv.ErrFormat) {
			t.Errorf("%s: Read = %v, want ErrFormat", name, err)
		}
	}
	for i := 0; i < len(encoded); i += 1 + i/500 {
		bad := bytes.Clone(encoded)
		bad[i] ^= byte(1 + i%255)
		v, err := kv.Read(bytes.NewReader(bad))
		if err != nil {
			continue
		}
		var again bytes.Buffer
		if _, err := v.WriteTo(&again); err != nil || !bytes.Equal(again.Bytes(), bad) {
			t.Fatalf("with byte %d altered, Read accepts a state that WriteTo encodes differently", i)
		}
	}
}

func TestReadAndWriteToReturnIOErrors(t *testing.T) {
	b, broken := newFilledTestbed(t), errors.New("I/O error")
	if _, err := kv.Read(io.MultiReader(bytes.NewReader(b.encodedState()[:100]),
		iotest.ErrReader(broken))); !errors.Is(err, broken) {
		t.Error(err)
	}
	if _, err := kv.Read(io.MultiReader(bytes.NewReader(b.encodedState()), iotest.ErrReader(broken))); !errors.Is(err,
		broken) {
		t.Error(err)
	}
	if v, err := kv.Read(iotest.OneByteReader(bytes.NewReader(b.encodedState()))); err != nil ||
		v.Applied() != b.m.Applied() {
		t.Error(err)
	}
	if n, err := b.m.View().WriteTo(failingWriter{broken}); !errors.Is(err, broken) || n != 7 {
		t.Error(n, err)
	}
}

// failingWriter is a writer that fails after seven bytes.
type failingWriter struct{ err error }

func (f failingWriter) Write([]byte) (int, error) { return 7, f.err }

func TestReadAllocatesLittleForFalseLength(t *testing.T) {
	falseLength := append([]byte("kv\x03"), 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x7f)
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	if _, err := kv.Read(bytes.NewReader(falseLength)); !errors.Is(err, kv.ErrFormat) {
		t.Error(err)
	}
	runtime.ReadMemStats(&after)
	if n := after.TotalAlloc - before.TotalAlloc; n > 1<<20 {
		t.Errorf("%d bytes were allocated", n)
	}
}

func TestSnapshotIsDueAfterSlotsOrBytes(t *testing.T) {
	for name, o := range map[string]kv.Options{"slots": {SnapshotSlots: 5}, "bytes": {SnapshotBytes: 5 * 1068}} {
		b := newTestbed(t, o)
		got := ""
		for i := range 15 {
			b.applyOne(1, appendCommand(1, paxos.Sequence(i+1), strings.Repeat("v", 1000))) // 1,068 bytes
			got += map[bool]string{true: "!", false: "."}[b.m.SnapshotDue()]
		}
		if want := "....!....!....!"; got != want {
			t.Errorf("%s: due at %s, want %s", name, got, want)
		}
	}
}

// Learners with different SnapshotBytes still take a snapshot together at every multiple of SnapshotSlots.
func TestSnapshotSlotsAlignDespiteDifferentOptions(t *testing.T) {
	a := newTestbed(t, kv.Options{SnapshotSlots: 50, SnapshotBytes: 9 * 1068})
	b := newTestbed(t, kv.Options{SnapshotSlots: 50, SnapshotBytes: 4 * 1068})
	applyToBoth := func(i int) (bool, bool) {
		for _, bed := range []*testbed{a, b} {
			bed.applyOne(1, appendCommand(1, paxos.Sequence(i), strings.Repeat("v", 1000)))
		}
		return a.m.SnapshotDue(), b.m.SnapshotDue()
	}
	for i := range 30 {
		applyToBoth(i + 1)
	}
	if err := b.m.Restore(a.m.View()); err != nil { // as after a start with the other options
		t.Fatal(err)
	}
	for i := 31; a.m.Applied() <= 100; i++ {
		if one, other := applyToBoth(i); (a.m.Applied()-1)%50 == 0 && (!one || !other) {
			t.Errorf("slot %d: SnapshotDue = %v and %v, want true at both", a.m.Applied()-1, one, other)
		}
	}
}

// A large state is saved less often, so that snapshots do not write much more than the log does. But the log between
// two snapshots, which acceptors must hold, never exceeds twice SnapshotBytes.
func TestSnapshotOfLargeStateIsDueLater(t *testing.T) {
	const snapshotBytes = 10_000
	b := newTestbed(t, kv.Options{SnapshotBytes: snapshotBytes})
	value := strings.Repeat("v", 1000)
	logBytes, longest, lastSnapshot := 0, 0, 0
	for i := range 700 {
		command := appendCommand(1, paxos.Sequence(i+1), value)
		command.Confirmed = command.Sequence
		b.applyOne(1, command)
		logBytes += paxos.Value{Commands: []paxos.Command{command}}.Size()
		if !b.m.SnapshotDue() {
			continue
		}
		if state := b.m.Sizes().StoredBytes; lastSnapshot > 0 && logBytes < min(state/4, 2*snapshotBytes) {
			t.Fatalf("after %d bytes of log a state of %d bytes is written", logBytes, state)
		}
		longest, lastSnapshot, logBytes = max(longest, logBytes), i, 0
	}
	if longest < 2*snapshotBytes || longest > 2*snapshotBytes+1100 {
		t.Errorf("the longest log between two snapshots has %d bytes, not twice %d", longest, snapshotBytes)
	}
}
