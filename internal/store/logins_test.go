package store

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"paxos/internal/kv"
	"paxos/internal/node/config"
	"paxos/internal/node/serve"
	"paxos/internal/store/storeconfig"
	"paxos/test/support/testutil"
)

const rightPassword, hostA, hostB = "right", "here", "there"

// fakeAuthority accepts the same password for every name, and counts its calls.
type fakeAuthority struct {
	calls    atomic.Int32
	disabled bool
	isBehind bool // it lacks the newest users, and checks no password
}

func (a *fakeAuthority) Login(ctx context.Context, c Credentials, _ time.Duration) (Login, error) {
	a.calls.Add(1)
	<-time.After(time.Millisecond) // on the fake clock, so all other callers arrive meanwhile
	switch {
	case a.isBehind:
		return Login{}, &serve.Error{Code: serve.Behind}
	case a.disabled || ctx.Err() != nil:
		return Login{}, ctx.Err()
	case c.Password != rightPassword:
		return Login{}, &serve.Error{Code: kv.FailUnauthenticated}
	}
	return Login{Identity: kv.Identity{User: c.Name}, Until: time.Now().Add(DefaultTTL)}, nil
}

func withCache(t *testing.T, test func(*testing.T, *LoginCache, *fakeAuthority)) {
	synctest.Test(t, func(t *testing.T) {
		a := &fakeAuthority{}
		test(t, NewLoginCache(&Shared{
			Node:     &serve.Node{Life: t.Context()},
			Settings: &storeconfig.Settings{Settings: &config.Settings{}},
		}, a), a)
	})
}

func tryLogin(c *LoginCache, name, password, from string) error {
	_, err := c.Login(context.Background(), Credentials{Name: name, Password: password, Host: from})
	return err
}

// runThousandTimes makes a thousand concurrent calls, and waits for them.
func runThousandTimes(call func(i int)) {
	var all sync.WaitGroup
	for i := range 1000 {
		all.Go(func() { call(i) })
	}
	all.Wait()
}

func TestConcurrentPasswordsCostFewHashes(t *testing.T) {
	for name, test := range map[string]struct {
		call func(c *LoginCache, i int) error
		want int
	}{
		"correct password": {func(c *LoginCache, _ int) error { return tryLogin(c, "ann", rightPassword, hostA) }, 1},
		"empty password": {func(c *LoginCache, _ int) error { return tryLogin(c, "ann", "", hostA) },
			nameLimit.burst / 2},
		"guesses for one name": {func(c *LoginCache, i int) error { return tryLogin(c, "ann", fmt.Sprint(i), hostA) },
			nameLimit.burst},
		"guesses from one host": {func(c *LoginCache, i int) error { return tryLogin(c, fmt.Sprint(i), "x", hostA) },
			hostLimit.burst},
		"guesses from many hosts": {func(c *LoginCache, i int) error { return tryLogin(c, "ann", "x", fmt.Sprint(i)) },
			nodeLimit.burst},
	} {
		withCache(t, func(t *testing.T, c *LoginCache, a *fakeAuthority) {
			runThousandTimes(func(i int) { _ = test.call(c, i) })
			if got := int(a.calls.Load()); got != test.want {
				t.Errorf("%s: %d passwords were checked, want %d", name, got, test.want)
			}
		})
	}
}

func TestGuessesLockOutOnlyTheirNameAndHost(t *testing.T) {
	withCache(t, func(t *testing.T, c *LoginCache, _ *fakeAuthority) {
		testutil.Must(t, tryLogin(c, "ann", rightPassword, "elsewhere")) // a cached login must not help the guesser
		runThousandTimes(func(i int) { _ = tryLogin(c, "ann", fmt.Sprint(i), hostA) })
		if err := tryLogin(c, "ann", rightPassword, hostA); err == nil || IsUnauthenticated(err) {
			t.Errorf("a guess beyond the limit was checked: %v", err)
		}
		testutil.Must(t, tryLogin(c, "bob", rightPassword, hostA), tryLogin(c, "ann", rightPassword, hostB))
	})
}

