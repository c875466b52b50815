package kv_test

import (
	"testing"

	"paxos/internal/kv"
	"paxos/paxos"
)

// newTestbedWithOwners returns a testbed of the newest version, in which ann and bob may use the key "a".
func newTestbedWithOwners(t *testing.T) (*testbed, *sequencer) {
	b, s := newTestbedWithUsers(t, kv.Permission{Span: kv.Span{Key: "a"}, Access: kv.MayReadWrite})
	return b.raiseToQuotas(), s
}

func TestUsersMayChooseTheSameIdempotencyKey(t *testing.T) {
	b, s := newTestbedWithOwners(t)
	put := func(user string) kv.Revision {
		return b.resultAs(user, withKey(s.command(kv.EncodePut("a", []byte(user))), "k")).Revision
	}
	lookUp := func(user string) kv.Revision {
		view, _ := b.m.View().As(kv.Identity{User: user})
		o, _, _ := view.Outcome("k")
		r, _ := kv.DecodeResult(o.Result)
		return r.Revision
	}
	if ann := put("ann"); ann != 2 || lookUp("bob") != 0 || lookUp(kv.Root) != ann {
		t.Errorf("ann's put has revision %d; bob sees %d, and root %d", ann, lookUp("bob"), lookUp(kv.Root))
	}
	for range 2 {
		for i, user := range []string{"ann", "bob"} {
			if got, want := put(user), kv.Revision(2+i); got != want || lookUp(user) != want {
				t.Errorf("%s's put has revision %d, and its outcome %d; want %d", user, got, lookUp(user), want)
			}
		}
		b.m = restoreMachine(t, b.m.View())
	}
}

func TestBurnCancelsOnlyTheKeyOfItsUserUnlessItIsRoots(t *testing.T) {
	b, s := newTestbedWithOwners(t)
	b.applyAs("bob", s.command(kv.BurnKey("bob's")))
	b.applyAs(kv.Root, s.command(kv.BurnKey("root's")))
	for _, c := range []struct {
		user, key string
		want      paxos.Verdict
	}{{"bob", "bob's", paxos.Burnt}, {"ann", "bob's", paxos.Applied}, {"ann", "root's", paxos.Burnt}} {
		if got := b.applyAs(c.user, withKey(s.command(kv.EncodePut("a", nil)), c.key)); got.Verdict != c.want {
			t.Errorf("%s's put with %s key gets %v, want %v", c.user, c.key, got.Verdict, c.want)
		}
	}
}

func TestLeaseWithoutKeysBelongsToItsUser(t *testing.T) {
	b, s := newTestbedWithOwners(t)
	want := func(user string, command any, code string) {
		t.Helper()
		if r := b.resultAs(user, s.command(kv.Encode(command))); codeOf(r.Failure) != code {
			t.Errorf("%s's %+v fails with %v, want %q", user, command, r.Failure, code)
		}
	}
	attach := kv.Txn{Then: []kv.Op{{Put: &kv.Put{Key: "a", Lease: 7}}}}
	want("ann", kv.Grant{ID: 7, TTL: hour}, "")
	want(kv.Root, kv.KeepAlive{ID: 7}, "")
	b.m = restoreMachine(t, b.m.View())
	for _, command := range []any{kv.KeepAlive{ID: 7}, kv.Revoke{ID: 7}, attach} {
		want("bob", command, kv.FailDenied)
	}
	want("ann", attach, "")
	want("bob", kv.KeepAlive{ID: 7}, "") // he may write its key
	want("bob", kv.Txn{Then: []kv.Op{deleteKey("a")}}, "")
	want("bob", kv.Revoke{ID: 7}, kv.FailDenied)
	want("ann", kv.Revoke{ID: 7}, "")
}

// Root grants the leases of an import.
func TestLeaseOfRootPassesToTheUserWhoRenewsIt(t *testing.T) {
	b, s := newTestbedWithOwners(t)
	for _, c := range []struct {
		user    string
		command any
		code    string
	}{
		{kv.Root, kv.Grant{ID: 7, TTL: hour}, ""},
		{"ann", kv.KeepAlive{ID: 7}, kv.FailDenied},
		{kv.Root, kv.Txn{Then: []kv.Op{{Put: &kv.Put{Key: "a", Lease: 7}}}}, ""},
		{"ann", kv.Renew{IDs: []kv.LeaseID{7}}, ""},
		{"bob", kv.KeepAlive{ID: 7}, ""},
		{"ann", kv.Txn{Then: []kv.Op{deleteKey("a")}}, ""},
		{"bob", kv.KeepAlive{ID: 7}, kv.FailDenied},
		{"ann", kv.KeepAlive{ID: 7}, ""},
	} {
		if r := b.resultAs(c.user, s.command(kv.Encode(c.command))); codeOf(r.Failure) != c.code {
			t.Errorf("%s's %+v fails with %v, want %q", c.user, c.command, r.Failure, c.code)
		}
	}
}
