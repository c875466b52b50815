//go:build full

package replica_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"paxos/replica"
	"paxos/test/support/testutil"
)

// leaderCall is one call of Lead's function.
type leaderCall struct {
	replica int
	ctx     context.Context
}

// leadEverywhere calls Lead at all replicas, and fails the test if two turns overlap.
func leadEverywhere(t *testing.T, c cluster[*counter]) (next func(limit time.Duration) leaderCall) {
	calls, leaders := make(chan leaderCall, 100), new(atomic.Int32)
	for i := range c.Hosts {
		r := c.replica(i)
		go func() {
			_ = r.Lead(context.Background(), func(ctx context.Context) { // until Close
				if leaders.Add(1) > 1 {
					t.Error("two replicas lead")
				}
				defer leaders.Add(-1)
				calls <- leaderCall{i, ctx}
				<-ctx.Done()
			})
		}()
	}
	return func(limit time.Duration) (next leaderCall) {
		select {
		case next = <-calls:
		case <-time.After(limit):
			t.Fatalf("no replica leads after %v", limit)
		}
		return next
	}
}

func TestLeadFencesAReplacedLeader(t *testing.T) {
	t.Parallel()
	runCluster(t, withReplicas(3, "--snapshot-slots=8"), newCounter, func(t *testing.T, c cluster[*counter]) {
		next := leadEverywhere(t, c)
		first := next(time.Second)
		c.Sleep(10 * time.Second)
		old := c.replica(first.replica)
		_, err := old.Propose(first.ctx, []byte("a"))
		testutil.Must(t, err)

		c.Isolate(c.Hosts[first.replica])
		second := next(10 * time.Second)
		c.Heal()
		c.AwaitReady()
		paused := context.WithoutCancel(first.ctx) // as in a process that has not noticed yet
		for _, ctx := range []context.Context{first.ctx, paused} {
			for _, key := range []string{"", "key"} {
				_, err := old.ProposeOnce(ctx, key, []byte("a"))
				if !errors.Is(err, replica.ErrNotLeading) || !errors.Is(err, replica.ErrNotApplied) {
					t.Errorf("a command of the old leader: %v", err)
				}
			}
		}
		_, err = c.replica(second.replica).ProposeOnce(second.ctx, "key", []byte("a"))
		testutil.Must(t, err)

		c.Hosts[second.replica].Stop()
		third := next(2 * time.Second)
		c.Hosts[second.replica].Start() // its snapshot has the term
		_, err = c.replica(third.replica).Propose(third.ctx, []byte("a"))
		testutil.Must(t, err)
		for i := range c.Hosts {
			wantCount(t, c, i, "a", 3)
		}
	})
}

func TestLeadBeginsAtOnceInANewCluster(t *testing.T) {
	t.Parallel()
	o := withReplicas(1)
	o.Stopped = true
	runCluster(t, o, newCounter, func(t *testing.T, c cluster[*counter]) {
		c.Start()
		r := c.replica(0)
		propose(t, r, "a")
		for range 3 {
			testutil.Must(t, r.Lead(timeoutCtx(t, 3*time.Second), func(context.Context) {}))
		}
		wait := func(ctx context.Context) { <-ctx.Done() }
		if err := r.Lead(timeoutCtx(t, time.Second), wait); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("after its context has ended: %v", err)
		}
		time.AfterFunc(time.Second, func() { _ = r.Close() })
		if err := r.Lead(t.Context(), wait); !errors.Is(err, replica.ErrClosed) {
			t.Errorf("after Close: %v", err)
		}
	})
}

func TestKeyLifeIsConfigurable(t *testing.T) {
	t.Parallel()
	o := withReplicas(1, "--snapshot-slots=2")
	o.KeyLife = 5 * time.Second
	runCluster(t, o, newCounter, func(t *testing.T, c cluster[*counter]) {
		proposeOnce(t, c.replica(0), "key", "a")
		c.Sleep(4 * time.Second)
		early := proposeOnce(t, c.replica(0), "key", "a")
		c.Sleep(2 * time.Second)
		if late := proposeOnce(t, c.replica(0), "key", "a"); early != "1" || late != "2" {
			t.Errorf("the key returns %s after 4 s, and %s after 6 s", early, late)
		}
	})
}
