package replica_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"paxos/replica"
	"paxos/test/support/testutil"
)

func wantErrorText(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("got %v, want an error with %q", err, text)
	}
}

func statusOf(t *testing.T, r *replica.Replica) replica.Status {
	t.Helper()
	status, err := r.Status(timeoutCtx(t, testTimeout))
	testutil.Must(t, err)
	return status
}

func wantMembers(t *testing.T, r *replica.Replica, want string) {
	t.Helper()
	if s := statusOf(t, r); strings.Join(s.Members, " ") != want || s.Changing {
		t.Errorf("the status is %+v, want the members %s", s, want)
	}
}

// Replacing the only member takes two steps, and the caller must still be a member for the second.
func TestOnlyMemberIsReplaced(t *testing.T) {
	t.Parallel()
	runCluster(t, withReplicas(1, "--join=127.62.0.1:16001,127.62.0.2:16001"), newCounter,
		func(t *testing.T, c cluster[*counter]) {
			r, ctx := c.replica(0), timeoutCtx(t, testTimeout)
			propose(t, r, "a")
			wantErrorText(t, r.RemoveMember(ctx, "m1"), "invalid configuration")
			added := c.AddHost("m2", "")
			added.Start()
			testutil.Must(t, r.ReplaceMember(ctx, "m1", "m2"))
			c.Hosts[0].Stop()
			wantCount(t, c, 1, "a", 1)
		})
}

func TestMembersChangeIsResumed(t *testing.T) {
	t.Parallel()
	runCluster(t, withReplicas(3), newCounter, func(t *testing.T, c cluster[*counter]) {
		for _, h := range c.Hosts {
			h.SetDiskDelay(50 * time.Millisecond)
		}
		err := c.replica(0).RemoveMember(timeoutCtx(t, 250*time.Millisecond), "m3")
		if !errors.Is(err, replica.ErrUnknown) || !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("a call that ends early: %v", err)
		}
		testutil.Must(t, c.replica(0).RemoveMember(timeoutCtx(t, testTimeout), "m3"))
		wantMembers(t, c.replica(0), "m1 m2")
	})
}
