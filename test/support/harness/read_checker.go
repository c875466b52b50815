package harness

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"paxos/client"
	"paxos/internal/base/sleep"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// ReadChecker is a load that detects stale reads. Each key has one writer, which writes 1, 2, 3 and so on, so the valid
// range of every read is known. At a client service, half of the reads go over the stream of a Go client.
type ReadChecker struct {
	*Load
	api  *API
	keys []counterKey

	writes, reads, streamed, refusals atomic.Int64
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
		getters := []getter{r.getByRequest(id)}
		if slices.Contains(a.IDs(paxos.ClientRole), id) {
			getters = append(getters, r.getByClient(a.Store(id))) // the readers share its stream
		}
		for n := range readers {
			r.Go(func(turn int) error { return r.read(id, &r.keys[(n+turn)%keys], getters[turn/keys%len(getters)]) })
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

// readTimeout is how long a node may take to answer or refuse a read.
const readTimeout = 500 * time.Millisecond

// getter reads a key linearizably at one node. Its errors match client.ErrNotFound or client.ErrUnavailable if the key
// is missing or the read was refused.
type getter func(key string) (text string, err error)

func (r *ReadChecker) getByRequest(id paxos.NodeID) getter {
	return func(key string) (string, error) {
		status, text, err := r.api.Fetch(id, fmt.Sprint("/kv/", key, "?timeout=", readTimeout))
		switch {
		case err != nil || status == http.StatusOK:
			return string(text), err
		case status == http.StatusServiceUnavailable || status == http.StatusGatewayTimeout:
			return "", client.ErrUnavailable
		case status == http.StatusNotFound:
			return "", client.ErrNotFound
		}
		return "", fmt.Errorf("status %d", status)
	}
}

func (r *ReadChecker) getByClient(store *client.Client) getter {
	return func(key string) (string, error) {
		text, isStreamed, err := GetWithin(store, key, readTimeout)
		if err == nil && isStreamed {
			r.streamed.Add(1)
		}
		if errors.Is(err, client.ErrUnknown) { // status 504
			err = client.ErrUnavailable
		}
		return text, err
	}
}

func (r *ReadChecker) read(id paxos.NodeID, counter *counterKey, get getter) error {
	floor := counter.highestSeen.Load()
	text, err := get(counter.key)
	ceiling := counter.lastSent.Load()
	switch {
	case errors.Is(err, client.ErrUnavailable):
		r.refusals.Add(1)
		return nil
	case errors.Is(err, client.ErrNotFound):
		text = "0"
	case err != nil:
		return fmt.Errorf("read at %s: %w", id, err)
	}
	value, err := strconv.ParseInt(text, 10, 64)
	if err != nil || value < floor || value > ceiling {
		r.api.t.Errorf("STALE: %s at %s is %q; %d was acknowledged or read before this read began, "+
			"%d was sent before it ended", counter.key, id, text, floor, ceiling)
	}
	counter.observe(value)
	r.reads.Add(1)
	return nil
}

// ReadCounts counts acknowledged writes, valid reads and refused reads. Streamed counts the reads that found their key
// over the stream of a Go client.
type ReadCounts struct{ Writes, Reads, Streamed, Refusals int64 }

func (r *ReadChecker) counts() ReadCounts {
	return ReadCounts{r.writes.Load(), r.reads.Load(), r.streamed.Load(), r.refusals.Load()}
}

func (t ReadCounts) since(old ReadCounts) ReadCounts {
	return ReadCounts{t.Writes - old.Writes, t.Reads - old.Reads, t.Streamed - old.Streamed, t.Refusals - old.Refusals}
}

// During waits for at least the given time, and returns what happened meanwhile.
func (r *ReadChecker) During(length time.Duration, what string) ReadCounts {
	r.api.t.Helper()
	before := r.counts()
	sleep.For(r.api.t.Context(), length)
	got := r.counts().since(before)
	r.api.t.Logf("%s, %v: %d writes acknowledged, %d reads right (%d on streams), %d refused",
		what, length, got.Writes, got.Reads, got.Streamed, got.Refusals)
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
	if got.Writes < 20 || got.Streamed < 50 || after.Writes < 10 || after.Reads < 100 || after.Streamed < 10 {
		a.t.Errorf("%s: too little happened: %+v, then %+v", what, got, after)
	}
	a.AwaitEqualStates()
}
