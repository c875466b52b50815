package kv_test

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"paxos/internal/kv"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// Each learner states in the log how large a state it can hold (kv.Limit). The state is full when its charged bytes, an
// estimate of its memory, exceed the lowest limit. It then refuses commands that add data. Machine.Announce returns the
// command with which a learner states its limit, or nil if none is needed or allowed.
//
// A maintenance command is one that learners propose without a session; kv.Raise increases the cluster version. The
// first argument of apply and applyOne is the slot's log time in ms.

// limitTestbed is a testbed whose machine has paxos.LimitVersion and the learners l1 and l2.
type limitTestbed struct {
	*testbed
	sequencer
}

// newLimitTestbed returns a testbed in which l1 has stated a limit of the given bytes. 0 is no limit.
func newLimitTestbed(t *testing.T, limit int) *limitTestbed {
	f := &limitTestbed{testbed: newConfiguredTestbed(t)}
	for v := f.m.Version() + 1; v <= paxos.LimitVersion; v++ {
		f.applyOne(2, maintenanceCommand(kv.Raise{Version: v}))
	}
	f.applyOne(2, maintenanceCommand(kv.Limit{Learner: "l1", Bytes: limit}))
	return f
}

// applyWithKey applies a body under an idempotency key, and returns the code of its failure, or "".
func (f *limitTestbed) applyWithKey(key string, body []byte) string {
	f.t.Helper()
	c := withAdmitted(withKey(f.command(body), key), f.m.Applied())
	if fail := f.resultAs("", c).Failure; fail != nil {
		return fail.Code
	}
	return ""
}

func (f *limitTestbed) execute(command any) string { return f.applyWithKey("", kv.Encode(command)) }

func (f *limitTestbed) mustApply(command any) {
	f.t.Helper()
	if code := f.execute(command); code != "" {
		f.t.Fatalf("a %T fails: %s", command, code)
	}
}

// fill puts keys until the state is full.
func (f *limitTestbed) fill() {
	for i := 0; !f.m.Full(); i++ {
		f.mustApply(putMany(100*i, 100, "k/%07d", "1"))
	}
}

// applyMaintenance applies the maintenance commands that are due, such as compactions, until there are none.
func (f *limitTestbed) applyMaintenance(keep kv.History) {
	for chores := f.m.Chores(0, keep); len(chores) > 0; chores = f.m.Chores(0, keep) {
		f.applyOne(2, paxos.Command{Sequence: 1, Body: chores[0]})
	}
}

// putMany returns a transaction that puts n keys, numbered from first on.
func putMany(first, n int, format, value string) (t kv.Txn) {
	for i := range n {
		t.Then = append(t.Then, kv.Op{Put: &kv.Put{Key: fmt.Sprintf(format, first+i), Value: value}})
	}
	return t
}

func deleteAll() kv.Txn { return kv.Txn{Then: []kv.Op{{Delete: &kv.Delete{Span: kv.Prefix("k/")}}}} }

// readLargeValue reads the key "k/", to which tests give a large value.
var readLargeValue = kv.Encode(kv.Txn{Then: []kv.Op{{Range: &kv.Range{Span: kv.Span{Key: "k/"}}}}})

func TestFullStateRefusesCommandsThatAddData(t *testing.T) {
	f := newLimitTestbed(t, 1<<20)
	f.fill()
	f.m = restoreMachine(t, f.m.View())
	before := f.m.Sizes().ChargedBytes
	for _, body := range [][]byte{
		kv.EncodePut("k", nil), kv.Append("v"), kv.Encode(kv.Grant{TTL: hour}),
		kv.Encode(kv.Flat{Txn: singlePut("k", "")}),
		kv.Encode(kv.Txn{Then: []kv.Op{deleteAll().Then[0], {Increment: &kv.Increment{Key: "n", By: 1}}}}),
		kv.Encode(kv.Acquire{Queue: kv.Locks, Name: "l", TTL: hour}),
	} {
		fail := f.resultAs("", f.command(body)).Failure
		if fail == nil || fail.Code != kv.FailFull || !strings.Contains(fail.Detail, "allows 1048576 at l1") {
			t.Errorf("%s fails with %+v, want FailFull with l1's limit", kv.Describe(body).Verb, fail)
		}
	}
	if after := f.m.Sizes().ChargedBytes; after != before {
		t.Errorf("refused commands take the state from %d bytes to %d", before, after)
	}
}

