package kv_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"paxos/internal/kv"
	"paxos/paxos"
)

// A lock or an election is a queue of contenders. Acquire gives a lease a place in the queue, with a token (the
// revision of its arrival) and the number of places ahead. The first place holds the lock. Proclaim changes the
// holder's value, and Release gives a place up.

// driver applies commands to a testbed in session 1, each in its own slot.
type driver struct {
	*testbed
	time paxos.LogTime
	next paxos.Sequence
}

func newDriver(t testing.TB) *driver { return &driver{testbed: newTestbed(t)} }

func (d *driver) execute(command any) kv.Result {
	d.t.Helper()
	d.next++
	o := d.applyOne(d.time, paxos.Command{Session: 1, Sequence: d.next, Confirmed: d.next, Body: kv.Encode(command)})
	res, err := kv.DecodeResult(o.Result)
	if err != nil || o.Verdict != paxos.Applied {
		d.t.Fatal(o, err)
	}
	return res
}

// mustApply applies a command that must succeed.
func (d *driver) mustApply(command any) kv.Result {
	d.t.Helper()
	res := d.execute(command)
	if res.Failure != nil {
		d.t.Fatalf("%+v: %v", command, res.Failure)
	}
	return res
}

// wantFailure checks that a command fails with code, and changes nothing.
func (d *driver) wantFailure(code string, command any) {
	d.t.Helper()
	before, revision := d.m.Sizes(), d.m.Revision()
	res := d.execute(command)
	if res.Failure == nil || res.Failure.Code != code || res.Revision != revision {
		d.t.Errorf("%+v: %+v, want %s", command, res, code)
	}
	if after := d.m.Sizes(); after.Keys != before.Keys || after.HistoryBytes != before.HistoryBytes || after.Leases != before.Leases {
		d.t.Errorf("%+v failed, but changed the state: %+v, before %+v", command, after, before)
	}
}

func (d *driver) wantQueue(q kv.Queue, name string, want ...kv.LeaseID) {
	d.t.Helper()
	var got []kv.LeaseID
	for i, p := range d.m.View().Queue(q, name) {
		if p.Ahead != i {
			d.t.Errorf("place %+v is at index %d, want that to equal Ahead", p, i)
		}
		got = append(got, p.Lease)
	}
	if !slices.Equal(got, want) {
		d.t.Errorf("leases in the queue = %v, want %v", got, want)
	}
}

func singlePut(key, value string) kv.Txn {
	return kv.Txn{Then: []kv.Op{{Put: &kv.Put{Key: key, Value: value}}}}
}

func TestLockIsHeldByFirstInQueue(t *testing.T) {
	d := newDriver(t)
	first := d.mustApply(kv.Acquire{Name: "l", TTL: hour, Value: "a"})
	if first.Place.Ahead != 0 || first.Place.Token != first.Revision || first.Place.Key != fmt.Sprintf("locks/l/%016x", uint64(first.Lease.ID)) {
		t.Errorf("first place = %+v, want the holder", first.Place)
	}
	d.mustApply(kv.Grant{ID: 0x50, TTL: hour})
	second := d.mustApply(kv.Acquire{Name: "l", Lease: 0x50, Value: "b"})
	if second.Place.Ahead != 1 {
		t.Errorf("second place = %+v, want one place ahead", second.Place)
	}
	again := d.mustApply(kv.Acquire{Name: "l", Lease: 0x50, Value: "other"})
	if *again.Place != *second.Place || again.Revision != second.Revision {
		t.Errorf("a repeated Acquire of a waiting lease got %+v", again.Place)
	}
	d.mustApply(kv.Acquire{Queue: kv.Elections, Name: "l", Lease: 0x50}) // another queue
	d.wantQueue(kv.Locks, "l", first.Lease.ID, 0x50)
	d.wantQueue(kv.Elections, "l", 0x50)
	d.wantFailure(kv.FailNotHeld, kv.Proclaim{Name: "l", Token: second.Place.Token, Value: "x"})
	d.wantFailure(kv.FailNotHeld, kv.Release{Name: "l", Token: 999})
	d.wantFailure(kv.FailNotHeld, kv.Release{Name: "other", Token: first.Place.Token})
	d.mustApply(kv.Release{Name: "l", Token: first.Place.Token})
	d.wantQueue(kv.Locks, "l", 0x50)
	if _, ok := d.m.Lease(first.Lease.ID); ok {
		t.Error("the lease that Acquire granted outlives its lock")
	}
	if res := d.mustApply(kv.Proclaim{Name: "l", Token: second.Place.Token, Value: "c"}); res.Place.Value != "c" ||
		res.Place.Token != second.Place.Token {
		t.Errorf("place after Proclaim = %+v, want the value c and the same token", res.Place)
	}
	d.mustApply(kv.Release{Name: "l", Token: second.Place.Token})
	if _, ok := d.m.Lease(0x50); !ok {
		t.Error("Release ended a lease that existed before Acquire")
	}
}

