package harness

import (
	"context"
	"fmt"
	"net/http"
	"strconv"
	"sync/atomic"
	"time"

	"paxos/client"
	"paxos/internal/base/sleep"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// Ladders are keys that each have one writer, who counts upwards. So every read can be checked.
type Ladders struct {
	*Load
	api   *API
	slots []ladder

	writes, reads, refusals atomic.Int64
}

type ladder struct {
	key string
	// issued is the last value that was sent. seen is the highest that was acknowledged or read, and so the minimum for
	// every later read.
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

// StartLadders starts writers of as many keys, and readers at every learner and
// through every client service, until Stop is called.
func (a *API) StartLadders(keys, readers int) *Ladders {
	return a.laddersAt(keys, readers, append(a.IDs(paxos.LearnerRole), a.IDs(paxos.ClientRole)...))
}

// laddersAt is StartLadders with readers at some nodes only.
func (a *API) laddersAt(keys, readers int, at []paxos.NodeID) *Ladders {
	r := &Ladders{Load: a.newLoad(), api: a, slots: make([]ladder, keys)}
	for i := range r.slots {
		r.slots[i].key = "ladder/" + strconv.Itoa(i)
		ctx, to := Context(a.t), a.Store()
		r.Go(func(n int) error { return r.write(ctx, to, &r.slots[i], int64(n+1)) })
	}
	for _, id := range at {
		for n := range readers {
			r.Go(func(turn int) error { return r.read(id, &r.slots[(n+turn)%keys]) })
		}
	}
	return r
}

func (r *Ladders) write(ctx context.Context, to *client.Client, s *ladder, value int64) error {
	s.issued.Store(value)
	if _, err := to.Put(ctx, s.key, strconv.FormatInt(value, 10)); err != nil {
		return fmt.Errorf("put %s=%d: %w", s.key, value, err)
	}
	s.note(value)
	r.writes.Add(1)
	return nil
}

func (r *Ladders) read(id paxos.NodeID, s *ladder) error {
	floor := s.seen.Load()
	status, text, err := r.api.Fetch(id, "/kv/"+s.key+"?timeout=500ms")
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
		r.api.t.Errorf("STALE: %s at %s is %q; %d was acknowledged or read before this read began, "+
			"%d was sent before it ended", s.key, id, text, floor, ceiling)
	}
	s.note(value)
	r.reads.Add(1)
	return nil
}

// Tally counts what happened during a fault.
type Tally struct{ Writes, Reads, Refusals int64 }

func (r *Ladders) now() Tally {
	return Tally{r.writes.Load(), r.reads.Load(), r.refusals.Load()}
}

func (t Tally) since(old Tally) Tally {
	return Tally{t.Writes - old.Writes, t.Reads - old.Reads, t.Refusals - old.Refusals}
}

// During waits for at least the given time, and returns what happened meanwhile.
func (r *Ladders) During(length time.Duration, what string) Tally {
	r.api.t.Helper()
	before := r.now()
	sleep.For(r.api.t.Context(), length)
	got := r.now().since(before)
	r.api.t.Logf("%s, %v: %d writes acknowledged, %d reads right, %d refused",
		what, length, got.Writes, got.Reads, got.Refusals)
	return got
}

// faultLength is how long a fault lasts while reads are judged.
func faultLength() time.Duration {
	if testutil.Long() {
		return 30 * time.Second
	}
	return 5 * time.Second
}

// CheckReadsThrough checks every read before, during and after a fault of the leader. Reads need no leader, so most
// must be answered meanwhile. None may be older than a write that was acknowledged before it began.
func (a *API) CheckReadsThrough(what string, findLeader func() paxos.NodeID, fault, heal func(leader paxos.NodeID)) {
	a.t.Helper()
	r := a.StartLadders(4, 2)
	r.During(time.Second, "before")
	leader := findLeader()
	fault(leader)
	got := r.During(faultLength(), what)
	heal(leader)
	after := r.During(2*time.Second, "after")
	r.Stop()
	if got.Reads < 400 || got.Refusals > got.Reads {
		a.t.Errorf("%s: %d reads were answered and %d refused; reads do not need a leader",
			what, got.Reads, got.Refusals)
	}
	if got.Writes < 20 || after.Writes < 10 || after.Reads < 100 {
		a.t.Errorf("%s: too little happened: %+v, then %+v", what, got, after)
	}
	a.AwaitEqualStates()
}
