//go:build full

package cluster

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"paxos/client"
	"paxos/paxos"
	"paxos/test/support/harness"
	"paxos/test/support/history"
)

// A learner killed, 10,000 values sent, started again.
func TestALearnerCatchesUp(t *testing.T) {
	drive(t, nodesWith(), func(t *testing.T, c *driver) {
		c.kill("learner2")
		h := history.New("value-")
		load := c.StartSenders(h, 32)
		c.Within(30*time.Second, "10,000 values are in", func() bool { return h.Count(history.Acknowledged) >= 10_000 })
		load.Stop()
		c.start("learner2")
		c.Within(10*time.Second, "the learner has them all", func() bool {
			var page client.Page
			return c.Get("learner2", "/get-values?limit=1", &page) && int(page.Count) >= h.Count(history.Acknowledged)
		})
		c.CheckSends(h)
	})
}

// The largest values go all the way: sent, learned, and caught up with, by a
// learner from the other and from the acceptors. One byte more is a clear 4xx.
func TestTheLargestValues(t *testing.T) {
	drive(t, nodesWith(), func(t *testing.T, c *driver) {
		h := history.New("value-")
		large := func(first string) string { return first + strings.Repeat("x", 1<<20-len(first)) }
		c.kill("learner2")
		var wg sync.WaitGroup
		for i := range 8 {
			wg.Go(func() {
				v := large(fmt.Sprintf("value-%02d", i))
				f, sent, p := c.Send("client1", v, "20s")
				// Handshakes spread the values, so the service may lower its limit before the last one.
				ctx := harness.Context(t)
				for ; f == history.Refused && ctx.Err() == nil; time.Sleep(50 * time.Millisecond) {
					f, sent, p = c.Send("client1", v, "20s")
				}
				if h.Note(v, f, sent); f != history.Acknowledged {
					t.Errorf("value %d: %+v", i, p)
				}
			})
		}
		wg.Wait()
		status, _, err := c.Post("client1", "/send", map[string]string{"value": large("") + "x"})
		if status != http.StatusRequestEntityTooLarge {
			t.Errorf("one byte more: status %d: %v", status, err)
		}
		c.start("learner2")
		c.CheckSends(h)
		c.kill("learner1", "learner2")
		c.start("learner1", "learner2")
		c.CheckSends(h)
	})
}

// A learner that is alone catches up from the acceptors' votes.
func TestALearnerCatchesUpFromAcceptorsAlone(t *testing.T) {
	drive(t, nodesWith(), func(t *testing.T, c *driver) {
		h := history.New("value-")
		for range 200 {
			c.SendOne(h, "client1")
		}
		c.kill("learner1", "learner2")
		c.start("learner2")
		c.Within(10*time.Second, "the learner has them all", func() bool {
			values, ok := c.Values("learner2")
			return ok && len(values) >= h.Count(history.Acknowledged)
		})
		c.start("learner1")
		c.CheckSends(h)
	})
}

// When all learners' disks are lost after a truncation, nobody can know the
// state: everybody says so, and nothing is answered from an empty one.
func TestWithoutAnySnapshotNobodyAnswersFromAnEmptyState(t *testing.T) {
	drive(t, nodesWith("--snapshot-slots=20", "--snapshot-bytes=16384"), func(t *testing.T, c *driver) {
		ctx, to := harness.Context(t), c.Store()
		_, err := to.Put(ctx, "precious", "value")
		c.must(err)
		c.Within(20*time.Second, "the log is truncated", func() bool {
			_, err := to.Put(ctx, "filler", strings.Repeat("f", 100))
			c.must(err)
			var h struct {
				State struct {
					Floor paxos.Slot `json:"floor"`
				} `json:"state"`
			}
			return c.Get("acceptor1", "/health", &h) && h.State.Floor > 20
		})
		learners := c.IDs(paxos.LearnerRole)
		c.kill(learners...)
		aside := c.host("learner2").CopyDisk()
		c.lose(learners...)
		for _, id := range learners {
			c.Within(10*time.Second, string(id)+" says that it is behind the truncated log", func() bool {
				var h client.Health
				return c.Get(id, "/health", &h) && h.Status == "waiting" && strings.Contains(h.Why, "snapshot")
			})
			for _, path := range []string{"/readyz", "/kv/precious?consistency=stale", "/get-values", "/outcome?key=k",
				"/kv/precious?timeout=100ms"} {
				response, err := c.HTTP.Get(c.At(id, path))
				c.must(err)
				_ = response.Body.Close()
				if response.StatusCode != http.StatusServiceUnavailable {
					t.Errorf("%s%s: %s", id, path, response.Status)
				}
			}
		}
		c.kill(learners...)
		c.host("learner2").PutBack(aside)
		c.start(learners...)
		for _, id := range learners {
			c.Within(20*time.Second, string(id)+" has the state again", func() bool {
				got, err := c.Store(paxos.NodeID("client1")).Get(ctx, "precious")
				var h client.Health
				return err == nil && string(*got.Value) == "value" && c.Get(id, "/health", &h) && h.Status == "ok"
			})
		}
	})
}
