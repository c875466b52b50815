//go:build full

package integration

import (
	"encoding/json"
	"net/http"
	"sync"
	"testing"
	"time"

	"paxos/client"
	"paxos/paxos"
	"paxos/test/support/history"
)

// The leader is paused and resumed. The old and the new leader must not acknowledge conflicting writes, and no slot may
// get two values.
func TestLeaderPaused(t *testing.T) {
	t.Parallel()
	// h records each sent value with its outcome, so that CheckSends can compare them with the learners' logs.
	c := startCluster(t)
	h := history.New("value-")
	load := c.StartSenders(h, 4)
	old := c.leader()
	c.Within(5*time.Second, "load under "+string(old), func() bool { return h.Count(history.Acknowledged) > 50 })
	c.must(c.Pause(old))
	n := h.Count(history.Acknowledged)
	paused := time.Now()
	c.Within(2*time.Second, "another proposer leads", func() bool { return h.Count(history.Acknowledged) > n+20 })
	for ; time.Since(paused) < 10*time.Second; time.Sleep(20 * time.Millisecond) {
	}
	// After it resumes, the old leader first handles the requests that arrived while it was paused.
	whilePaused := c.proposeDirectly(h, old, 8)
	c.must(c.Resume(old))
	afterResume := c.proposeDirectly(h, old, 8)
	whilePaused.Wait()
	afterResume.Wait()
	c.Within(2*time.Second, "the old leader steps down", func() bool {
		var l client.Leader
		return c.Get(old, "/leader", &l) && !l.Leading
	})
	load.Stop()
	c.CheckSends(h)
	c.CheckSameSlots()
}

// proposeDirectly posts n values to one proposer concurrently, and records the outcomes in h for CheckSends.
func (c *cluster) proposeDirectly(h *history.History, id paxos.NodeID, n int) *sync.WaitGroup {
	var wg sync.WaitGroup
	var begun sync.WaitGroup
	for range n {
		v := h.NextValue()
		begun.Add(1)
		wg.Go(func() {
			begun.Done()
			outcome, sent := c.propose(id, v)
			h.Record(v, outcome, sent)
		})
	}
	begun.Wait()
	return &wg
}

// propose posts a value directly to a proposer.
func (c *cluster) propose(id paxos.NodeID, value string) (history.Outcome, client.Sent) {
	status, body, err := c.Post(id, "/propose", map[string]string{"value": value})
	var answer struct{ Placed []paxos.Placed }
	switch {
	case status == http.StatusOK && err == nil && json.Unmarshal(body, &answer) == nil && len(answer.Placed) == 1:
		return history.Acknowledged, client.Sent{Slot: answer.Placed[0].Slot, Position: answer.Placed[0].Position}
	case status == http.StatusServiceUnavailable || status == http.StatusMisdirectedRequest:
		return history.Refused, client.Sent{}
	}
	return history.Unknown, client.Sent{}
}
