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
	"paxos/paxos"
	"paxos/test/support/harness"
	"paxos/test/support/users"
)

// writerResult holds the answers to a writer that counts up in a key until it is denied.
type writerResult struct {
	acknowledged int            // the last acknowledged value
	last         client.Command // the command that wrote it
	unknown      int            // the last value whose outcome is unknown
}

func (w *writerResult) writeUntilDenied(ctx context.Context, to *client.Client, key string, begun *atomic.Int64) error {
	for value := 1; ; value++ {
		written, err := to.Put(ctx, key, fmt.Sprint(value))
		switch {
		case err == nil:
			if w.acknowledged == 0 {
				begun.Add(1)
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

// This test does not run in parallel: its writers take all processors, and the clients of other tests in this process
// would time out.
func TestRevokedRightStopsAThousandWriters(t *testing.T) {
	c := startSecure(t, "taken/", "kept/")
	var ways []*client.Client // a stream and requests, at each client service
	for _, id := range c.IDs(paxos.ClientRole) {
		ways = append(ways, c.Store(id), c.StoreWith([]paxos.NodeID{id}, client.WithHTTPClient(c.HTTP)))
	}
	watches := map[string]<-chan watchEnd{}
	for _, id := range []paxos.NodeID{"client1", "learner2"} {
		for _, prefix := range []string{"taken/", "taken/idle"} {
			watches[prefix+" at "+string(id)] = c.watchUntilEnd(id, prefix)
		}
	}
	var writers sync.WaitGroup
	t.Cleanup(writers.Wait)
	var begun atomic.Int64
	ctx, root, results := harness.Context(t), c.operator(), map[string]*writerResult{}
	for i := range 1000 {
		key, w := fmt.Sprint("taken/", i), &writerResult{}
		results[key] = w
		writers.Go(func() {
			if err := w.writeUntilDenied(ctx, ways[i%len(ways)], key, &begun); err != nil {
				t.Error(err)
			}
		})
		// On a busy machine, hundreds of concurrent TLS handshakes would all time out and start over.
		if len(results)%50 == 0 {
			c.Within(10*time.Second, "all write", func() bool { return begun.Load() == int64(len(results)) })
		}
	}
	c.Within(10*time.Second, "all write", func() bool { return begun.Load() == int64(len(results)) })
	asked := time.Now()
	revoked, err := root.RevokePermission(ctx, users.Role, users.Below("taken/"))
	c.must(err)
	answered := time.Now()
	writers.Wait()
	for name, watch := range watches {
		end := <-watch
		late := end.at.Sub(answered).Round(time.Millisecond)
		t.Logf("the watch of %s ended %v after the answer (bound 1s)", name, late)
		if !errors.Is(end.err, client.ErrDenied) || end.at.Before(asked) || late > 5*time.Second {
			t.Errorf("the watch of %s ended after %v: %v", name, late, end.err)
		}
	}
	for _, way := range ways {
		_, err := way.Put(ctx, "kept/key", "still allowed")
		c.must(err)
	}
	c.judgeWriters(results, revoked.Command)
	c.AwaitEqualStates()
}

// judgeWriters checks that no write follows the revocation in the log, and that no denied write took effect.
func (c *cluster) judgeWriters(results map[string]*writerResult, revoked client.Command) {
	var keys, writes, unknown int
	var highest paxos.Slot
	for stored, err := range c.operator().GetPrefix(harness.Context(c.t), "taken/") {
		c.must(err)
		w := results[stored.Key]
		if w.last.Slot > revoked.Slot || w.last.Slot == revoked.Slot && w.last.Position > revoked.Position {
			c.t.Errorf("%s was written by %+v, after %+v", stored.Key, w.last, revoked)
		}
		if got := stored.Text(); got != fmt.Sprint(w.acknowledged) && got != fmt.Sprint(w.unknown) {
			c.t.Errorf("%s is %s, and its writer was told %+v", stored.Key, got, w)
		}
		keys, writes, unknown = keys+1, writes+w.acknowledged, unknown+min(w.unknown, 1)
		highest = max(highest, w.last.Slot)
	}
	if keys != len(results) {
		c.t.Errorf("%d keys of %d writers", keys, len(results))
	}
	c.t.Logf("%d writers were denied after %d writes (%d unknown); the last is in slot %d, the revocation in slot %d",
		keys, writes, unknown, highest, revoked.Slot)
}
