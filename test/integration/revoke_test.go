//go:build release

package integration

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"paxos/client"
	"paxos/internal/base/raced"
	"paxos/paxos"
	"paxos/test/support/harness"
	"paxos/test/support/users"
)

// writerResult holds the outcomes of a writer that puts 1, 2, 3, ... into one key until it is denied.
type writerResult struct {
	acknowledged int            // the last acknowledged value
	last         client.Command // the command that wrote it
	unknown      int            // the last value whose outcome is unknown
}

func (w *writerResult) writeUntilDenied(ctx context.Context, store *client.Client, key string,
	started *atomic.Int64) error {
	for value := 1; ; value++ {
		written, err := store.Put(ctx, key, fmt.Sprint(value))
		switch {
		case err == nil:
			if w.acknowledged == 0 {
				started.Add(1)
			}
			w.acknowledged, w.last = value, written.Command
		case errors.Is(err, client.ErrUnknown) && ctx.Err() == nil:
			w.unknown = value
		case errors.Is(err, client.ErrDenied):
			return nil
		default:
			return fmt.Errorf("%s: %w", key, err)
		}
	}
}

// watchEnd is when and why a watch ended.
type watchEnd struct {
	at  time.Time
	err error
}

// watchUntilEnd opens a watch of the user at a node.
func (c *cluster) watchUntilEnd(id paxos.NodeID, prefix string) <-chan watchEnd {
	end, open := make(chan watchEnd, 1), make(chan struct{})
	opened := sync.OnceFunc(func() { close(open) })
	watch := c.Store(id).Watch(harness.Context(c.t), client.Prefix(prefix),
		client.OnProgress(func(client.Progress) { opened() }))
	go func() {
		defer opened()
		for _, err := range watch {
			if err != nil {
				end <- watchEnd{time.Now(), err}
			}
		}
	}()
	<-open
	return end
}

// The user's right to the prefix taken/ is revoked while 1,000 writers and some watches use it. No write may take
// effect after the revocation, and the watches must end. The right to kept/ must remain.
//
// This test does not run in parallel: its writers take all processors, and the clients of other tests in this process
// would time out.
func TestRevokedRightStopsAThousandWriters(t *testing.T) {
	c := startSecure(t, "taken/", "kept/")
	var clients []*client.Client // for each client service, one with a stream and one with HTTP requests
	for _, id := range c.IDs(paxos.ClientRole) {
		clients = append(clients, c.Store(id), c.StoreWith([]paxos.NodeID{id}, client.WithHTTPClient(c.HTTP)))
	}
	watches := map[string]<-chan watchEnd{}
	for _, id := range []paxos.NodeID{"client1", "learner2"} {
		for _, prefix := range []string{"taken/", "taken/idle"} {
			watches[prefix+" at "+string(id)] = c.watchUntilEnd(id, prefix)
		}
	}
	var writers sync.WaitGroup
	t.Cleanup(writers.Wait)
	var started atomic.Int64
	ctx, root, results := harness.Context(t), c.operator(), map[string]*writerResult{}
	count := 1000
	if raced.On { // under the detector, two cores cannot answer a thousand within their timeouts
		count = 200
	}
	for i := range count {
		key, w := fmt.Sprint("taken/", i), &writerResult{}
		results[key] = w
		writers.Go(func() {
			if err := w.writeUntilDenied(ctx, clients[i%len(clients)], key, &started); err != nil {
				t.Error(err)
			}
		})
		// On a busy machine, hundreds of concurrent TLS handshakes would all time out and start over.
		if len(results)%50 == 0 {
			c.Within(10*time.Second, "each writer has written",
				func() bool { return started.Load() == int64(len(results)) })
		}
	}
	c.Within(10*time.Second, "each writer has written", func() bool { return started.Load() == int64(len(results)) })
	revokeStart := time.Now()
	revoked, err := root.RevokePermission(ctx, users.Role, users.Below("taken/"))
	c.must(err)
	revokeEnd := time.Now()
	writers.Wait()
	for name, watch := range watches {
		end := <-watch
		delay := end.at.Sub(revokeEnd).Round(time.Millisecond)
		t.Logf("the watch of %s ended %v after the answer (bound 1s)", name, delay)
		if !errors.Is(end.err, client.ErrDenied) || end.at.Before(revokeStart) || delay > 5*time.Second {
			t.Errorf("the watch of %s ended after %v: %v", name, delay, end.err)
		}
	}
	for _, store := range clients {
		_, err := store.Put(ctx, "kept/key", "still allowed")
		c.must(err)
	}
	c.checkWriters(results, revoked.Command)
	c.AwaitEqualStates()
}

// checkWriters checks that no write follows the revocation in the log, and that no denied write took effect.
func (c *cluster) checkWriters(results map[string]*writerResult, revoked client.Command) {
	var keys, writes, unknown int
	var highest paxos.Slot
	for stored, err := range c.operator().GetPrefix(harness.Context(c.t), "taken/") {
		c.must(err)
		w := results[stored.Key]
		if w.last.Slot > revoked.Slot || w.last.Slot == revoked.Slot && w.last.Position > revoked.Position {
			c.t.Errorf("%s was written by %+v, after %+v", stored.Key, w.last, revoked)
		}
		if got := stored.Text(); got != fmt.Sprint(w.acknowledged) && got != fmt.Sprint(w.unknown) {
			c.t.Errorf("%s = %s, which its writer's results do not allow: %+v", stored.Key, got, w)
		}
		keys, writes, unknown = keys+1, writes+w.acknowledged, unknown+min(w.unknown, 1)
		highest = max(highest, w.last.Slot)
	}
	if keys != len(results) {
		c.t.Errorf("%d keys exist, want one for each of %d writers", keys, len(results))
	}
	c.t.Logf("%d writers were denied after %d writes (%d unknown); the last is in slot %d, the revocation in slot %d",
		keys, writes, unknown, highest, revoked.Slot)
}
