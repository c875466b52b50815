package kv_test

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"paxos/internal/kv"
	"paxos/paxos"
)

// wantFailure checks that a command fails with the given code and changes nothing. appendCommand(session, sequence,
// value) appends to the log of values, a list in the store that shows which commands took effect. wantValues checks
// that list, with entries of the form "slot.position:value". wantOutcome checks a command's verdict, and the slot and
// position in its outcome. withKey adds an idempotency key.

func TestNestedConditionsSeeStateBeforeTransaction(t *testing.T) {
	d := newDriver(t)
	inner := kv.Txn{If: []kv.Compare{{Span: kv.Span{Key: "k"}, Target: kv.TargetVersion, Number: 0}}}
	res := d.mustApply(kv.Txn{Then: []kv.Op{{Put: &kv.Put{Key: "k"}}, {Txn: &inner},
		{Range: &kv.Range{Span: kv.Span{Key: "k"}}}}})
	if !res.Responses[1].Txn.Succeeded || res.Responses[2].Count != 1 {
		t.Errorf("result = %+v, want the nested condition to miss the put, and the range to see it", res)
	}
}

func TestCommandReadsAtMostMaxResult(t *testing.T) {
	d := newDriver(t)
	big := strings.Repeat("x", kv.MaxResult/2)
	d.mustApply(singlePut("a", big))
	d.mustApply(singlePut("b", big))
	d.mustApply(kv.Txn{Then: []kv.Op{{Range: &kv.Range{Span: kv.Span{Key: "a"}}}}})
	both := kv.Span{Key: "a", End: "c"}
	d.wantFailure(kv.FailResult, kv.Txn{Then: []kv.Op{{Range: &kv.Range{Span: both}}}})
	d.wantFailure(kv.FailResult, kv.Txn{Then: []kv.Op{{Put: &kv.Put{Key: "z"}},
		{Delete: &kv.Delete{Span: both, Prev: true}}}})
	d.wantFailure(kv.FailResult, kv.Txn{Then: []kv.Op{{Put: &kv.Put{Key: "a", Prev: true}},
		{Put: &kv.Put{Key: "b", Prev: true}}}})
	d.mustApply(kv.Txn{Then: []kv.Op{{Range: &kv.Range{Span: both, KeysOnly: true}}}})
	if res, fail := d.m.View().Range(kv.Range{Span: both}); fail != nil || len(res.KVs) != 2 {
		t.Errorf("a View's Range must not be bounded by MaxResult: %v", fail)
	}
}

func TestListAppendWorksBeyondMaxResult(t *testing.T) {
	d := newDriver(t)
	item := `"` + strings.Repeat("x", kv.MaxResult) + `"`
	res := d.mustApply(kv.Txn{Then: []kv.Op{{Append: &kv.ListAppend{Key: "l", Item: item}}}})
	if r := res.Responses[0]; !r.More || r.KVs[0].Value != "" || r.KVs[0].Mod != 2 {
		t.Errorf("the response has the mod revision %v; want 2, More, and no value", r.KVs[0].Mod)
	}
	if l, _ := d.m.Get("l"); l.Value != "["+item+"]" {
		t.Error("the list has the wrong value")
	}
	d.wantFailure(kv.FailTooLarge,
		kv.Txn{Then: []kv.Op{{Put: &kv.Put{Key: "l", Value: strings.Repeat("x", kv.MaxValue+1)}}}})
	d.wantFailure(kv.FailNotAList, kv.Txn{Then: []kv.Op{{Append: &kv.ListAppend{Key: "n", Item: "1,2"}}}})
}

