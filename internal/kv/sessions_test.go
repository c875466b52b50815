package kv_test

import (
	"bytes"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"paxos/internal/kv"
	"paxos/paxos"
)

// These tests check that a command takes effect once, even if copies of it are chosen again.
//
// appendCommand(session, sequence, value) appends to the log of values, a list in the store that shows which commands
// took effect. wantValues checks that list, with entries of the form "slot.position:value". wantOutcome checks a
// command's verdict, and the slot and position in its outcome. withKey adds an idempotency key. The first argument of
// apply and applyOne is the slot's log time in ms.
//
// A command is admitted at the slot at which its client first submitted it. Its verdict is Late if the machine has
// forgotten idempotency keys since then, because the command could be an undetected duplicate. The verdict Confirmed
// means that the client has said that it no longer needs the outcome, and Expired that the session is not open.

func TestDuplicateGetsFirstOutcomeAndHasNoEffect(t *testing.T) {
	b := newTestbed(t)
	first := b.apply(1, appendCommand(1, 1, "x"), appendCommand(1, 1, "x"), appendCommand(2, 1, "y"))
	wantOutcome(t, "first", first[0], paxos.Applied, 1, 0)
	if diff := cmp.Diff(first[0], first[1]); diff != "" {
		t.Error("a copy in the same slot: ", diff)
	}
	if diff := cmp.Diff(first[0], b.applyOne(5*hour, appendCommand(1, 1, "x"))); diff != "" {
		t.Error("a copy in a later slot: ", diff)
	}
	b.wantValues("1.0:x", "1.2:y")
}

func TestSequencesMayBeAppliedOutOfOrder(t *testing.T) {
	b := newTestbed(t)
	wantOutcome(t, "6", b.applyOne(1, appendCommand(1, 6, "six")), paxos.Applied, 1, 0)
	wantOutcome(t, "5", b.applyOne(1, appendCommand(1, 5, "five")), paxos.Applied, 2, 0)
	wantOutcome(t, "a copy of 6", b.applyOne(1, appendCommand(1, 6, "six")), paxos.Applied, 1, 0)
	wantOutcome(t, "a copy of 5", b.applyOne(1, appendCommand(1, 5, "five")), paxos.Applied, 2, 0)
	b.wantValues("1.0:six", "2.0:five")
}

func TestSessionForgetsOnlyConfirmedOutcomes(t *testing.T) {
	b := newTestbed(t)
	b.apply(1, appendCommand(1, 1, "a"), appendCommand(1, 2, "b"), appendCommand(1, 3, "c"))
	b.applyOne(1, withConfirmed(appendCommand(1, 5, "e"), 3))
	wantOutcome(t, "1, confirmed", b.applyOne(1, appendCommand(1, 1, "a")), paxos.Confirmed, 0, 0)
	wantOutcome(t, "2, confirmed", b.applyOne(1, appendCommand(1, 2, "b")), paxos.Confirmed, 0, 0)
	wantOutcome(t, "3, not confirmed", b.applyOne(1, appendCommand(1, 3, "c")), paxos.Applied, 1, 2)
	// Confirming fewer sequences than before changes nothing.
	wantOutcome(t, "4, new", b.applyOne(1, withConfirmed(appendCommand(1, 4, "d"), 1)), paxos.Applied, 6, 0)
	wantOutcome(t, "2, confirmed for ever", b.applyOne(1, appendCommand(1, 2, "b")), paxos.Confirmed, 0, 0)
	wantOutcome(t, "another session's 1", b.applyOne(1, appendCommand(2, 1, "z")), paxos.Applied, 8, 0)
	if o, known := b.m.OutcomeOf(paxos.CommandName{Session: 1, Sequence: 2}); !known || o.Verdict != paxos.Confirmed {
		t.Errorf("OutcomeOf = %+v, %v; want the verdict Confirmed", o, known)
	}
	b.wantValues("1.0:a", "1.1:b", "1.2:c", "2.0:e", "6.0:d", "8.0:z")
}

func TestIdempotencyKeyAppliesOnceAcrossSessions(t *testing.T) {
	b := newTestbed(t)
	b.applyOne(1, withKey(appendCommand(1, 1, "x"), "k"))
	again := b.applyOne(1, withKey(appendCommand(2, 7, "x"), "k"))
	wantOutcome(t, "through another client", again, paxos.Applied, 1, 0)
	if again.Session != 2 || again.Sequence != 7 {
		t.Errorf("the outcome is addressed to %v %v", again.Session, again.Sequence)
	}
	if diff := cmp.Diff(again, b.applyOne(1, withKey(appendCommand(2, 7, "x"), "k"))); diff != "" {
		t.Error("a copy of the second: ", diff)
	}
	wantOutcome(t, "without a key", b.applyOne(1, appendCommand(3, 1, "x")), paxos.Applied, 4, 0)
	wantOutcome(t, "another key", b.applyOne(1, withKey(appendCommand(3, 2, "x"), "K")), paxos.Applied, 5, 0)
	b.wantValues("1.0:x", "4.0:x", "5.0:x")
}