func TestFullStateAcceptsRetryAfterDelete(t *testing.T) {
	const limit = 8 << 20
	f := newLimitTestbed(t, limit)
	f.fill()
	if code := f.applyWithKey("key", kv.EncodePut("k", nil)); code != kv.FailFull {
		t.Fatalf("a full state answers a put with %q", code)
	}
	f.mustApply(deleteAll())
	if bytes := f.m.Sizes().StateBytes; bytes > limit+limit/100 {
		t.Errorf("deleting takes the state to %d bytes, but the limit is %d", bytes, limit)
	}
	f.applyMaintenance(kv.History{Bytes: limit / 2})
	f.applyOne(2, paxos.Command{Sequence: 1, Body: f.m.CompactLastRevision()})
	if code := f.applyWithKey("key", kv.EncodePut("k", nil)); code != "" || f.m.Sizes().Keys != 1 {
		t.Errorf("after a delete the put gets %q, and the state has %+v", code, f.m.Sizes())
	}
}

func TestLimitStopsASmallCommandThatCopiesLargeValues(t *testing.T) {
	const keys = 24
	f := newLimitTestbed(t, (keys+2)<<20)
	f.mustApply(putMany(0, keys, "k/%d", strings.Repeat("v", 1<<20)))
	keep := putMany(0, keys, "k/%d", "")
	for _, op := range keep.Then {
		op.Put.KeepValue = true // a snapshot has each value twice
	}
	before := f.m.Sizes().ChargedBytes
	if code := f.execute(keep); code != kv.FailFull || f.m.Sizes().ChargedBytes != before {
		t.Errorf("the transaction gets %q, and takes the state from %d bytes to %+v", code, before, f.m.Sizes())
	}
}

func TestLimitIsTheLowestOfTheMembers(t *testing.T) {
	f := newLimitTestbed(t, 2<<20)
	for _, step := range []struct{ stated, want kv.Limit }{
		{kv.Limit{Learner: "l2", Bytes: 1 << 20}, kv.Limit{Learner: "l2", Bytes: 1 << 20}},
		{kv.Limit{Learner: "stranger", Bytes: 1}, kv.Limit{Learner: "l2", Bytes: 1 << 20}},
		{kv.Limit{Learner: "l2", Bytes: 3 << 20}, kv.Limit{Learner: "l1", Bytes: 2 << 20}},
		{kv.Limit{Learner: "l1"}, kv.Limit{Learner: "l2", Bytes: 3 << 20}},
	} {
		f.applyOne(2, maintenanceCommand(step.stated))
		if f.m = restoreMachine(t, f.m.View()); f.m.Limit() != step.want || f.m.Announce(step.stated) != nil {
			t.Fatalf("after %+v the limit is %+v, want %+v", step.stated, f.m.Limit(), step.want)
		}
	}
	own := kv.Limit{Learner: "l1", Bytes: 1}
	if f.mustApply(own); f.m.Limit() == own || (kv.Limits{}).Check(f.command(kv.Encode(own))) == nil {
		t.Error("a user can state a limit")
	}
	if limit := f.m.View().Successor(0).Limit(); limit.Bytes != 0 {
		t.Errorf("a new cluster inherits %+v", limit)
	}
	// Replace l2 with l3. The change of members is proposed, begins in the next slot, and is complete once both
	// learners report a snapshot with Hold.
	set := paxos.NewSet([]paxos.StoreOf{{Acceptor: "a1", Store: 7}}, []paxos.NodeID{"l1", "l3"})
	f.applyOne(2, maintenanceCommand(paxos.Configure{Base: 2, Set: set}))
	_, err := f.m.Apply(paxos.Entry{Slot: f.m.Applied(), Value: paxos.Value{Began: 1}})
	testutil.Must(t, err)
	for _, id := range []paxos.NodeID{"l1", "l3"} {
		f.applyOne(2, maintenanceCommand(paxos.Hold{Base: f.m.Members().Configuration.At, Learner: id}))
	}
	if limit := f.m.Limit(); limit.Bytes != 0 {
		t.Errorf("%+v outlasts its learner in %+v", limit, f.m.Members().Configuration)
	}
}

