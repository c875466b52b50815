//go:build full

package cluster

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"paxos/client"
	"paxos/paxos"
	"paxos/test/support/testcluster"
)

// At a machine, the gets that arrive together on a stream share one lookup at the machine's own learner.

// streamingReader returns a Go client of a host, whose stream for gets is open.
func (c *driver) streamingReader(h *testcluster.Host, key string) *client.Client {
	reader := c.cluster.Client(h)
	c.cluster.Until("a get on the stream", func() bool {
		_, err := reader.Get(c.t.Context(), key)
		c.must(err)
		return streamedCalls(h) > 0
	})
	return reader
}

// streamedCalls returns how many gets on streams a host's client service has answered with success.
func streamedCalls(h *testcluster.Host) (n int) {
	line := regexp.MustCompile(`paxos_http_requests_total\{.*class="2xx".*route="/kv \(stream\)".*\} (\d+)`)
	if found := line.FindStringSubmatch(h.Do(paxos.ClientRole, "GET /metrics", "").Body); found != nil {
		n, _ = strconv.Atoi(found[1])
	}
	return n
}

func TestStreamedGetsSeeTheWritesOfAnotherMachine(t *testing.T) {
	runWithDriver(t, threeMachines(), func(t *testing.T, c *driver) {
		const callers, rounds = 30, 4
		writer, at := c.cluster.Client(c.host("m1")), c.host("m2")
		c.must(c.host("m1").Put("first", "v").Err())
		reader := c.streamingReader(at, "first")
		var running sync.WaitGroup
		for caller := range callers {
			running.Go(func() {
				key := fmt.Sprint("key", caller)
				if _, err := reader.Get(t.Context(), key); !errors.Is(err, client.ErrNotFound) {
					t.Errorf("Get(%s) before its put = %v, want ErrNotFound", key, err)
				}
				for round := range rounds {
					// The values of the last callers are too large for the stream.
					value := fmt.Sprint(key, round, strings.Repeat("x", caller*caller*200))
					written, putErr := writer.Put(t.Context(), key, value)
					got, err := reader.Get(t.Context(), key)
					err = errors.Join(putErr, err)
					if err != nil || got.Text() != value || got.Mod != written.Revision {
						t.Errorf("Get(%s) = %.20q at %d, %v; want %.20q", key, got.Text(), got.Mod, err, value)
					}
				}
			})
		}
		running.Wait()
		if got := streamedCalls(at); got < callers*rounds/2 {
			t.Errorf("the stream answered %v of %d gets", got, callers*rounds)
		}
	})
}

func TestStreamedGetAtACutOffMachineIsOnlyStale(t *testing.T) {
	runWithDriver(t, threeMachines(), func(t *testing.T, c *driver) {
		at := c.host("m2")
		c.must(at.Put("k", "old").Err())
		reader := c.streamingReader(at, "k")
		c.cluster.Isolate(at)
		c.cluster.Await("a put", func() error { return c.host("m1").Put("k", "new").Err() })
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		if got, err := reader.Get(ctx, "k"); !errors.Is(err, client.ErrUnavailable) {
			t.Errorf("Get = %q, %v; want ErrUnavailable", got.Text(), err)
		}
		if got, err := reader.Get(t.Context(), "k", client.Stale); err != nil || got.Text() != "old" {
			t.Errorf("a stale Get = %q, %v; want the old value", got.Text(), err)
		}
		c.cluster.Heal()
		if got, err := reader.Get(t.Context(), "k"); err != nil || got.Text() != "new" {
			t.Errorf("Get after the cut = %q, %v; want the new value", got.Text(), err)
		}
	})
}
