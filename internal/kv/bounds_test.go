package kv_test

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"paxos/internal/kv"
	"paxos/paxos"
)

// failureCodeOf returns the code of the failure in an outcome's result, or "".
func failureCodeOf(t *testing.T, o paxos.Outcome) string {
	t.Helper()
	res, err := kv.DecodeResult(o.Result)
	if err != nil {
		t.Fatal(err)
	}
	if res.Failure == nil {
		return ""
	}
	return res.Failure.Code
}

// If the result grew, appends to a long list would push other idempotency keys out of the table.
func TestAppendResultDoesNotGrowWithList(t *testing.T) {
	b := newTestbed(t)
	b.applyOne(1, paxos.Command{Session: 1, Sequence: 1,
		Body: kv.Encode(singlePut("l", `["`+strings.Repeat("x", 200<<10)+`"]`))})
	before := b.m.Sizes().StoredBytes
	o := b.applyOne(1, withKey(listAppendCommand(2, "l", "1"), "k"))
	res, err := kv.DecodeResult(o.Result)
	if err != nil || res.Responses[0].Count != 2 || res.Responses[0].KVs[0].Value != "" || len(o.Result) > 200 {
		t.Errorf("%d bytes: %+v, %v", len(o.Result), res, err)
	}
	if grown := b.m.Sizes().StoredBytes - before - 200<<10; grown > 1000 {
		t.Errorf("the state grew by %d bytes besides the old list", grown)
	}
}

// The table has room for three keys that users chose, and for two generated ones (paxos.CallKeyPrefix). A fourth user
// key is refused until the first three expire.
func TestUserChosenIdempotencyKeyIsNeverEvicted(t *testing.T) {
	b := newTestbed(t)
	b.m.LimitKeys(3, 2, 1<<20)
	for i := range 3 {
		b.applyOne(1, withKey(appendCommand(1, paxos.Sequence(1+i), "v"), fmt.Sprint("k", i)))
	}
	for i := range 9 { // generated keys evict each other
		b.applyOne(1, withKey(withAdmitted(appendCommand(2, paxos.Sequence(1+i), "d"), b.m.Applied()),
			fmt.Sprint("call-", i)))
	}
	before := b.values()
	refused := b.applyOne(day, withKey(withAdmitted(appendCommand(3, 1, "v"), 13), "k3"))
	wantOutcome(t, "one too many", refused, paxos.Applied, 13, 0)
	if code := failureCodeOf(t, refused); code != kv.FailKeys {
		t.Errorf("a key beyond the limit fails with %q", code)
	}
	wantOutcome(t, "its copy", b.applyOne(day, withKey(withAdmitted(appendCommand(3, 1, "v"), 13), "k3")),
		paxos.Applied, 13, 0)
	burn := b.applyOne(day, paxos.Command{Session: 3, Sequence: 2, Body: kv.BurnKey("k4")})
	if code := failureCodeOf(t, burn); code != kv.FailKeys {
		t.Errorf("a burn beyond the limit of keys got %q", code)
	}
	if o, err := paxos.DecodeOutcome(burn.Result); err == nil {
		t.Errorf("the failure also decodes as the outcome %+v", o)
	}
	b.wantValues(before...)
	wantOutcome(t, "the first one, again", b.applyOne(day, withKey(withAdmitted(appendCommand(3, 3, "v"), 16), "k0")),
		paxos.Applied, 1, 0)
	checkRoundTrip(t, b.m)
	again := b.applyOne(day+2, withKey(withAdmitted(appendCommand(3, 4, "v"), 17), "k3"))
	if wantOutcome(t, "after a day", again, paxos.Applied, 17, 0); failureCodeOf(t, again) != "" {
		t.Error("a new key is still refused after the old ones expired")
	}
}

func TestKeyTableBoundsItsBytes(t *testing.T) {
	b := newTestbed(t)
	b.m.LimitKeys(100, 100, 300)
	last := ""
	for i := range 4 {
		last = failureCodeOf(t, b.applyOne(1, withKey(appendCommand(1, paxos.Sequence(1+i), "v"), fmt.Sprint("k", i))))
	}
	if n := b.m.Sizes().IdempotencyKeys; last != kv.FailKeys || n > 3 {
		t.Errorf("%q after %d keys", last, n)
	}
}