func TestIdempotencyKeyWithAnotherBodyIsRefused(t *testing.T) {
	b := newTestbed(t)
	b.applyOne(1, withKey(appendCommand(1, 1, "x"), "k"))
	wantOutcome(t, "another body", b.applyOne(1, withKey(appendCommand(1, 2, "y"), "k")), paxos.KeyReused, 1, 0)
	wantOutcome(t, "a copy of that", b.applyOne(1, withKey(appendCommand(1, 2, "y"), "k")), paxos.KeyReused, 1, 0)
	if o, known := b.m.Outcome("k"); !known || o.Verdict != paxos.Applied || o.Slot != 1 {
		t.Errorf("Outcome = %+v, %v; want Applied in slot 1", o, known)
	}
	b.applyOne(2*day, withAdmitted(appendCommand(9, 1, "time passes"), 4))
	wantOutcome(t, "a copy when the key is free again", b.applyOne(2*day, withKey(appendCommand(1, 2, "y"), "k")),
		paxos.KeyReused, 1, 0)
	wantOutcome(t, "a new sequence", b.applyOne(2*day, withKey(appendCommand(1, 3, "y"), "k")), paxos.Late, 6, 0)
	b.wantValues("1.0:x", "4.0:time passes")
}

func TestSessionKeepsOutcomeAfterIdempotencyKeyExpires(t *testing.T) {
	b := newTestbed(t)
	b.applyOne(0, withKey(appendCommand(1, 1, "x"), "k"))
	same := b.applyOne(0, withKey(appendCommand(2, 1, "x"), "k"))
	other := b.applyOne(0, withKey(appendCommand(2, 2, "y"), "k"))
	b.applyOne(20*hour, withAdmitted(appendCommand(2, 3, "z"), 3))
	b.applyOne(30*hour, withAdmitted(appendCommand(2, 4, "w"), 4))
	if _, known := b.m.Outcome("k"); known {
		t.Error("the key lives for more than a day")
	}
	if diff := cmp.Diff([]paxos.Outcome{same, other},
		b.apply(30*hour, withKey(appendCommand(2, 1, "x"), "k"), withKey(appendCommand(2, 2, "y"), "k"))); diff != "" {
		t.Error(diff)
	}
	b.wantValues("1.0:x", "4.0:z", "5.0:w")
}

func TestCommandAdmittedBeforeExpiredKeyIsLate(t *testing.T) {
	b := newTestbed(t)
	b.applyOne(0, appendCommand(1, 1, "a"))
	b.applyOne(0, withAdmitted(withKey(appendCommand(1, 2, "x"), "k"), 2))
	b.applyOne(20*hour, withAdmitted(appendCommand(1, 3, "b"), 3)) // the session lives on, the key does not
	wantOutcome(t, "admitted before the key was used",
		b.applyOne(30*hour, withAdmitted(withKey(appendCommand(2, 1, "x"), "k"), 2)), paxos.Late, 4, 0)
	wantOutcome(t, "its copy, not recorded",
		b.applyOne(30*hour, withAdmitted(withKey(appendCommand(2, 1, "x"), "k"), 2)), paxos.Late, 5, 0)
	wantOutcome(t, "a command without a key is never late",
		b.applyOne(30*hour, withAdmitted(appendCommand(2, 9, "c"), 2)), paxos.Applied, 6, 0)
	wantOutcome(t, "admitted later", b.applyOne(30*hour, withAdmitted(withKey(appendCommand(2, 2, "x"), "k"), 3)),
		paxos.Applied, 7, 0)
	b.wantValues("1.0:a", "2.0:x", "3.0:b", "6.0:c", "7.0:x")
}

func TestIdempotencyKeysLive24HoursOfLogTime(t *testing.T) {
	b := newTestbed(t)
	b.applyOne(0, withKey(appendCommand(1, 1, "x"), "k"))
	wantOutcome(t, "24 h later", b.applyOne(day, withAdmitted(withKey(appendCommand(2, 1, "x"), "k"), 2)),
		paxos.Applied, 1, 0)
	wantOutcome(t, "a day and a moment later",
		b.applyOne(day+1, withAdmitted(withKey(appendCommand(3, 1, "x"), "k"), 3)), paxos.Applied, 3, 0)
	if o, _ := b.m.Outcome("k"); o.Slot != 3 {
		t.Errorf("Outcome = %+v, want slot 3", o)
	}
	b.wantValues("1.0:x", "3.0:x")
}

