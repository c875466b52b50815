package logins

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
	"paxos/internal/store"
	"paxos/internal/store/storeconfig"
	"paxos/test/support/testutil"
)

const right, here, there = "right", "here", "there"

// fakeAuthority accepts the same password for every name, and counts its calls.
type fakeAuthority struct {
	asked    atomic.Int32
	disabled bool
}

func (a *fakeAuthority) Login(ctx context.Context, c store.Credentials, _ time.Duration) (store.Login, error) {
	a.asked.Add(1)
	<-time.After(time.Millisecond) // on the fake clock, so all other callers arrive meanwhile
	switch {
	case a.disabled || ctx.Err() != nil:
		return store.Login{}, ctx.Err()
	case c.Password != right:
		return store.Login{}, &serve.Error{Code: kv.FailUnauthenticated}
	}
	return store.Login{Identity: kv.Identity{User: c.Name}, Until: time.Now().Add(store.DefaultTTL)}, nil
}

func withCache(t *testing.T, test func(*testing.T, *Cache, *fakeAuthority)) {
	synctest.Test(t, func(t *testing.T) {
		a := &fakeAuthority{}
		test(t, New(&store.Node{Settings: &storeconfig.Settings{Settings: &config.Settings{}}}, a), a)
	})
}

func try(c *Cache, name, password, from string) error {
	_, err := c.Login(context.Background(), store.Credentials{Name: name, Password: password, Host: from})
	return err
}

func thousand(call func(i int)) {
	var all sync.WaitGroup
	for i := range 1000 {
		all.Go(func() { call(i) })
	}
	all.Wait()
}

func TestConcurrentPasswordsCostFewHashes(t *testing.T) {
	for name, test := range map[string]struct {
		call func(c *Cache, i int) error
		want int
	}{
		"the right one": {func(c *Cache, _ int) error { return try(c, "ann", right, here) }, 1},
		"empty ones":    {func(c *Cache, _ int) error { return try(c, "ann", "", here) }, nameBudget.burst / 2},
		"one name":      {func(c *Cache, i int) error { return try(c, "ann", fmt.Sprint(i), here) }, nameBudget.burst},
		"one host":      {func(c *Cache, i int) error { return try(c, fmt.Sprint(i), "x", here) }, hostBudget.burst},
		"many hosts":    {func(c *Cache, i int) error { return try(c, "ann", "x", fmt.Sprint(i)) }, nodeBudget.burst},
	} {
		withCache(t, func(t *testing.T, c *Cache, a *fakeAuthority) {
			thousand(func(i int) { _ = test.call(c, i) })
			if got := int(a.asked.Load()); got != test.want {
				t.Errorf("%s: %d passwords were checked, want %d", name, got, test.want)
			}
		})
	}
}

func TestGuessesLockOutOnlyTheirNameAndHost(t *testing.T) {
	withCache(t, func(t *testing.T, c *Cache, _ *fakeAuthority) {
		testutil.Must(t, try(c, "ann", right, "elsewhere")) // a cached login must not help the guesser
		thousand(func(i int) { _ = try(c, "ann", fmt.Sprint(i), here) })
		if err := try(c, "ann", right, here); err == nil || store.IsUnauthenticated(err) {
			t.Errorf("a guess beyond the budget was checked: %v", err)
		}
		testutil.Must(t, try(c, "bob", right, here), try(c, "ann", right, there))
	})
}

func TestALoginIsRenewedWhileOthersGuess(t *testing.T) {
	withCache(t, func(t *testing.T, c *Cache, a *fakeAuthority) {
		testutil.Must(t, try(c, "ann", right, here))
		<-time.After(store.DefaultTTL - serve.MaxTimeout)
		thousand(func(i int) { _ = try(c, "ann", "x", fmt.Sprint(i)) })
		before := a.asked.Load()
		testutil.Must(t, try(c, "ann", right, here))
		if a.asked.Load() != before+1 {
			t.Error("a login whose token may end during the request was not renewed")
		}
	})
}

func TestAbandonedLoginCountsAsAWrongPassword(t *testing.T) {
	withCache(t, func(t *testing.T, c *Cache, a *fakeAuthority) {
		for i := range 100 {
			ctx, cancel := context.WithTimeout(t.Context(), time.Microsecond)
			_, _ = c.Login(ctx, store.Credentials{Name: "ann", Password: fmt.Sprint(i), Host: here})
			cancel()
		}
		if got := int(a.asked.Load()); got != nameBudget.burst {
			t.Errorf("%d passwords were checked, want %d", got, nameBudget.burst)
		}
	})
}

func TestAnonymousCallerIsCheckedOnlyWhileUsersAreSeen(t *testing.T) {
	withCache(t, func(t *testing.T, c *Cache, a *fakeAuthority) {
		testutil.Must(t, try(c, "", "", ""), try(c, "ann", right, here))
		if err := try(c, "", "", ""); !store.IsUnauthenticated(err) {
			t.Errorf("an anonymous call after a user's login returned: %v", err)
		}
		a.disabled = true
		testutil.Must(t, try(c, "", "", ""), try(c, "", "", ""))
		if got := a.asked.Load(); got != 3 {
			t.Errorf("the authority was asked %d times, want 3", got)
		}
	})
}

func TestANewTokenShowsThatUsersAreNeeded(t *testing.T) {
	withCache(t, func(t *testing.T, c *Cache, a *fakeAuthority) {
		a.disabled = true
		testutil.Must(t, try(c, "ann", right, here))
		a.disabled = false
		_, err := c.NewToken(t.Context(), store.Credentials{Name: "ann", Password: right, Host: here}, 0)
		if _, known := c.Known(store.Credentials{Token: "new"}); known || err != nil {
			t.Errorf("a new token counts as anonymous, or NewToken failed: %v", err)
		}
	})
}

func TestAnOldPasswordDoesNotLockOutTheNewOne(t *testing.T) {
	withCache(t, func(t *testing.T, c *Cache, _ *fakeAuthority) {
		thousand(func(int) { _ = try(c, "ann", "old", here) })
		testutil.Must(t, try(c, "ann", right, here))
	})
}
