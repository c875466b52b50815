package kv_test

import (
	"strings"
	"testing"

	"paxos/internal/kv"
	"paxos/paxos"
)

// newTestbedWithUsers enables the users root, ann and bob. ann and bob get the given permissions, each through a role
// of its own: r1, r2 and so on. resultAs applies a command as a user, or anonymously for "".

func codeOf(f *kv.Failure) string {
	if f == nil {
		return ""
	}
	return f.Code
}

func TestRightsEndAtSpanBounds(t *testing.T) {
	b, _ := newTestbedWithUsers(t, kv.Permission{Span: kv.Span{Key: "b", End: "d"}, Access: kv.MayRead},
		kv.Permission{Span: kv.Span{Key: "d", End: "f"}, Access: kv.MayRead},
		kv.Permission{Span: kv.Span{Key: "k"}, Access: kv.MayRead},
		kv.Permission{Span: kv.Prefix("\xff"), Access: kv.MayRead})
	view, fail := b.m.View().As(kv.Identity{User: "ann"})
	if fail != nil {
		t.Fatal(fail)
	}
	for _, c := range []struct {
		key, end string
		may      bool
	}{{"b", "", true}, {"a\xff", "", false}, {"c\xff", "", true}, {"d", "", true}, {"f", "", false},
		{"e\xff\xff", "", true},
		// The spans of the two roles are adjacent.
		{"b", "f", true}, {"c", "e", true}, {"b", "f\x00", false}, {"a", "c", false}, {"b", "\x00", false},
		{"k", "", true}, {"k", "k\x00", true}, {"k", "k\x01", false}, {"k\x00", "", false},
		{"\xff", "\x00", true}, {"\xffa", "\x00", true}, {"\xfe", "\x00", false}, {"\x00", "\x00", false}} {
		if got := view.May(kv.MayRead, kv.Span{Key: c.key, End: c.end}) == nil; got != c.may {
			t.Errorf("may read from %q to %q = %v, want %v", c.key, c.end, got, c.may)
		}
	}
	if view.May(kv.MayReadWrite, kv.Span{Key: "b"}) == nil {
		t.Error("a user with read access may also write")
	}
}

func TestRootCannotBeRemovedWhileUsersAreEnabled(t *testing.T) {
	b, s := newTestbedWithUsers(t)
	for _, c := range []any{kv.DeleteUser{Name: kv.Root}, kv.RevokeRole{User: kv.Root, Role: kv.Root},
		kv.DeleteRole{Name: kv.Root}} {
		if r := b.resultAs(kv.Root, s.command(kv.Encode(c))); codeOf(r.Failure) != kv.FailRootNeeded {
			t.Errorf("%+v: result = %+v, want FailRootNeeded", c, r)
		}
	}
	b.resultAs(kv.Root, s.command(kv.Encode(kv.DisableUsers{})))
	b.resultAs("", s.command(kv.Encode(kv.RevokeRole{User: kv.Root, Role: kv.Root})))
	if r := b.resultAs("", s.command(kv.Encode(kv.EnableUsers{TokenKey: strings.Repeat("k",
		kv.TokenKeyBytes)}))); codeOf(r.Failure) != kv.FailRootNeeded {
		t.Errorf("users are enabled without root: %+v", r)
	}
}

func TestLoginEndsWhenPasswordChanges(t *testing.T) {
	b, s := newTestbedWithUsers(t)
	oldLogin, _, _ := b.m.Users().Login("ann")
	for _, c := range []any{kv.ChangePassword{Name: "ann", Hash: "h"}, kv.DeleteUser{Name: "ann"},
		kv.AddUser{Name: "ann"}} {
		b.resultAs(kv.Root, s.command(kv.Encode(c)))
		o := b.applyOne(1, s.command(kv.AppendAs(nil, oldLogin, kv.Encode(kv.Grant{TTL: kv.MinTTL}))))
		_, result := kv.SplitOwner(o.Result)
		if r, err := kv.DecodeResult(result); err != nil || codeOf(r.Failure) != kv.FailUnauthenticated {
			t.Errorf("after %+v, the old login gets %+v, %v; want FailUnauthenticated", c, r, err)
		}
	}
}