// A late copy of a command must not apply, even after the machine has forgotten its session.
func TestDuplicateInClosedSessionIsExpired(t *testing.T) {
	b := newTestbed(t)
	b.applyOne(0, appendCommand(1, 1, "x"))                           // slot 1
	b.applyOne(day, withAdmitted(appendCommand(2, 1, "y"), 2))        // slot 2
	b.applyOne(day, maintenanceCommand(kv.ExpireSession{Session: 1})) // slot 3 forgets session 1
	wantOutcome(t, "a copy", b.applyOne(day, appendCommand(1, 1, "x")), paxos.Expired, 4, 0)
	wantOutcome(t, "again, not recorded", b.applyOne(day, appendCommand(1, 1, "x")), paxos.Expired, 5, 0)
	wantOutcome(t, "new", b.applyOne(day, withAdmitted(appendCommand(1, 3, "z"), 6)), paxos.Expired, 6, 0)
	wantOutcome(t, "a copy of its opening", b.applyOne(day,
		paxos.Command{Session: 1, Sequence: openSequence, Body: kv.Encode(kv.Open{})}), paxos.Late, 7, 0)
	wantOutcome(t, "opened again", b.applyOne(day, openCommand(1, 8)), paxos.Applied, 8, 0)
	wantOutcome(t, "a copy of the opening", b.applyOne(day, openCommand(1, 8)), paxos.Applied, 8, 0)
	wantOutcome(t, "a copy from the earlier session", b.applyOne(day, appendCommand(1, 1, "x")), paxos.Expired, 10, 0)
	wantOutcome(t, "new, now", b.applyOne(day, withAdmitted(appendCommand(1, 4, "z"), 6)), paxos.Applied, 11, 0)
	b.wantValues("1.0:x", "2.0:y", "11.0:z")
}

func TestUnopenedSessionHasNoEffect(t *testing.T) {
	b := newTestbed(t)
	before := b.encodedState()
	wantOutcome(t, "not opened", b.applyOne(0, appendCommand(77, 1, "x")), paxos.Expired, 1, 0)
	wantOutcome(t, "no session", b.applyOne(0, appendCommand(0, 1, "x")), paxos.Expired, 2, 0)
	b.wantValues()
	if b.m.Sizes().Sessions != 9 {
		t.Errorf("Sessions = %d, want 9", b.m.Sizes().Sessions)
	}
	wantOutcome(t, "after opening", b.apply(0, openCommand(77, 1), appendCommand(77, 1, "x"))[1], paxos.Applied, 3, 1)
	if bytes.Equal(before, b.encodedState()) {
		t.Error("the state did not change")
	}
}

func TestSessionClosesOnlyAfterIdleDay(t *testing.T) {
	b := newTestbed(t)
	b.applyOne(20*hour, appendCommand(1, 1, "a"))
	for name, c := range map[string]kv.ExpireSession{
		"used since": {Session: 1}, "used a while ago": {Session: 1, Used: 20 * hour}, "unknown": {Session: 55},
	} {
		b.applyOne(43*hour, maintenanceCommand(c))
		if n := b.m.Sizes().Sessions; n != 9 {
			t.Fatalf("%s: %d sessions are left", name, n)
		}
	}
	wantOutcome(t, "a copy", b.applyOne(43*hour, appendCommand(1, 1, "a")), paxos.Applied, 1, 0)
	b.applyOne(44*hour-1, maintenanceCommand(kv.ExpireSession{Session: 1, Used: 20 * hour}))
	wantOutcome(t, "a moment before a day is over", b.applyOne(44*hour-1, appendCommand(1, 1, "a")), paxos.Applied, 1,
		0)
	b.applyOne(44*hour, maintenanceCommand(kv.ExpireSession{Session: 1, Used: 20 * hour}))
	wantOutcome(t, "after a day", b.applyOne(44*hour, appendCommand(1, 1, "a")), paxos.Expired, 9, 0)
}

func TestTouchKeepsASessionOpen(t *testing.T) {
	b := newTestbed(t)
	b.applyOne(20*hour, paxos.Command{Session: 1, Sequence: 1, Body: kv.Encode(kv.Touch{})})
	due := b.m.Chores(43*hour, kv.History{})
	if len(due) != 8 { // an ExpireSession for each of the sessions 2 to 9
		t.Errorf("%d sessions are due", len(due))
	}
	for _, body := range due {
		b.applyOne(43*hour, paxos.Command{Sequence: 1, Body: body})
	}
	if n := b.m.Sizes().Sessions; n != 1 || len(b.m.Chores(43*hour, kv.History{})) != 0 {
		t.Errorf("%d sessions are left", n)
	}
	wantOutcome(t, "its copy", b.applyOne(43*hour, paxos.Command{Session: 1, Sequence: 1, Body: kv.Encode(kv.Touch{})}),
		paxos.Applied, 1, 0)
}