func TestGeneratedIdempotencyKeyExpiresAfterTenMinutes(t *testing.T) {
	b := newTestbed(t)
	b.applyOne(0, withKey(appendCommand(1, 1, "x"), "call-x"))
	wantOutcome(t, "ten minutes later", b.applyOne(10*minute, withKey(appendCommand(2, 1, "x"), "call-x")),
		paxos.Applied, 1, 0)
	wantOutcome(t, "an old copy, later", b.applyOne(10*minute+1, withKey(appendCommand(2, 2, "x"), "call-x")),
		paxos.Late, 3, 0)
	wantOutcome(t, "a new one", b.applyOne(10*minute+1, withKey(withAdmitted(appendCommand(2, 3, "x"), 4), "call-x")),
		paxos.Applied, 4, 0)
	wantOutcome(t, "a chosen key, admitted before", b.applyOne(10*minute+1, withKey(appendCommand(2, 4, "y"), "k")),
		paxos.Applied, 5, 0)
	b.wantValues("1.0:x", "4.0:x", "5.0:y")
}

func TestSessionResultsAreBounded(t *testing.T) {
	b := newTestbed(t)
	b.m.LimitSessions(900, 100)
	value := strings.Repeat("x", 300)
	b.applyOne(1, paxos.Command{Session: 1, Sequence: 1, Body: kv.Encode(singlePut("k", value))})
	read := func(sequence paxos.Sequence) paxos.Command {
		return paxos.Command{Session: 1, Sequence: sequence, Body: kv.Encode(kv.Txn{Then: []kv.Op{{Range: &kv.Range{Span: kv.Span{Key: "k"}}}}})}
	}
	for i := range 6 {
		b.applyOne(1, read(paxos.Sequence(2+i)))
	}
	wantOutcome(t, "the first", b.applyOne(1, read(2)), paxos.Confirmed, 0, 0)
	wantOutcome(t, "the last but two", b.applyOne(1, read(5)), paxos.Confirmed, 0, 0)
	wantOutcome(t, "the last but one", b.applyOne(1, read(6)), paxos.Applied, 6, 0)
	wantOutcome(t, "the last", b.applyOne(1, read(7)), paxos.Applied, 7, 0)
	checkRoundTrip(t, b.m)
}

func TestSessionTableEvictsLeastRecentlyUsed(t *testing.T) {
	b := newTestbed(t)
	b.m.LimitSessions(1<<20, 9)
	b.applyOne(1, appendCommand(1, 1, "a")) // session 2 was last used earlier, when it was opened
	b.applyOne(1, openCommand(77, 2))
	if n := b.m.Sizes().Sessions; n != 9 {
		t.Fatalf("%d sessions", n)
	}
	wantOutcome(t, "the evicted session", b.applyOne(1, appendCommand(2, 1, "x")), paxos.Expired, 3, 0)
	wantOutcome(t, "the others", b.apply(1, appendCommand(1, 2, "b"), appendCommand(3, 1, "c"),
		appendCommand(77, 1, "d"))[2], paxos.Applied, 4, 2)
	for i := range 20 { // a burn creates an entry even for a session that is never opened
		b.applyOne(1, paxos.Command{Session: 1, Sequence: paxos.Sequence(10 + i),
			Body: kv.Burn(paxos.CommandName{Session: paxos.SessionID(100 + i), Sequence: 1})})
	}
	if n := b.m.Sizes().Sessions; n != 9 {
		t.Errorf("%d sessions", n)
	}
	wantOutcome(t, "the session in use", b.applyOne(1, appendCommand(1, 3, "e")), paxos.Applied, 25, 0)
	checkRoundTrip(t, b.m)
}

func TestSessionInUseIsNotEvicted(t *testing.T) {
	b := newTestbed(t)
	b.m.LimitSessions(1<<20, 1)
	b.applyOne(1, appendCommand(5, 1, "a"))
	b.apply(1, openCommand(77, 2), openCommand(33, 2)) // used in one slot; 33 comes first in the table
	wantOutcome(t, "the evicted session", b.applyOne(1, appendCommand(77, 1, "x")), paxos.Expired, 3, 0)
	wantOutcome(t, "the last one", b.applyOne(1, withAdmitted(appendCommand(33, 1, "b"), 4)), paxos.Applied, 4, 0)
}

