//go:build e2e

package e2e

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"paxos/client"
	"paxos/test/support/history"
)

// counter is a key that a few users increment during a drill (a test scenario). Each response has the new sum, so
// linearizability is easy to check: no two sums may be equal, and a call that begins after another has returned must
// get a higher sum.
type counter struct {
	w      *testEnv
	key    string
	cancel context.CancelFunc
	wg     sync.WaitGroup

	mu      sync.Mutex
	sums    []history.Increment
	unknown int
}

func (w *testEnv) startCounter(users int) *counter {
	w.t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	c := &counter{w: w, key: fmt.Sprintf("e2e/counter-%08x", rand.Uint32()), cancel: cancel}
	for range users {
		c.wg.Go(func() {
			for ctx.Err() == nil {
				c.incrementOnce()
				select {
				case <-ctx.Done():
				case <-time.After(5 * writerPause):
				}
			}
		})
	}
	w.t.Cleanup(func() { cancel(); c.wg.Wait() })
	return c
}

func (c *counter) incrementOnce() {
	ctx, cancel := context.WithTimeout(context.Background(), writeLimit)
	defer cancel()
	begun := time.Now()
	written, err := c.w.client.Increment(ctx, c.key, 1)
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case err == nil && written.Key != nil:
		n, err := written.Key.Int()
		if err != nil {
			c.w.t.Errorf("an increment: %v", err)
		}
		c.sums = append(c.sums, history.Increment{Begun: begun, End: time.Now(), Value: n})
	case errors.Is(err, client.ErrUnknown):
		c.unknown++
	case !errors.Is(err, client.ErrUnavailable):
		c.w.t.Errorf("an increment: %v: %+v", err, written)
	}
}

// stopAndCheck stops the users, and checks the sums that they received.
func (c *counter) stopAndCheck() {
	c.w.t.Helper()
	c.cancel()
	c.wg.Wait()
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	got, err := c.w.client.Get(ctx, c.key)
	c.w.must(err)
	last, err := got.Int()
	c.w.must(err)
	for _, problem := range history.JudgeIncrements(c.sums, c.unknown, last) {
		c.w.t.Error(problem)
	}
	c.w.t.Logf("the counter is %d after %d acknowledged and %d unknown increments", last, len(c.sums), c.unknown)
}