// A user who repeats another user's command and idempotency key does not get that user's result.
func TestIdempotencyKeyBelongsToItsUser(t *testing.T) {
	b, s := newTestbedWithUsers(t, kv.Permission{Span: kv.Span{Key: "a"}, Access: kv.MayReadWrite})
	put := func(user, key string) kv.Result {
		c := s.command(kv.EncodePut("a", nil))
		c.Key = key
		return b.resultAs(user, c)
	}
	first, again := put("ann", "k"), put("ann", "k")
	if first.Failure != nil || first.Revision != again.Revision {
		t.Errorf("first result = %+v, retry = %+v; want the same success", first, again)
	}
	if r := put("bob", "k"); codeOf(r.Failure) != kv.FailDenied || len(r.Responses) != 0 {
		t.Errorf("bob repeats ann's command and gets %+v, want FailDenied", r)
	}
	guess := s.command(kv.EncodePut("a", []byte("guess")))
	guess.Key = "k"
	if r := b.resultAs("bob", guess); codeOf(r.Failure) != kv.FailDenied {
		t.Errorf("bob learns that ann wrote something else: %+v", r)
	}
	if r := b.resultAs("bob", s.command(kv.BurnKey("k"))); codeOf(r.Failure) != kv.FailDenied {
		t.Errorf("bob burns ann's key: %+v", r)
	}
	for user, allowed := range map[string]bool{"ann": true, "bob": false, kv.Root: true} {
		view, _ := b.m.View().As(kv.Identity{User: user})
		if o, known, fail := view.Outcome("k"); (fail == nil) != allowed || known != allowed ||
			!allowed && len(o.Result) > 0 {
			t.Errorf("%s looks up ann's outcome and gets %+v, %v", user, o, fail)
		}
	}
}

// A bundle belongs to one user, who may look up its outcome by its session and sequence number.
func TestBundleBelongsToItsUser(t *testing.T) {
	b, s := newTestbedWithUsers(t, kv.Permission{Span: kv.Span{Key: "a"}, Access: kv.MayWrite})
	c := s.command(kv.AppendAs(nil, kv.Identity{User: "ann"},
		kv.Encode(kv.Bundle{{Body: kv.EncodePut("a", nil)}, {Body: kv.EncodePut("b", nil)}})))
	b.applyOne(1, c)
	for user, allowed := range map[string]bool{"ann": true, "bob": false, kv.Root: true} {
		view, _ := b.m.View().As(kv.Identity{User: user})
		if _, known, fail := view.OutcomeOf(paxos.CommandName{Session: c.Session,
			Sequence: c.Sequence}); known != allowed || (fail == nil) != allowed {
			t.Errorf("%s looks up the outcome: known %v, failure %v; want allowed: %v", user, known, fail, allowed)
		}
	}
}

// A user must not learn the keys of a lease without the right to them.
func TestRefusedRevokeNamesNoKey(t *testing.T) {
	b, s := newTestbedWithUsers(t)
	b.resultAs(kv.Root, s.command(kv.Encode(kv.Grant{ID: 1, TTL: kv.MinTTL})))
	b.resultAs(kv.Root, s.command(kv.Encode(kv.Txn{Then: []kv.Op{{Put: &kv.Put{Key: "hidden", Lease: 1}}}})))
	if r := b.resultAs("ann", s.command(kv.Encode(kv.Revoke{ID: 1}))); codeOf(r.Failure) != kv.FailDenied ||
		strings.Contains(r.Failure.Detail, "hidden") {
		t.Errorf("failure = %+v, want FailDenied without the key", r.Failure)
	}
}

func TestLoginEndsWhenTokenKeyChanges(t *testing.T) {
	b, s := newTestbedWithUsers(t)
	oldLogin, _, _ := b.m.Users().Login("ann")
	b.resultAs(kv.Root, s.command(kv.Encode(kv.DisableUsers{})))
	b.resultAs("", s.command(kv.Encode(kv.EnableUsers{TokenKey: strings.Repeat("n", kv.TokenKeyBytes)})))
	if fail := b.m.Users().Check(oldLogin); codeOf(fail) != kv.FailUnauthenticated {
		t.Errorf("Check of the old login = %v, want FailUnauthenticated", fail)
	}
}