// A command that decodes but cannot be executed must fail alike at every machine, and change nothing.
func TestFailingCommandIsDeterministicAndChangesNothing(t *testing.T) {
	first, second := newFilledTestbed(t), newFilledTestbed(t)
	nested := kv.Txn{Then: []kv.Op{{Put: &kv.Put{Key: "x"}}, {Append: &kv.ListAppend{Key: "k0", Item: "1"}}}}
	for i, c := range []any{
		kv.Txn{Then: []kv.Op{{Put: &kv.Put{Key: "new"}}, {Increment: &kv.Increment{Key: "k2", By: 1<<63 - 1}}}},
		kv.Txn{Then: []kv.Op{{Delete: &kv.Delete{Span: kv.Prefix("k")}}, {Txn: &nested}}},
		kv.Txn{Then: []kv.Op{{Delete: &kv.Delete{Span: kv.Prefix("k")}}, {Put: &kv.Put{Key: "l", Lease: 999}}}},
		kv.Txn{Then: []kv.Op{{Put: &kv.Put{Key: "x", Lease: 9}}, {Put: &kv.Put{Key: "x"}}}},
		kv.Txn{Then: []kv.Op{{Put: &kv.Put{Key: "x", Lease: 9}}, {Range: &kv.Range{Span: kv.Prefix(""), Revision: 1}}}},
		kv.Grant{ID: 9, TTL: hour}, kv.Grant{TTL: 1}, kv.KeepAlive{}, kv.Revoke{}, kv.Compact{Revision: 1 << 60}, kv.Compact{},
		kv.Acquire{Name: "a/b", TTL: hour}, kv.Acquire{Name: "new", TTL: 1}, kv.Release{}, kv.Proclaim{},
	} {
		now := first.m.View()
		command := paxos.Command{Session: 3, Sequence: paxos.Sequence(1 + i), Body: kv.Encode(c)}
		a, b := first.applyOne(9, command), second.applyOne(9, command)
		res, err := kv.DecodeResult(a.Result)
		if err != nil || res.Failure == nil || a.Verdict != paxos.Applied || !bytes.Equal(a.Result, b.Result) {
			t.Fatalf("%+v: result = %+v, %v; want the same failure at both machines", c, res, err)
		}
		for _, key := range []string{"k0", "k2", "l", "x", "new"} {
			before, had := now.Get(key)
			if after, has := first.m.Get(key); had != has || before != after {
				t.Errorf("%+v changed %q", c, key)
			}
		}
		if l, _ := first.m.Lease(9); len(l.Keys) != 3 || first.m.Revision() != now.Revision() ||
			len(first.m.Leases()) != len(now.Leases()) {
			t.Errorf("%+v failed, but changed the state", c)
		}
		checkRoundTrip(t, first.m)
	}
	if !bytes.Equal(first.encodedState(), second.encodedState()) {
		t.Error("two machines differ")
	}
}

// Chores returns the maintenance commands that are due. kv.History says how much history they keep.
func TestChoresCompactExcessHistory(t *testing.T) {
	b := newTestbed(t)
	for i := range 100 {
		b.applyOne(1, paxos.Command{Session: 1, Sequence: paxos.Sequence(i + 1),
			Body: kv.Encode(singlePut("k", fmt.Sprint(i)))})
	}
	if n := len(b.m.Chores(1, kv.History{Revisions: 100})) + len(b.m.Chores(1, kv.History{})); n != 0 {
		t.Errorf("got %d chores, want none", n)
	}
	due := b.m.Chores(1, kv.History{Revisions: 30})
	if len(due) != 1 || !bytes.Equal(due[0], kv.Encode(kv.Compact{Revision: 71, Automatic: true})) {
		t.Fatalf("Chores = %q, want a compaction to revision 71", due)
	}
	b.apply(1, paxos.Command{Sequence: 1, Body: due[0]}, paxos.Command{Sequence: 1, Body: due[0]})
	b.apply(1)
	// One change may wait for the next compaction.
	if s := b.m.Sizes(); b.m.Compacted() != 71 || s.Revisions != 30 || b.m.ChangeCount() > 32 {
		t.Errorf("Sizes = %+v with %d changes, want 30 revisions and at most 32 changes", s, b.m.ChangeCount())
	}
	for left := 10; b.m.Sizes().HistoryBytes > 500; left-- {
		due := b.m.Chores(1, kv.History{Bytes: 500})
		if len(due) != 1 || left == 0 {
			t.Fatalf("Chores = %q with the sizes %+v, want one compaction that makes progress", due, b.m.Sizes())
		}
		b.applyOne(1, paxos.Command{Sequence: 1, Body: due[0]})
		b.apply(1)
	}
	if n := len(b.m.Chores(1, kv.History{Bytes: 500})); n != 0 {
		t.Errorf("got %d chores, want none", n)
	}
}