func TestReleaseKeepsLeaseWithOtherKeys(t *testing.T) {
	d := newDriver(t)
	held := d.mustApply(kv.Acquire{Name: "l", TTL: hour})
	d.mustApply(kv.Txn{Then: []kv.Op{{Put: &kv.Put{Key: "k", Lease: held.Lease.ID}}}})
	d.mustApply(kv.Release{Name: "l", Token: held.Place.Token})
	if info, ok := d.m.Lease(held.Lease.ID); !ok || !slices.Equal(info.Keys, []string{"k"}) {
		t.Errorf("lease = %+v, want it to keep the key k", info)
	}
}

func TestFencedWriteAppliesOnlyWhileLockIsHeld(t *testing.T) {
	d := newDriver(t)
	holderToken := d.mustApply(kv.Acquire{Name: "l", TTL: hour}).Place.Token
	waiterToken := d.mustApply(kv.Acquire{Name: "l", TTL: hour}).Place.Token
	fenced := func(token kv.Revision) kv.Txn {
		inner := singlePut("k", "v")
		inner.Fences = []kv.Fence{{Lock: "l", Token: token}}
		return inner
	}
	d.mustApply(fenced(holderToken))
	d.wantFailure(kv.FailFenced, fenced(waiterToken))
	d.wantFailure(kv.FailFenced, fenced(0))
	nested := fenced(waiterToken)
	d.wantFailure(kv.FailFenced, kv.Txn{Then: []kv.Op{{Put: &kv.Put{Key: "a"}}, {Txn: &nested}}})
	d.mustApply(kv.Txn{Else: []kv.Op{{Txn: &nested}}}) // the branch is not taken
	d.mustApply(kv.Release{Name: "l", Token: holderToken})
	d.wantFailure(kv.FailFenced, fenced(holderToken))
	d.mustApply(fenced(waiterToken))
	d.mustApply(kv.Acquire{Queue: kv.Elections, Name: "e", TTL: hour})
	d.wantFailure(kv.FailFenced, kv.Txn{Fences: []kv.Fence{{Lock: "e", Token: d.m.Revision()}}})
}

func TestAcquireFailsOnStrayKeyInQueue(t *testing.T) {
	d := newDriver(t)
	d.mustApply(singlePut("locks/l/mine", "x"))
	d.wantFailure(kv.FailNotAQueue, kv.Acquire{Name: "l", TTL: hour})
	d.mustApply(kv.Acquire{Name: "l2", TTL: hour})
	d.mustApply(kv.Txn{Then: []kv.Op{{Delete: &kv.Delete{Span: kv.Span{Key: "locks/l/mine"}}}}})
	d.mustApply(kv.Acquire{Name: "l", TTL: hour})
}

func TestLeaseGrantRenewalAndExpiry(t *testing.T) {
	d := newDriver(t)
	d.time = 1000
	d.mustApply(kv.Grant{ID: 1, TTL: 5000})
	chosen := d.mustApply(kv.Grant{TTL: 5000})
	if chosen.Lease.ID != 2 || chosen.Lease.Due != 6000 || chosen.Revision != 1 {
		t.Errorf("lease = %+v, want id 2, due at 6000", chosen.Lease)
	}
	d.wantFailure(kv.FailLeaseExists, kv.Grant{ID: 1, TTL: 5000})
	d.wantFailure(kv.FailTTL, kv.Grant{TTL: kv.MinTTL - 1})
	d.wantFailure(kv.FailTTL, kv.Grant{TTL: kv.MaxTTL + 1})
	d.wantFailure(kv.FailNoLease, kv.KeepAlive{ID: 9})
	d.wantFailure(kv.FailNoLease, kv.Revoke{ID: 9})
	for _, key := range []string{"b", "a", "c"} {
		d.mustApply(kv.Txn{Then: []kv.Op{{Put: &kv.Put{Key: key, Lease: 2}}}})
	}
	d.mustApply(singlePut("c", "detached"))
	d.time = 4000
	if l := d.mustApply(kv.KeepAlive{ID: 2}).Lease; l.Due != 9000 || l.Renewal != 1 {
		t.Errorf("renewed lease = %+v, want it due at 9000, with one renewal", l)
	}
	if n := len(d.m.Chores(5999, kv.History{})); n != 0 {
		t.Errorf("got %d maintenance commands before any lease is due", n)
	}
	due := d.m.Chores(6000, kv.History{})
	if len(due) != 1 || string(due[0]) != string(kv.Encode(kv.Expire{ID: 1, Due: 6000})) {
		t.Errorf("maintenance commands = %q, want the Expire of lease 1", due)
	}
	d.mustApply(kv.Expire{ID: 1, Due: 6000}) // too early: the log time is 4000
	d.time = 9000
	d.mustApply(kv.Expire{ID: 2, Due: 6000}) // outdated: the lease was renewed
	d.mustApply(kv.Expire{ID: 2, Renewal: 1, Due: 6000})
	d.mustApply(kv.Expire{ID: 7, Due: 6000})
	if !slices.Equal(d.m.View().Leases(), []kv.LeaseID{1, 2}) {
		t.Errorf("leases = %v, want 1 and 2", d.m.Leases())
	}
	before := d.m.Revision()
	d.applyOne(9000, maintenanceCommand(kv.Expire{ID: 2, Renewal: 1, Due: 9000}))
	events, next, _ := d.m.Events(before+1, kv.Prefix(""), 0, 0, false)
	if len(events) != 2 || events[0].KV.Key != "a" || events[1].KV.Key != "b" || events[1].Type != kv.DeleteEvent || next != before+2 {
		t.Errorf("events = %+v, want the deletions of a and b in one revision", events)
	}
	if res := d.mustApply(kv.Revoke{ID: 1}); res.Revision != before+1 {
		t.Error("a lease without keys raised the revision")
	}
	if got, ok := d.m.Get("c"); !ok || got.Value != "detached" {
		t.Errorf("key c = %+v, want it to outlive the lease", got)
	}
}

