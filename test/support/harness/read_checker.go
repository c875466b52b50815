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

// ReadChecker is a load that detects stale reads. Each key has one writer, which writes 1, 2, 3 and so on, so the valid
// range of every read is known.
type ReadChecker struct {
	*Load
	api  *API
	keys []counterKey

	writes, reads, refusals atomic.Int64
}

// counterKey is one key of the load.
type counterKey struct {
	key string
	// lastSent is the last value that was sent. highestSeen is the highest value that was acknowledged or read, and so
	// the minimum for every later read.
	lastSent, highestSeen atomic.Int64
}

// observe raises highestSeen to value.
func (r *counterKey) observe(value int64) {
	for {
		old := r.highestSeen.Load()
		if old >= value || r.highestSeen.CompareAndSwap(old, value) {
			return
		}
	}
}

// StartReadChecker starts one writer for each key, and the given number of readers at every learner and client service.
// They run until Stop is called.
func (a *API) StartReadChecker(keys, readers int) *ReadChecker {
	return a.startReadCheckerAt(keys, readers, append(a.IDs(paxos.LearnerRole), a.IDs(paxos.ClientRole)...))
}

// startReadCheckerAt starts the load with readers at the given nodes only.
func (a *API) startReadCheckerAt(keys, readers int, nodes []paxos.NodeID) *ReadChecker {
	r := &ReadChecker{Load: a.newLoad(), api: a, keys: make([]counterKey, keys)}
	for i := range r.keys {
		r.keys[i].key = "ladder/" + strconv.Itoa(i)
		ctx, store := Context(a.t), a.Store()
		r.Go(func(n int) error { return r.write(ctx, store, &r.keys[i], int64(n+1)) })
	}
	for _, id := range nodes {
		for n := range readers {
			r.Go(func(turn int) error { return r.read(id, &r.keys[(n+turn)%keys]) })
		}
	}
	return r
}

func (r *ReadChecker) write(ctx context.Context, store *client.Client, counter *counterKey, value int64) error {
	counter.lastSent.Store(value)
	if _, err := store.Put(ctx, counter.key, strconv.FormatInt(value, 10)); err != nil {
		return fmt.Errorf("put %s=%d: %w", counter.key, value, err)
	}
	counter.observe(value)
	r.writes.Add(1)
	return nil
}

func (r *ReadChecker) read(id paxos.NodeID, counter *counterKey) error {
	floor := counter.highestSeen.Load()
	status, text, err := r.api.Fetch(id, "/kv/"+counter.key+"?timeout=500ms")
	ceiling := counter.lastSent.Load()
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
			"%d was sent before it ended", counter.key, id, text, floor, ceiling)
	}
	counter.observe(value)
	r.reads.Add(1)
	return nil
}

// ReadCounts counts acknowledged writes, valid reads and refused reads.
type ReadCounts struct{ Writes, Reads, Refusals int64 }

func (r *ReadChecker) counts() ReadCounts {
	return ReadCounts{r.writes.Load(), r.reads.Load(), r.refusals.Load()}
}

func (t ReadCounts) since(old ReadCounts) ReadCounts {
	return ReadCounts{t.Writes - old.Writes, t.Reads - old.Reads, t.Refusals - old.Refusals}
}

// During waits for at least the given time, and returns what happened meanwhile.
func (r *ReadChecker) During(length time.Duration, what string) ReadCounts {
	r.api.t.Helper()
	before := r.counts()
	sleep.For(r.api.t.Context(), length)
	got := r.counts().since(before)
	r.api.t.Logf("%s, %v: %d writes acknowledged, %d reads right, %d refused",
		what, length, got.Writes, got.Reads, got.Refusals)
	return got
}

// faultLength returns how long a fault lasts while reads are checked.
func faultLength() time.Duration {
	if testutil.Long() {
		return 30 * time.Second
	}
	return 5 * time.Second
}

// CheckReadsThrough checks every read before, during and after a fault of the leader. Reads need no leader, so most
// must be answered during the fault. No read may miss a write that was acknowledged before the read began.
func (a *API) CheckReadsThrough(what string, findLeader func() paxos.NodeID, fault, heal func(leader paxos.NodeID)) {
	a.t.Helper()
	r := a.StartReadChecker(4, 2)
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
