//go:build full

package integration

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"paxos/client"
	"paxos/paxos"
	"paxos/test/support/history"
)

// The leader paused and resumed; nothing acknowledged by both
// sides, no slot with two values.
func TestLeaderPaused(t *testing.T) {
	t.Parallel()
	c := start(t)
	h := history.New("value-")
	load := c.senders(h, 4)
	old := c.leader()
	c.Within(5*time.Second, "load under "+string(old), func() bool { return h.Count(acknowledged) > 50 })
	c.must(c.Pause(old))
	n := h.Count(acknowledged)
	paused := time.Now()
	c.Within(2*time.Second, "somebody else leads", func() bool { return h.Count(acknowledged) > n+20 })
	for ; time.Since(paused) < 10*time.Second; time.Sleep(20 * time.Millisecond) {
	}
	// What reached the old leader while it was frozen is what it does first.
	direct := c.proposeDirectly(h, old, 8)
	c.must(c.Resume(old))
	late := c.proposeDirectly(h, old, 8)
	direct.Wait()
	late.Wait()
	c.Within(2*time.Second, "the old leader steps down", func() bool {
		var l client.Leader
		return c.Get(old, "/leader", &l) && !l.Leading
	})
	load.Stop()
	c.settleAndJudge(h)
	c.sameSlots()
}

// proposeDirectly posts values to one proposer, one after the other, and notes
// what it answers; what it answers at all is for the judge.
func (c *cluster) proposeDirectly(h *history.History, id paxos.NodeID, n int) *sync.WaitGroup {
	var wg sync.WaitGroup
	var begun sync.WaitGroup
	for range n {
		v := h.Value()
		begun.Add(1)
		wg.Go(func() {
			begun.Done()
			f, sent := c.propose(id, v)
			h.Note(v, f, sent)
		})
	}
	begun.Wait()
	return &wg
}

// propose posts a value to a proposer itself.
func (c *cluster) propose(id paxos.NodeID, value string) (history.Fate, client.Sent) {
	status, body, err := c.Post(id, "/propose", map[string]string{"value": value})
	var answer struct{ Placed []paxos.Placed }
	switch {
	case status == http.StatusOK && err == nil && json.Unmarshal(body, &answer) == nil && len(answer.Placed) == 1:
		return acknowledged, client.Sent{Slot: answer.Placed[0].Slot, Position: answer.Placed[0].Position}
	case status == http.StatusServiceUnavailable || status == http.StatusMisdirectedRequest:
		return refused, client.Sent{}
	}
	return unknown, client.Sent{}
}

// sameSlots compares the chosen entries of both learners slot by slot.
func (c *cluster) sameSlots() {
	c.t.Helper()
	// A learner that has just fetched a snapshot keeps no slots, until the next one is chosen.
	c.Within(10*time.Second, "learner1 has chosen slots", func() bool {
		c.call(http.MethodPut, "client1", "/kv/one-more-slot", "")
		return len(c.chosen("learner1")) > 0
	})
	one, two := c.chosen("learner1"), c.chosen("learner2")
	for slot, entry := range one {
		if other, ok := two[slot]; ok && other != entry {
			c.t.Errorf("slot %s holds two values: %s and %s", slot, entry, other)
		}
	}
}

func (c *cluster) chosen(learner paxos.NodeID) map[string]string {
	c.t.Helper()
	slots := map[string]string{}
	for first := paxos.Slot(0); ; { // 0 is the first slot that it keeps
		var page struct {
			Watermark paxos.Slot `json:"watermark"`
			Entries   []struct {
				Slot  paxos.Slot      `json:"slot"`
				Value json.RawMessage `json:"value"`
			} `json:"entries"`
		}
		if !c.Get(learner, fmt.Sprintf("/chosen?from=%d&limit=10000", first), &page) {
			c.t.Fatalf("%s has no /chosen from %d on", learner, first)
		}
		for _, e := range page.Entries {
			slots[jsonNumber(e.Slot)] = string(e.Value)
			first = e.Slot + 1
		}
		if len(page.Entries) == 0 {
			return slots
		}
	}
}

// A learner killed, 10,000 values sent, started again.
func TestALearnerCatchesUp(t *testing.T) {
	t.Parallel()
	c := start(t)
	c.must(c.Kill("learner2"))
	h := history.New("value-")
	load := c.senders(h, 32)
	c.Within(30*time.Second, "10,000 values are in", func() bool { return h.Count(acknowledged) >= 10_000 })
	load.Stop()
	c.must(c.Start("learner2"))
	c.Within(10*time.Second, "the learner has them all", func() bool {
		var page client.Page
		return c.Get("learner2", "/get-values?limit=1", &page) && int(page.Count) >= h.Count(acknowledged)
	})
	c.settleAndJudge(h)
}

// The largest values go all the way: sent, learned, and caught up with, by a
// learner from the other and from the acceptors. One byte more is a clear 4xx.
func TestTheLargestValues(t *testing.T) {
	t.Parallel()
	c := start(t)
	h := history.New("value-")
	large := func(first string) string { return first + strings.Repeat("x", 1<<20-len(first)) }
	c.must(c.Kill("learner2"))
	var wg sync.WaitGroup
	for i := range 8 {
		wg.Go(func() {
			v := large(fmt.Sprintf("value-%02d", i))
			f, sent, p := c.Send("client1", v, "20s")
			// Handshakes or a slow machine spread the values, so the service may lower its limit before the last one.
			for ctx := soon(t); f == refused && ctx.Err() == nil; time.Sleep(50 * time.Millisecond) {
				f, sent, p = c.Send("client1", v, "20s")
			}
			if h.Note(v, f, sent); f != acknowledged {
				t.Errorf("value %d: %+v", i, p)
			}
		})
	}
	wg.Wait()
	status, _, err := c.Post("client1", "/send", map[string]string{"value": large("") + "x"})
	if status != http.StatusRequestEntityTooLarge {
		t.Errorf("one byte more: status %d: %v", status, err)
	}
	c.must(c.Start("learner2"))
	c.settleAndJudge(h)
	c.must(c.Kill("learner1", "learner2"))
	c.must(c.Start("learner1", "learner2"))
	c.settleAndJudge(h)
}

// A learner that is alone catches up from the acceptors' votes.
func TestALearnerCatchesUpFromAcceptorsAlone(t *testing.T) {
	t.Parallel()
	c := start(t)
	h := history.New("value-")
	for range 200 {
		c.sendOne(h, "client1")
	}
	c.must(c.Kill("learner1", "learner2"))
	c.must(c.Start("learner2"))
	c.Within(10*time.Second, "the learner has them all", func() bool {
		values, ok := c.Values("learner2")
		return ok && len(values) >= h.Count(acknowledged)
	})
	c.must(c.Start("learner1"))
	c.settleAndJudge(h)
}

// A leader that is stopped hands over: no send fails, and the gap is short.
func TestAStoppedLeaderHandsOver(t *testing.T) {
	t.Parallel()
	c := start(t)
	h := history.New("value-")
	load := c.senders(h, 4)
	c.Within(5*time.Second, "load", func() bool { return h.Count(acknowledged) > 50 })
	var failed atomic.Int64
	failed.Store(int64(h.Count(refused) + h.Count(unknown)))
	c.stop(c.leader())
	n := h.Count(acknowledged)
	c.Within(time.Second, "sends go on under another leader", func() bool { return h.Count(acknowledged) > n+20 })
	load.Stop()
	if now := int64(h.Count(refused) + h.Count(unknown)); now != failed.Load() {
		t.Errorf("%d sends failed while leadership was handed over", now-failed.Load())
	}
	c.settleAndJudge(h)
}