func TestExpireIgnoresNewLeaseWithSameID(t *testing.T) {
	d := newDriver(t)
	d.mustApply(kv.Grant{ID: 5, TTL: 1000})
	d.mustApply(kv.Revoke{ID: 5})
	d.time = 1000
	d.mustApply(kv.Grant{ID: 5, TTL: 1000})
	d.mustApply(kv.Expire{ID: 5, Due: 1000})
	if _, ok := d.m.Lease(5); !ok {
		t.Error("the Expire of the old lease ended the new one")
	}
}

// View.Place agrees with View.Queue, even for places that one transaction created out of the order of their leases.
func TestPlaceMatchesQueue(t *testing.T) {
	d := newDriver(t)
	for _, id := range []kv.LeaseID{7, 2, 9, 5, 4, 8} {
		d.mustApply(kv.Grant{ID: id, TTL: hour})
	}
	d.mustApply(kv.Acquire{Name: "l", Lease: 7})
	var both kv.Txn
	for _, id := range []kv.LeaseID{9, 2} {
		both.Then = append(both.Then, kv.Op{Put: &kv.Put{Key: "locks/l/" + id.String(), Lease: id}})
	}
	d.mustApply(both)
	d.mustApply(kv.Acquire{Name: "l", Lease: 5})
	d.mustApply(kv.Acquire{Name: "l", Lease: 4})
	view := d.m.View()
	all := view.Queue(kv.Locks, "l")
	d.wantQueue(kv.Locks, "l", 7, 2, 9, 5, 4)
	for i, p := range all {
		if again := d.mustApply(kv.Acquire{Name: "l", Lease: p.Lease}); *again.Place != p {
			t.Errorf("repeated Acquire of place %d = %+v, want %+v", i, *again.Place, p)
		}
		want := []kv.Place{all[0]}
		if first := slices.IndexFunc(all, func(o kv.Place) bool { return o.Token == p.Token }); first > 0 {
			want = append(want, all[first])
		}
		if got := view.Place(kv.Locks, "l", p.Token); !slices.Equal(got, want) {
			t.Errorf("Place for place %d = %+v, want %+v", i, got, want)
		}
	}
	if got := view.Place(kv.Locks, "l", 1<<40); !slices.Equal(got, all[:1]) {
		t.Errorf("Place with an unknown token returned: %+v", got)
	}
	d.mustApply(singlePut("locks/l/zz", ""))
	d.mustApply(singlePut("locks/l/a", ""))
	if res := d.execute(kv.Acquire{Name: "l", Lease: 8}); res.Failure == nil ||
		!strings.Contains(res.Failure.Detail, `"locks/l/zz"`) {
		t.Errorf("Acquire with two stray keys in the queue = %+v, want the older key named", res.Failure)
	}
}

// If Place copied the queue, each of many concurrent waiters would allocate a list of all the others.
func TestPlaceDoesNotCopyLongQueue(t *testing.T) {
	allocated := func(length int) (acquire, place float64) {
		d := newDriver(t)
		var last kv.Result
		for range length {
			last = d.mustApply(kv.Acquire{Name: "l", TTL: hour})
		}
		view := d.m.View()
		return testing.AllocsPerRun(20, func() { d.mustApply(kv.Acquire{Name: "l", Lease: last.Lease.ID}) }),
			testing.AllocsPerRun(20, func() { view.Place(kv.Locks, "l", last.Place.Token) })
	}
	fewAcquire, fewPlace := allocated(2)
	acquire, place := allocated(900)
	if acquire > fewAcquire+10 || place > fewPlace+2 {
		t.Errorf("with 900 in the queue Acquire allocates %v and Place %v, with 2 they allocate %v and %v", acquire,
			place, fewAcquire, fewPlace)
	}
}