// Idempotency keys with the prefix "call-" count as generated by a client library, and are evicted when their table is
// full. A command that was admitted (first submitted) before its key was evicted gets the verdict Late.
func TestGeneratedIdempotencyKeysAreBounded(t *testing.T) {
	b := newTestbed(t)
	b.m.LimitKeys(0, 3, 1<<20)
	for i := range 5 {
		b.applyOne(1, withKey(withAdmitted(appendCommand(1, paxos.Sequence(1+i), "v"), b.m.Applied()),
			fmt.Sprint("call-k", i)))
	}
	if n := b.m.Sizes().IdempotencyKeys; n != 3 {
		t.Fatalf("%d keys are remembered", n)
	}
	wantOutcome(t, "forgotten early, and admitted before",
		b.applyOne(1, withKey(withAdmitted(appendCommand(2, 1, "v"), 2), "call-k1")), paxos.Late, 6, 0)
	wantOutcome(t, "remembered, admitted since",
		b.applyOne(1, withKey(withAdmitted(appendCommand(2, 2, "v"), 3), "call-k2")), paxos.Applied, 3, 0)
	wantOutcome(t, "forgotten, admitted since",
		b.applyOne(1, withKey(withAdmitted(appendCommand(2, 3, "v"), 8), "call-k1")), paxos.Applied, 8, 0)
	b.m.LimitKeys(0, 100, 200)
	b.applyOne(1, withKey(withAdmitted(appendCommand(2, 4, "v"), 9), "call-k9"))
	if n := b.m.Sizes().IdempotencyKeys; n != 1 {
		t.Errorf("%d keys are remembered in 200 bytes", n)
	}
}

func TestLogOfValuesIsStoredAsKeys(t *testing.T) {
	b := newTestbed(t)
	b.apply(1, appendCommand(1, 1, "a"), appendCommand(1, 2, "b"))
	key := "values/00000000000000000001-000001"
	if got, ok := b.m.Get(key); !ok || got.Value != "b" || got.Create != 3 {
		t.Errorf("Get = %+v, want the value b, created at revision 3", got)
	}
	b.applyOne(1, paxos.Command{Session: 1, Sequence: 3,
		Body: kv.Encode(kv.Txn{Then: []kv.Op{{Put: &kv.Put{Key: "values/mine"}},
			{Put: &kv.Put{Key: "values/99999999999999999999-000000"}},
			{Delete: &kv.Delete{Span: kv.Span{Key: key}}}}})})
	b.wantValues("1.0:a")
	if b.m.Count() != 1 {
		t.Errorf("Count = %d, want 1", b.m.Count())
	}
	checkRoundTrip(t, b.m)
}

// Events examines at most 16 changes for each event of its limit, even if none of them matches.
func TestEventsBoundsExaminedChanges(t *testing.T) {
	d := newDriver(t)
	for range 100 {
		d.mustApply(singlePut("other", "x"))
	}
	d.mustApply(singlePut("k", "x"))
	if events, next, _ := d.m.Events(2, kv.Span{Key: "k"}, 2, 0, false); len(events) != 0 || next != 34 {
		t.Errorf("got %d events and the next revision %d, want none and 34", len(events), next)
	}
	if events, next, _ := d.m.Events(d.m.Revision()+1, kv.Span{Key: "k"}, 2, 0, false); len(events) != 0 || next != d.m.Revision()+1 {
		t.Errorf("got %d events and the next revision %d, want none and no progress", len(events), next)
	}
}
