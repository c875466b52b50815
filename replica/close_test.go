//go:build full

package replica_test

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"paxos/internal/base/sleep"
	"paxos/test/support/testutil"
)

func TestCloseLetsCallsFinish(t *testing.T) {
	t.Parallel()
	runCluster(t, withReplicas(3), newCounter, func(t *testing.T, c cluster[*counter]) {
		for _, h := range c.Hosts {
			h.SetDiskDelay(20 * time.Millisecond)
		}
		r := c.Except(c.Leader())[0].Replica()
		var callers sync.WaitGroup
		for range 192 {
			callers.Go(func() {
				if _, err := r.Propose(t.Context(), []byte("a")); err != nil {
					t.Error(err)
				}
			})
		}
		synctest.Wait()
		testutil.Must(t, r.Close())
		callers.Wait()
	})
}

func TestCloseWaitsForARead(t *testing.T) {
	t.Parallel()
	runCluster(t, withReplicas(1), newCounter, func(t *testing.T, c cluster[*counter]) {
		r := c.replica(0)
		var reading atomic.Bool
		go func() {
			_ = r.Read(t.Context(), func() {
				reading.Store(true)
				sleep.For(t.Context(), 10*time.Second) // longer than Close waits for calls
				reading.Store(false)
			})
		}()
		c.Until("the read runs", reading.Load)
		if err := r.Close(); err != nil || reading.Load() {
			t.Errorf("Close returns %v; the read still runs: %v", err, reading.Load())
		}
	})
}

// newSlowMachine returns a machine whose commands specify how long they take to apply.
func newSlowMachine() *counter {
	c := newCounter()
	c.hook = func(command string) []byte {
		takes, _ := time.ParseDuration(command)
		<-time.After(takes)
		return nil
	}
	return c
}

func TestCheckSucceedsWhileCallsSucceed(t *testing.T) {
	t.Parallel()
	for _, load := range []struct {
		callers int
		command string
		limit   time.Duration // of a check
	}{{192, "20ms", 200 * time.Millisecond}, {1, "4s", testTimeout}} {
		t.Run(fmt.Sprint(load.callers), func(t *testing.T) {
			t.Parallel()
			runCluster(t, withReplicas(3), newSlowMachine, func(t *testing.T, c cluster[*counter]) {
				r := c.replica(0)
				var callers sync.WaitGroup
				defer callers.Wait()
				for range load.callers {
					callers.Go(func() {
						for range 2 {
							if _, err := r.Propose(t.Context(), []byte(load.command)); err != nil {
								t.Error(err)
							}
						}
					})
				}
				for _, pause := range []time.Duration{100 * time.Millisecond, 3 * time.Second, 3 * time.Second} {
					c.Sleep(pause)
					testutil.Must(t, r.Check(timeoutCtx(t, load.limit)), c.Hosts[0].Ready())
				}
			})
		})
	}
}

func TestCheckFailsWhileApplyHangs(t *testing.T) {
	t.Parallel()
	runCluster(t, withReplicas(1), newSlowMachine, func(t *testing.T, c cluster[*counter]) {
		r := c.replica(0)
		_, _ = r.Propose(timeoutCtx(t, time.Second), []byte("20s"))
		for _, limit := range []time.Duration{100 * time.Millisecond, 2 * time.Second, time.Hour} {
			if r.Check(timeoutCtx(t, limit)) == nil {
				t.Errorf("Check finds nothing wrong within %v", limit)
			}
		}
		c.Await("the end of Apply", func() error { return r.Check(t.Context()) })
	})
}