func TestALoginIsRenewedWhileOthersGuess(t *testing.T) {
	withCache(t, func(t *testing.T, c *LoginCache, a *fakeAuthority) {
		testutil.Must(t, tryLogin(c, "ann", rightPassword, hostA))
		<-time.After(DefaultTTL - serve.MaxTimeout)
		runThousandTimes(func(i int) { _ = tryLogin(c, "ann", "x", fmt.Sprint(i)) })
		before := a.calls.Load()
		testutil.Must(t, tryLogin(c, "ann", rightPassword, hostA))
		if a.calls.Load() != before+1 {
			t.Error("a login whose token may end during the request was not renewed")
		}
	})
}

func TestLogoutDoesNotLockOutAPasswordWhileOthersGuess(t *testing.T) {
	withCache(t, func(t *testing.T, c *LoginCache, _ *fakeAuthority) {
		testutil.Must(t, tryLogin(c, "ann", rightPassword, hostA))
		runThousandTimes(func(i int) { _ = tryLogin(c, "ann", "x", fmt.Sprint(i)) })
		c.ForgetChanged(kv.EndToken{User: "ann"})
		testutil.Must(t, tryLogin(c, "ann", rightPassword, hostA))
	})
}

func TestAbandonedLoginCountsByItsResult(t *testing.T) {
	withCache(t, func(t *testing.T, c *LoginCache, a *fakeAuthority) {
		abandon := func(name, password string) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Microsecond)
			defer cancel()
			_, _ = c.Login(ctx, Credentials{Name: name, Password: password, Host: hostA})
		}
		for range 100 {
			abandon("ann", rightPassword)
		}
		if err := tryLogin(c, "ann", rightPassword, hostA); err != nil || a.calls.Swap(0) != 1 {
			t.Errorf("the right password was not checked once and cached: %v", err)
		}
		for i := range 100 {
			abandon("bob", fmt.Sprint(i))
		}
		if got := int(a.calls.Load()); got != nameLimit.burst {
			t.Errorf("%d wrong passwords were checked, want %d", got, nameLimit.burst)
		}
	})
}

func TestLoginsAtALearnerThatIsBehindLockNobodyOut(t *testing.T) {
	withCache(t, func(t *testing.T, c *LoginCache, a *fakeAuthority) {
		a.isBehind = true
		for range 100 {
			ctx, cancel := context.WithTimeout(t.Context(), time.Microsecond)
			_, _ = c.Login(ctx, Credentials{Name: "ann", Password: rightPassword, Host: hostA})
			cancel()
		}
		a.isBehind = false
		testutil.Must(t, tryLogin(c, "ann", rightPassword, hostA))
	})
}

func TestAnonymousCallerIsCheckedOnlyWhileUsersAreSeen(t *testing.T) {
	withCache(t, func(t *testing.T, c *LoginCache, a *fakeAuthority) {
		testutil.Must(t, tryLogin(c, "", "", ""), tryLogin(c, "ann", rightPassword, hostA))
		if err := tryLogin(c, "", "", ""); !IsUnauthenticated(err) {
			t.Errorf("an anonymous call after a user's login returned: %v", err)
		}
		a.disabled = true
		testutil.Must(t, tryLogin(c, "", "", ""), tryLogin(c, "", "", ""))
		if got := a.calls.Load(); got != 3 {
			t.Errorf("the authority was asked %d times, want 3", got)
		}
	})
}

func TestANewTokenShowsThatUsersAreNeeded(t *testing.T) {
	withCache(t, func(t *testing.T, c *LoginCache, a *fakeAuthority) {
		a.disabled = true
		testutil.Must(t, tryLogin(c, "ann", rightPassword, hostA))
		a.disabled = false
		_, err := c.NewToken(t.Context(), Credentials{Name: "ann", Password: rightPassword, Host: hostA}, 0)
		if _, known := c.Known(Credentials{Token: "new"}); known || err != nil {
			t.Errorf("a new token counts as anonymous, or NewToken failed: %v", err)
		}
	})
}

func TestAnOldPasswordDoesNotLockOutTheNewOne(t *testing.T) {
	withCache(t, func(t *testing.T, c *LoginCache, _ *fakeAuthority) {
		runThousandTimes(func(int) { _ = tryLogin(c, "ann", "old", hostA) })
		testutil.Must(t, tryLogin(c, "ann", rightPassword, hostA))
	})
}
