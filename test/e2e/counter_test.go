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

// counter is a key that a few users increment during a drill. Each answer has the new sum, so no search is needed to
// judge them: no two sums are equal, and a call that begins after another's answer gets a higher one.
type counter struct {
	w      *world
	key    string
	cancel context.CancelFunc
	wg     sync.WaitGroup

	mu      sync.Mutex
	sums    []history.Sum
	unknown int
}

func (w *world) count(users int) *counter {
	w.t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	c := &counter{w: w, key: fmt.Sprintf("e2e/counter-%08x", rand.Uint32()), cancel: cancel}
	for range users {
		c.wg.Go(func() {
			for ctx.Err() == nil {
				c.one()
				select {
				case <-ctx.Done():
				case <-time.After(5 * pause):
				}
			}
		})
	}
	w.t.Cleanup(func() { cancel(); c.wg.Wait() })
	return c
}

func (c *counter) one() {
	ctx, cancel := context.WithTimeout(context.Background(), writeLimit)
	defer cancel()
	begun := time.Now()
	written, err := c.w.api.Increment(ctx, c.key, 1)
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case err == nil && written.Key != nil:
		n, err := written.Key.Int()
		if err != nil {
			c.w.t.Errorf("an increment: %v", err)
		}
		c.sums = append(c.sums, history.Sum{Begun: begun, End: time.Now(), Value: n})
	case errors.Is(err, client.ErrUnknown):
		c.unknown++
	case !errors.Is(err, client.ErrUnavailable):
		c.w.t.Errorf("an increment: %v: %+v", err, written)
	}
}

// end stops the users, and judges.
func (c *counter) end() {
	c.w.t.Helper()
	c.cancel()
	c.wg.Wait()
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	got, err := c.w.api.Get(ctx, c.key)
	c.w.must(err)
	last, err := got.Int()
	c.w.must(err)
	for _, wrong := range history.JudgeSums(c.sums, c.unknown, last) {
		c.w.t.Error(wrong)
	}
	c.w.t.Logf("judged: a counter stands at %d after %d increments acknowledged, %d unknown", last, len(c.sums), c.unknown)
}