// A user who has lost the right to a lock cannot keep it, and nobody can block another user's lease by attaching a key
// to it.
func TestLeaseUseNeedsWriteAccessToAllItsKeys(t *testing.T) {
	b, s := newTestbedWithUsers(t,
		kv.Permission{Span: kv.Locks.Span("mine"), Access: kv.MayReadWrite},
		kv.Permission{Span: kv.Prefix("a/"), Access: kv.MayWrite},
		kv.Permission{Span: kv.Prefix("z"), Access: kv.MayWrite})
	put := func(key string) kv.Txn { return kv.Txn{Then: []kv.Op{{Put: &kv.Put{Key: key, Lease: 1}}}} }
	uses := []any{
		put("a/1"), put("a/2"), put("z"),
		kv.Txn{Else: []kv.Op{{Txn: new(put("a/3"))}}},
		kv.Acquire{Queue: kv.Locks, Name: "mine", Lease: 1, TTL: kv.MinTTL},
		kv.KeepAlive{ID: 1},
	}
	expect := func(user, want string, commands ...any) {
		t.Helper()
		for _, c := range commands {
			if r := b.resultAs(user, s.command(kv.Encode(c))); codeOf(r.Failure) != want {
				t.Errorf("%s sends %+v: %v, want %q", user, c, r.Failure, want)
			}
		}
	}
	expect("ann", "", kv.Grant{ID: 1, TTL: kv.MinTTL})
	expect(kv.Root, "", kv.Grant{ID: 2, TTL: kv.MinTTL}, kv.Txn{Then: []kv.Op{{Put: &kv.Put{Key: "other", Lease: 2}}}})
	expect("ann", "", uses...)
	expect(kv.Root, "", kv.RevokeRole{User: "ann", Role: "r1"})
	expect("ann", kv.FailDenied, append(uses, kv.Revoke{ID: 1})...)
	expect("bob", "", uses...)
	expect(kv.Root, "", put("m")) // between two spans of bob's rights
	expect("bob", kv.FailDenied, uses...)
}

func TestOutcomeShowsOnlyKeysThatAreStillReadable(t *testing.T) {
	b, s := newTestbedWithUsers(t,
		kv.Permission{Span: kv.Span{Key: "secret"}, Access: kv.MayRead},
		kv.Permission{Span: kv.Locks.Span("lock"), Access: kv.MayReadWrite},
		kv.Permission{Span: kv.Span{Key: "open"}, Access: kv.MayRead})
	read := func(key string) kv.Op { return kv.Op{Range: &kv.Range{Span: kv.Span{Key: key}}} }
	b.resultAs(kv.Root, s.command(kv.EncodePut("secret", []byte("hidden"))))
	b.resultAs(kv.Root, s.command(kv.EncodePut("open", []byte("public"))))
	for key, command := range map[string]any{
		"txn":  kv.Txn{Then: []kv.Op{read("open"), {Txn: &kv.Txn{Then: []kv.Op{read("secret")}}}}},
		"lock": kv.Acquire{Queue: kv.Locks, Name: "lock", TTL: kv.MinTTL, Value: "hidden"},
	} {
		c := s.command(kv.Encode(command))
		c.Key = key
		b.resultAs("ann", c)
	}
	wantVisible := func(key, value string, want bool) {
		t.Helper()
		view, _ := b.m.View().As(kv.Identity{User: "ann"})
		asked, _, _ := view.Outcome(key)
		for how, o := range map[string]paxos.Outcome{"asked": asked,
			"burnt": b.applyAs("ann", s.command(kv.BurnKey(key)))} {
			if strings.Contains(string(o.Result), value) != want {
				t.Errorf("outcome of %s, %s: %q; want %q visible: %v", key, how, o.Result, value, want)
			}
		}
	}
	wantVisible("txn", "hidden", true)
	wantVisible("lock", "hidden", true)
	b.resultAs(kv.Root, s.command(kv.Encode(kv.RevokeRole{User: "ann", Role: "r1"})))
	b.resultAs(kv.Root, s.command(kv.Encode(kv.RevokeRole{User: "ann", Role: "r2"})))
	wantVisible("txn", "hidden", false)
	wantVisible("lock", "hidden", false)
	wantVisible("txn", "public", true)
}
