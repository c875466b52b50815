package store_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"paxos/internal/kv"
	"paxos/internal/store"
	"paxos/internal/store/storetest"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// newStoreWithUsers returns a store with four users: root; reader and writer, who may read or write below "a/"; and
// nobody, who has no rights.
func newStoreWithUsers(t *testing.T) (*store.Store, *store.Reader) {
	t.Helper()
	s, r := storetest.New(t)
	hash, err := store.HashPassword(t.Context(), "secret")
	if err != nil {
		t.Fatal(err)
	}
	commands := []any{kv.AddUser{Name: kv.Root, Hash: hash}, kv.GrantRole{User: kv.Root, Role: kv.Root}}
	for name, access := range map[string]kv.Access{"reader": kv.MayRead, "writer": kv.MayWrite, "nobody": 0} {
		commands = append(commands, kv.AddUser{Name: name, Hash: hash})
		if access != 0 {
			commands = append(commands, kv.AddRole{Name: name}, kv.GrantRole{User: name, Role: name},
				kv.GrantPermission{Role: name, Permission: kv.Permission{Span: kv.Prefix("a/"), Access: access}})
		}
	}
	for _, c := range append(commands, kv.EnableUsers{TokenKey: strings.Repeat("k", kv.TokenKeyBytes)}) {
		if _, err := s.Do(t.Context(), store.Call{}, c); err != nil {
			t.Fatalf("%T: %v", c, err)
		}
	}
	return s, r
}

func loginAs(t *testing.T, r *store.Reader, name string) store.Caller {
	t.Helper()
	login, err := r.Login(t.Context(), store.Credentials{Certificate: name}, 0)
	if err != nil {
		t.Fatal(err)
	}
	return store.Caller{Identity: login.Identity, Token: login.Token}
}

func TestLogins(t *testing.T) {
	s, r := newStoreWithUsers(t)
	login, err := r.Login(t.Context(), store.Credentials{Name: "reader", Password: "secret"}, time.Minute)
	if err != nil || login.User != "reader" || login.Root || time.Until(login.Until) > time.Minute {
		t.Fatalf("login with a password = %+v, %v", login, err)
	}
	again, err := r.Login(t.Context(), store.Credentials{Token: login.Token}, 0)
	if err != nil || again.Identity != login.Identity || !again.Until.Equal(login.Until.Truncate(time.Millisecond)) {
		t.Errorf("login with the token = %+v, %v, want the same identity and expiry", again, err)
	}
	expired, err := r.Login(t.Context(), store.Credentials{Certificate: "reader"}, time.Nanosecond)
	if err != nil {
		t.Fatal(err)
	}
	long, err := r.Login(t.Context(), store.Credentials{Certificate: "reader"}, store.MaxTTL)
	if err != nil || time.Until(long.Until) > store.DefaultTTL {
		t.Errorf("a certificate gives a token until %v: %v", long.Until, err)
	}
	forged := login.Token[:len(login.Token)-8] + "AAAAAAAA"
	for name, c := range map[string]store.Credentials{
		"a wrong password":       {Name: "reader", Password: "wrong"},
		"no password":            {Name: "reader"},
		"no such user":           {Name: "someone", Password: "secret"},
		"an unknown certificate": {Certificate: "someone"},
		"an expired token":       {Token: expired.Token},
		"a forged token":         {Token: forged},
		"a malformed token":      {Token: "secret"},
		"only a token's prefix":  {Token: "paxos_"},
	} {
		if _, err := r.Login(t.Context(), c, 0); errorCode(err) != kv.FailUnauthenticated {
			t.Errorf("%s: %v", name, err)
		}
	}
	root := store.Call{Caller: loginAs(t, r, kv.Root)}
	if _, err := s.Do(t.Context(), root, kv.ChangePassword{Name: "reader", Hash: ""}); err != nil {
		t.Fatal(err)
	}
	for _, c := range []store.Credentials{{Token: login.Token}, {Name: "reader", Password: "secret"},
		{Name: "reader"}} {
		// A login may still succeed against the old password, but the store refuses its token.
		testutil.Until(t, "a login is refused after the password was changed", func() bool {
			late, err := r.Login(t.Context(), c, 0)
			if err == nil {
				read := store.Read{Caller: store.Caller{Identity: late.Identity, Token: late.Token}}
				if _, _, err := r.Key(t.Context(), read, "a/1", nil); errorCode(err) != kv.FailUnauthenticated {
					t.Fatalf("a read with a login from before the password change returned: %v", err)
				}
			}
			return errorCode(err) == kv.FailUnauthenticated
		})
	}
}

// An open watch ends when the right is taken away, though nothing is written.
func TestWatchEndsWhenItsRightIsRevoked(t *testing.T) {
	s, r := newStoreWithUsers(t)
	w, err := store.NewAtLearner(r).Subscribe(t.Context(),
		store.Subscription{Read: store.Read{Caller: loginAs(t, r, "reader")},
			Watch: store.Watch{Span: kv.Prefix("a/")}})
	if err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	go func() { ended <- w.Follow(ctx, discardSink{}) }()
	root := store.Call{Caller: loginAs(t, r, kv.Root)}
	if _, err := s.Do(t.Context(), root, kv.RevokePermission{Role: "reader", Span: kv.Prefix("a/")}); err != nil {
		t.Fatal(err)
	}
	if err := <-ended; errorCode(err) != kv.FailDenied {
		t.Errorf("the watch ended with %v", err)
	}
}

type discardSink struct{}

func (discardSink) InitialState(store.InitialPart) error     { return nil }
func (discardSink) Changes([]kv.Event) error                 { return nil }
func (discardSink) Progress(kv.Revision, paxos.NodeID) error { return nil }