func TestOutcomeOfClosedSessionIsExpired(t *testing.T) {
	b := newTestbed(t)
	b.applyOne(0, appendCommand(1, 1, "x"))
	b.applyOne(day, appendCommand(2, 1, "y"))
	b.applyOne(day, maintenanceCommand(kv.ExpireSession{Session: 1}))
	name := paxos.CommandName{Session: 1, Sequence: 1}
	if o, known := b.m.OutcomeOf(name); !known || o.Verdict != paxos.Expired {
		t.Errorf("%+v, %v", o, known)
	}
	targetOutcome, err := paxos.DecodeOutcome(b.applyOne(day,
		paxos.Command{Session: 2, Sequence: 2, Body: kv.Burn(name)}).Result)
	if err != nil {
		t.Fatal(err)
	}
	wantOutcome(t, "burnt", targetOutcome, paxos.Expired, 4, 0) // it was applied, so Burnt would be false
	if o, known := b.m.OutcomeOf(name); !known || o.Verdict != paxos.Expired {
		t.Errorf("%+v, %v", o, known)
	}
	if o, known := b.m.OutcomeOf(paxos.CommandName{Session: 2, Sequence: 9}); known {
		t.Errorf("not seen, of an open session: %+v", o)
	}
	if o, known := b.m.Outcome("nobody's key"); known {
		t.Errorf("%+v", o)
	}
}

func TestCommandVisitsAtMostMaxWorkKeys(t *testing.T) {
	d := newDriver(t)
	const keys, times = 2048, kv.MaxWork / 2048
	for i := range keys / 512 {
		var txn kv.Txn
		for j := range 512 {
			txn.Then = append(txn.Then, kv.Op{Put: &kv.Put{Key: fmt.Sprintf("k%06d", i*512+j)}})
		}
		d.mustApply(txn)
	}
	at := d.m.Revision()
	d.mustApply(singlePut("a", "x"))
	past := kv.Op{Range: &kv.Range{Span: kv.Prefix("k"), CountOnly: true, Revision: at}}
	all := kv.Compare{Span: kv.Prefix("k"), Target: kv.TargetVersion, Relation: kv.Greater}
	for name, heavy := range map[string]func(n int) kv.Txn{
		"ranges of the past": func(n int) (t kv.Txn) {
			for range n {
				t.Then = append(t.Then, past)
			}
			return t
		},
		"conditions": func(n int) (t kv.Txn) {
			for range n {
				t.If = append(t.If, all)
			}
			return t
		},
		"deletions": func(n int) (t kv.Txn) {
			t.Then = []kv.Op{{Put: &kv.Put{Key: "a"}}}
			for range n { // a repeated deletion visits nothing, so ranges use up the budget
				t.Then = append(t.Then, past)
			}
			t.Then[n] = kv.Op{Delete: &kv.Delete{Span: kv.Prefix("k")}}
			return t
		},
	} {
		before := encodeState(t, d.m)
		d.wantFailure(kv.FailWork, heavy(times+1))
		if a, _ := d.m.Get("a"); a.Value != "x" || bytes.Equal(before, encodeState(t, d.m)) {
			t.Errorf("%s: the value changed, or the failure was not recorded", name)
		}
		if name != "deletions" {
			d.mustApply(heavy(times))
		}
	}
	d.mustApply(kv.Txn{Then: []kv.Op{{Delete: &kv.Delete{Span: kv.Prefix("k")}}}})
}

func TestRangeWithNoCountStopsAtLimit(t *testing.T) {
	d := newDriver(t)
	for i := range 50 {
		d.mustApply(singlePut(fmt.Sprintf("k%02d", i), "v"))
	}
	at := d.m.Revision()
	d.mustApply(singlePut("z", "v"))
	for _, revision := range []kv.Revision{0, at} {
		for _, c := range []struct {
			limit, keys int
			more        bool
		}{{10, 10, true}, {50, 50, false}, {49, 49, true}, {0, 50, false}} {
			res, fail := d.m.Range(kv.Range{Span: kv.Prefix("k"), Limit: c.limit, Revision: revision, NoCount: true})
			if fail != nil || len(res.KVs) != c.keys || res.More != c.more || res.Count != 0 {
				t.Errorf("%+v: %d keys, %d counted, more: %v, %v", c, len(res.KVs), res.Count, res.More, fail)
			}
		}
	}
	// Reads that visited all keys would exceed the budget.
	page := kv.Op{Range: &kv.Range{Span: kv.Prefix("k"), Limit: 1, Revision: at, NoCount: true}}
	txn := kv.Txn{}
	for range 1000 {
		txn.Then = append(txn.Then, page)
	}
	if res := d.mustApply(txn); len(res.Responses[999].KVs) != 1 || !res.Responses[999].More {
		t.Errorf("%+v", res.Responses[999])
	}
}