func TestLimitNeedsItsClusterVersion(t *testing.T) {
	f := &limitTestbed{testbed: newConfiguredTestbed(t)}
	f.applyOne(2, maintenanceCommand(kv.Raise{Version: paxos.LimitVersion - 1}))
	f.mustApply(putMany(0, 1000, "k/%d", ""))
	own := kv.Limit{Learner: "l1", Bytes: 1}
	if f.m.Announce(own) != nil {
		t.Error("a learner proposes a command that the last release cannot read")
	}
	f.mustApply(putMany(0, 1000, "k/%d", ""))
	if f.mustApply(kv.Compact{Revision: f.m.Revision()}); !f.m.Sweeping() {
		t.Error("a slot sweeps more than it does in the last release")
	}
	f.applyOne(2, maintenanceCommand(kv.Raise{Version: paxos.LimitVersion}))
	if !bytes.Equal(f.m.Announce(own), kv.Encode(own)) {
		t.Error("a learner does not state its limit")
	}
}

func TestLimitBoundsTheTableOfSessions(t *testing.T) {
	const limit = 128 << 20
	f := newLimitTestbed(t, limit)
	f.mustApply(singlePut("k/", strings.Repeat("v", 512<<10)))
	refusal := ""
	for i := range 300 {
		refusal = f.applyWithKey(fmt.Sprint(i), readLargeValue)
		f.applyWithKey(fmt.Sprint(paxos.CallKeyPrefix, i), readLargeValue)
		c := paxos.Command{Session: 2 + paxos.SessionID(i/50), Sequence: paxos.Sequence(1 + i), Body: readLargeValue}
		for id := c.Session; id <= 7; id++ { // the later sessions are in use too
			f.applyOne(paxos.LogTime(i)*1500,
				withAdmitted(paxos.Command{Session: id, Sequence: paxos.Sequence(2000 + i),
					Body: kv.Encode(kv.Touch{})}, f.m.Applied()))
		}
		if o := f.applyOne(2, c); o.Verdict != paxos.Applied {
			t.Fatalf("a command of a session that is in use is %v", o.Verdict)
		}
	}
	if sizes := f.m.Sizes(); refusal != kv.FailKeys || sizes.StateBytes > limit*3/4+limit/8 || f.m.Full() {
		t.Errorf("the last new key got %q, and the state has %+v", refusal, sizes)
	}
}

func TestLowLimitBoundsTheResultsOfASession(t *testing.T) {
	f := newLimitTestbed(t, 40<<20)
	f.mustApply(singlePut("k/", strings.Repeat("v", 512<<10)))
	for i := range 40 { // the client confirms none of them
		f.applyOne(2, paxos.Command{Session: 2, Sequence: paxos.Sequence(1 + i), Body: readLargeValue})
	}
	if held := f.m.Sizes().StoredBytes; held > 6<<20 {
		t.Errorf("the state has %d bytes", held)
	}
}

func TestHistoryKeepsItsLimitUnderLargeTransactions(t *testing.T) {
	keep := kv.History{Bytes: 1 << 20}
	f := newLimitTestbed(t, 0)
	for range 200 {
		var slot []paxos.Command
		for _, chore := range f.m.Chores(0, keep) {
			slot = append(slot, paxos.Command{Sequence: 1, Body: chore})
		}
		for i := range 16 {
			slot = append(slot, f.command(kv.Encode(putMany(64*i, 64, "k/%07d", "1"))))
		}
		if f.apply(2, slot...); f.m.Sizes().HistoryBytes > keep.Bytes*5/4 {
			t.Fatalf("the history has %d bytes, but its limit is %d", f.m.Sizes().HistoryBytes, keep.Bytes)
		}
	}
}