func TestLogTimeNeverGoesBack(t *testing.T) {
	b := newTestbed(t)
	b.applyOne(5*hour, appendCommand(1, 1, "a"))
	b.applyOne(hour, appendCommand(1, 2, "b"))
	if b.m.Time() != 5*hour {
		t.Errorf("Time = %d, want 5 hours", b.m.Time())
	}
}

func TestUnknownCommandChangesNothing(t *testing.T) {
	for name, body := range map[string][]byte{
		"empty": nil, "too short": {1}, "another version": {2, 1, 'x'}, "another operation": {1, 16},
		"Open with extra bytes": {1, 4, 0}, "operation 0": {1, 0},
		"a non-UTF-8 value": {1, 1, 0xff}, "a name cut short": append([]byte{1, 2}, make([]byte, 15)...),
		"a name too long": append([]byte{1, 2}, make([]byte, 17)...), "a non-UTF-8 key": {1, 3, 0xff},
	} {
		b := newTestbed(t)
		before := b.encodedState()
		bad := paxos.Command{Session: 1, Sequence: 2, Body: body}
		_, err := b.m.Apply(paxos.Entry{Slot: 1,
			Value: paxos.Value{Time: 5, Commands: []paxos.Command{appendCommand(1, 1, "x"), bad}}})
		if !errors.Is(err, kv.ErrUnknownCommand) || kv.Check(bad) == nil {
			t.Errorf("%s: Apply = %v, Check = %v; want both to fail", name, err, kv.Check(bad))
		}
		if !slices.Equal(before, b.encodedState()) {
			t.Errorf("%s: the slot took effect in part", name)
		}
	}
}

func TestCheckRefusesBadSequenceOrIdempotencyKey(t *testing.T) {
	for name, c := range map[string]struct {
		command paxos.Command
		want    string
	}{
		"sequence 0":    {appendCommand(1, 0, "x"), "begins at 1"},
		"a long key":    {withKey(appendCommand(1, 1, "x"), strings.Repeat("k", 257)), "256"},
		"invalid UTF-8": {withKey(appendCommand(1, 1, "x"), "\xff"), "UTF-8"},
	} {
		if err := kv.Check(c.command); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v", name, err)
		}
	}
	for _, c := range []paxos.Command{appendCommand(1, 1, ""),
		withKey(appendCommand(1, 1, "ção"), strings.Repeat("k", 256))} {
		if err := kv.Check(c); err != nil {
			t.Error(err)
		}
	}
}

func TestValuesReturnsPagesFromPosition(t *testing.T) {
	b := newTestbed(t)
	b.apply(1, appendCommand(1, 1, "a"), appendCommand(1, 2, "b"))
	b.apply(1)
	b.apply(1, appendCommand(1, 3, "c"))
	for _, c := range []struct {
		slot     paxos.Slot
		position uint32
		limit    int
		want     string
		more     bool
	}{{0, 0, 9, "abc", false}, {1, 1, 9, "bc", false}, {1, 2, 9, "c", false}, {2, 0, 9, "c", false}, {4, 0, 9, "", false},
		{1, 0, 2, "ab", true}, {1, 0, 3, "abc", false}, {1, 0, 0, "", true}} {
		page, more := b.m.Values(c.slot, c.position, c.limit)
		got := ""
		for _, v := range page {
			got += v.Value
		}
		if got != c.want || more != c.more {
			t.Errorf("from %d.%d at most %d: %q %v, want %q %v", c.slot, c.position, c.limit, got, more, c.want, c.more)
		}
	}
	if b.m.Count() != 3 || b.m.Applied() != 4 {
		t.Errorf("%d values, watermark %d", b.m.Count(), b.m.Applied())
	}
}

func TestValuesAllocatesOnlyItsPage(t *testing.T) {
	b := newTestbed(t)
	for i := range paxos.Sequence(10000) {
		b.apply(1, appendCommand(1, openSequence+1+i, "x"))
	}
	var page []kv.Value
	if n := testing.AllocsPerRun(100, func() { page, _ = b.m.Values(1, 0, 100) }); n > 20 || b.m.Count() != 10000 {
		t.Errorf("a page of %d of %d values takes %v allocations", len(page), b.m.Count(), n)
	}
}
