package kv_test

import (
	"testing"

	"pgregory.net/rapid"

	"paxos/internal/kv"
	"paxos/paxos"
)

// View.Successor returns the first state of a cluster that is restored from a backup. The lost cluster may have gone on
// after that backup. So the successor's slots, revisions and lease ids jump ahead, by the clock, beyond any that the
// lost cluster can have used.

// visibleState returns all that users can read in a state, except its revision.
func visibleState(t rapid.TB, v *kv.View) (seen struct {
	Keys     []kv.KeyValue
	Values   []kv.Value
	Leases   []kv.LeaseInfo
	Queues   [][]kv.Place
	Outcomes []paxos.Outcome
	Time     paxos.LogTime
	Sizes    kv.Sizes
}) {
	t.Helper()
	res, fail := v.Range(kv.Range{Span: kv.Prefix("")})
	if fail != nil {
		t.Fatal(fail)
	}
	seen.Keys, seen.Time, seen.Sizes = res.KVs, v.Time(), v.Sizes()
	seen.Values, _ = v.Values(0, 0, 1<<20)
	for _, id := range v.Leases() {
		l, _ := v.Lease(id)
		seen.Leases = append(seen.Leases, l)
	}
	for _, name := range []string{"q", "r"} {
		seen.Queues = append(seen.Queues, v.Queue(kv.Locks, name), v.Queue(kv.Elections, name))
	}
	for _, key := range []string{"k1", "k2", "k3", "k4", "call-1", "call-2", "call-3"} {
		o, _ := v.Outcome(key)
		seen.Outcomes = append(seen.Outcomes, o)
	}
	for session := range paxos.SessionID(5) {
		for sequence := range paxos.Sequence(400) {
			o, _ := v.OutcomeOf(paxos.CommandName{Session: session, Sequence: sequence})
			seen.Outcomes = append(seen.Outcomes, o)
		}
	}
	seen.Sizes.Revisions, seen.Sizes.HistoryBytes, seen.Sizes.StateBytes = 0, 0, 0
	seen.Sizes.ChargedBytes, seen.Sizes.StoredBytes = 0, 0
	return seen
}

// restoredAt is a Unix time in microseconds.
const restoredAt = 1_800_000_000_000_000

// A restored cluster may be lost too. Its successor may come from the same backup, or from an older one.
func TestSuccessorExceedsEarlierSuccessors(t *testing.T) {
	const second, lostWrites = 1_000_000, 99_000
	older := kv.New().View()
	first := older.Successor(restoredAt)
	chained := first.Successor(restoredAt + second)
	again := older.Successor(restoredAt + 2*second)
	for _, c := range []struct{ lost, next *kv.View }{{first, chained}, {chained, again}} {
		_, _, fail := c.next.Events(c.lost.Revision()+lostWrites, kv.Prefix(""), 0, 0, false)
		if codeOf(fail) != kv.FailCompacted || c.next.Applied() <= c.lost.Applied()+lostWrites {
			t.Errorf("slot %d follows %d, and a watch of the lost cluster gets %v",
				c.next.Applied(), c.lost.Applied(), fail)
		}
	}
}

// A backup may be months old when its cluster is lost, and a restored cluster may be backed up and restored again.
func TestSuccessorExceedsNumbersOfLostCluster(t *testing.T) {
	b := newTestbed(t)
	b.applyOne(1, paxos.Command{Session: 1, Sequence: 1, Body: kv.Encode(singlePut("k", "v"))})
	next := b.m.View().Successor(restoredAt)
	lost := b.m.View().Revision() + 100_000*60*60*24*100 // writes in a hundred days
	if _, _, fail := next.Events(lost, kv.Prefix(""), 0, 0, false); fail == nil || fail.Code != kv.FailCompacted {
		t.Errorf("a watch from revision %d gets %v", lost, fail)
	}
	for range 1000 {
		next = next.Successor(restoredAt) // a clock that stands still
	}
	const highest = 1 << 62 // acceptors let a log begin only below this slot
	if next.Applied() >= highest || next.Revision() >= highest {
		t.Errorf("after a thousand restores: slot %d, revision %d", next.Applied(), next.Revision())
	}
}

func TestSuccessorReusesNoLeaseID(t *testing.T) {
	grant := func(b *testbed, sequence paxos.Sequence) kv.LeaseID {
		o := b.applyOne(1, paxos.Command{Session: 1, Sequence: sequence, Admitted: b.m.Applied(),
			Body: kv.Encode(kv.Grant{TTL: hour})})
		result, err := kv.DecodeResult(o.Result)
		if err != nil || result.Lease == nil {
			t.Fatalf("%+v, %v", o, err)
		}
		return result.Lease.ID
	}
	old, next := newTestbed(t), newTestbed(t)
	first := grant(old, 1)
	state := old.m.View()
	lost := grant(old, 2)
	if err := next.m.Restore(state.Successor(restoredAt)); err != nil {
		t.Fatal(err)
	}
	if id := grant(next, 3); id == lost || id <= first {
		t.Errorf("lease %d is granted after %d and %d", id, first, lost)
	}
}

// A revision is short if it has at most 14 digits, as some clients require. A long one is a Unix time in microseconds.
func TestSuccessorKeepsRevisionsShortOrLong(t *testing.T) {
	const year = 365 * 24 * 3600 * 1_000_000
	for _, revision := range []kv.Revision{1, 1e9, 5e13, restoredAt - year} {
		state, _ := kv.NewImporter().Finish(revision)
		for _, now := range []uint64{30 * year, restoredAt, restoredAt + 28*year} {
			first, again := state.Successor(now).Revision(), state.Successor(now+1_000_000).Revision()
			if isLong := revision >= 1e14; first <= revision || isLong != (again >= 1e14) ||
				again <= first && !isLong || isLong && first < kv.Revision(now) {
				t.Errorf("at %d, revision %d is followed by %d, and a second later by %d", now, revision, first, again)
			}
		}
	}
}
