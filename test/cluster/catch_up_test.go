//go:build full

package cluster

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"paxos/client"
	"paxos/paxos"
	"paxos/test/support/harness"
	"paxos/test/support/history"
)

// A learner that is alone catches up from the acceptors' votes.
func TestALearnerCatchesUpFromAcceptorsAlone(t *testing.T) {
	runWithDriver(t, tenNodes(), func(t *testing.T, c *driver) {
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

// If all learners' disks are lost after a truncation, the state is gone. The nodes must report that, and never answer
// from an empty state.
func TestLossOfAllSnapshotsNeverServesAnEmptyState(t *testing.T) {
	runWithDriver(t, tenNodes("--snapshot-slots=20", "--snapshot-bytes=16384"), func(t *testing.T, c *driver) {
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
		savedDisk := c.host("learner2").CopyDisk()
		c.loseDisks(learners...)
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
		c.host("learner2").ReplaceDisk(savedDisk)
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
