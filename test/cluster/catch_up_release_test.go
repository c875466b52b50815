//go:build release

package cluster

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"paxos/client"
	"paxos/test/support/harness"
	"paxos/test/support/history"
)

// A learner is killed, misses 10,000 values, and is restarted.
func TestLearnerCatchesUpAfterRestart(t *testing.T) {
	runWithDriver(t, tenNodes(), func(t *testing.T, c *driver) {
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

// Values of the maximum size are sent and learned. A learner catches up with them from the other learner, and from the
// acceptors. One byte more is refused with status 413.
func TestMaximumSizeValuesAreLearned(t *testing.T) {
	runWithDriver(t, tenNodes(), func(t *testing.T, c *driver) {
		h := history.New("value-")
		large := func(first string) string { return first + strings.Repeat("x", 1<<20-len(first)) }
		c.kill("learner2")
		var wg sync.WaitGroup
		for i := range 8 {
			wg.Go(func() {
				v := large(fmt.Sprintf("value-%02d", i))
				outcome, sent, p := c.Send("client1", v, "20s")
				// Handshakes delay some of the sends, so the service may lower its limit and refuse the last ones.
				ctx := harness.Context(t)
				for ; outcome == history.Refused && ctx.Err() == nil; time.Sleep(50 * time.Millisecond) {
					outcome, sent, p = c.Send("client1", v, "20s")
				}
				if h.Record(v, outcome, sent); outcome != history.Acknowledged {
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
