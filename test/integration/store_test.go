//go:build full

package integration

import (
	"context"
	"fmt"
	"net/http"
	"strconv"
	"sync/atomic"
	"time"

	"paxos/client"
	"paxos/paxos"
	"paxos/test/support/harness"
)

// ladders are keys whose values count upwards, each written by one writer,
// so that of every read it can be said whether it is right.
type ladders struct {
	*harness.Load
	c     *cluster
	slots []ladder

	writes, reads, refusals atomic.Int64
}

type ladder struct {
	key string
	// issued is the last value that was sent, seen the highest that was
	// acknowledged or read: what every later read must show at least.
	issued, seen atomic.Int64
}

func (r *ladder) note(value int64) {
	for {
		old := r.seen.Load()
		if old >= value || r.seen.CompareAndSwap(old, value) {
			return
		}
	}
}

// ladders starts writers of as many keys, and readers at every learner and
// through every client service, until Stop is called.
func (c *cluster) ladders(keys, readers int) *ladders {
	return c.laddersAt(keys, readers, append(c.IDs(paxos.LearnerRole), c.IDs(paxos.ClientRole)...))
}

// laddersAt is ladders with readers at some nodes only.
func (c *cluster) laddersAt(keys, readers int, at []paxos.NodeID) *ladders {
	r := &ladders{Load: harness.NewLoad(c.t), c: c, slots: make([]ladder, keys)}
	for i := range r.slots {
		r.slots[i].key = "ladder/" + strconv.Itoa(i)
		ctx, to := soon(c.t), c.store()
		r.Go(func(n int) error { return r.write(ctx, to, &r.slots[i], int64(n+1)) })
	}
	for _, id := range at {
		for n := range readers {
			r.Go(func(turn int) error { return r.read(id, &r.slots[(n+turn)%keys]) })
		}
	}
	return r
}

func (r *ladders) write(ctx context.Context, to *client.Client, s *ladder, value int64) error {
	s.issued.Store(value)
	if _, err := to.Put(ctx, s.key, strconv.FormatInt(value, 10)); err != nil {
		return fmt.Errorf("put %s=%d: %w", s.key, value, err)
	}
	s.note(value)
	r.writes.Add(1)
	return nil
}

func (r *ladders) read(id paxos.NodeID, s *ladder) error {
	floor := s.seen.Load()
	status, text, err := r.c.Fetch(id, "/kv/"+s.key+"?timeout=500ms")
	ceiling := s.issued.Load()
	switch {
	case err != nil:
		return fmt.Errorf("read at %s: %w", id, err)
	case status == http.StatusServiceUnavailable || status == http.StatusGatewayTimeout:
		r.refusals.Add(1)
		return nil
	case status == http.StatusNotFound:
		text = []byte("0")
	case status != http.StatusOK:
		return fmt.Errorf("read at %s: status %d", id, status)
	}
	value, err := strconv.ParseInt(string(text), 10, 64)
	if err != nil || value < floor || value > ceiling {
		r.c.t.Errorf("STALE: %s at %s is %q; %d was acknowledged or read before this read began, "+
			"%d was sent before it ended", s.key, id, text, floor, ceiling)
	}
	s.note(value)
	r.reads.Add(1)
	return nil
}

// tally is what happened while something was broken.
type tally struct{ writes, reads, refusals int64 }

func (r *ladders) now() tally {
	return tally{r.writes.Load(), r.reads.Load(), r.refusals.Load()}
}

func (t tally) since(old tally) tally {
	return tally{t.writes - old.writes, t.reads - old.reads, t.refusals - old.refusals}
}

// during lets time pass, at least that long, and tells what happened in it.
func (r *ladders) during(length time.Duration, what string) tally {
	r.c.t.Helper()
	before := r.now()
	for began := time.Now(); time.Since(began) < length; time.Sleep(20 * time.Millisecond) {
	}
	got := r.now().since(before)
	r.c.t.Logf("%s, %v: %d writes acknowledged, %d reads right, %d refused", what, length, got.writes, got.reads, got.refusals)
	return got
}

// crowd are many clients of the store, so that many writes share a turn.
func (c *cluster) crowd(n int) []*client.Client {
	clients := c.IDs(paxos.ClientRole)
	list := make([]*client.Client, n)
	for i := range list {
		list[i] = c.store(clients[i%len(clients)], clients[(i+1)%len(clients)])
	}
	return list
}
