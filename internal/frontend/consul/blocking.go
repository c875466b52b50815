package consul

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"paxos/internal/base/budget"
	"paxos/internal/kv"
	"paxos/internal/store"
)

// A blocking read is Consul's long poll. The request names an index, which here is a revision, and the answer waits
// until the data has changed after it. A client service that is cut off from the cluster ends such a read with an
// error.

// How long a blocking read waits, as in Consul.
const (
	defaultWait = 5 * time.Minute
	maxWait     = 10 * time.Minute
	// A random time of up to wait/waitSpread is added, so that callers do not all return together.
	waitSpread = 16
)

// readOptions are the parameters that all reads have.
type readOptions struct {
	fresh    store.Freshness
	minIndex kv.Revision // the parameter index: block until a later change; 0 does not block
	deadline time.Time
}

func (r *request) readOptions() (o readOptions, err error) {
	if o.fresh, err = r.freshness(); err != nil {
		return o, err
	}
	if r.query.Get("index") != "" {
		after, err := r.uintParam("index")
		if o.minIndex = kv.Revision(after); err != nil {
			return o, err
		}
	}
	var wait time.Duration
	if text := r.query.Get("wait"); text != "" {
		if wait, err = time.ParseDuration(text); err != nil {
			return o, badRequest("Invalid wait time: %.40q is not a duration such as 30s or 5m", text)
		}
	}
	if wait = min(wait, maxWait); wait <= 0 {
		wait = defaultWait
	}
	o.deadline = r.startTime.Add(wait + rand.N(wait/waitSpread+1)) // #nosec G404 -- it only spreads load
	return o, nil
}

// readResult is the result of one read of the store.
type readResult struct {
	responses []kv.Response
	revision  kv.Revision // the revision at which the keys were read
	compacted kv.Revision // the history below it is gone; a read of a single key does not report it
	newest    kv.Revision // the highest mod revision of the keys that were found
	// index is the value of X-Consul-Index. It is newest if a single key was requested and found. Otherwise it is the
	// store's revision, because a deleted key leaves no revision behind.
	index kv.Revision
}

func (s *Server) readState(ctx context.Context, r *request, fresh store.Freshness, ranges []kv.Op) (readResult, error) {
	result, err := s.readRanges(ctx, r, fresh, ranges)
	if err != nil {
		return readResult{}, err
	}
	found := readResult{responses: result.Responses, revision: result.Revision, index: result.Revision}
	found.compacted = result.Compacted
	for _, response := range result.Responses {
		for i := range response.KVs {
			found.newest = max(found.newest, response.KVs[i].Mod)
		}
	}
	if ranges[0].Range.End == "" && len(result.Responses[0].KVs) > 0 {
		found.index = found.newest
	}
	return found, nil
}

// read reads ranges: the keys that the caller asks for, and perhaps their annotations. If the request has an index,
// read first waits until the ranges have changed after that index, the wait is over, or the node stops.
func (s *Server) read(ctx context.Context, r *request, ranges ...kv.Op) (readResult, error) {
	o, err := r.readOptions()
	if err != nil {
		return readResult{}, err
	}
	if o.minIndex == 0 {
		return s.readNonblocking(ctx, r, o.fresh, ranges)
	}
	var found readResult
	readOnce := func(ctx context.Context) (err error) {
		found, err = s.readBlocking(ctx, r, o.fresh, ranges)
		return err
	}
	set := s.Store.NewWatchSet()
	defer set.Close()
	if err := set.UnlessCutOff(ctx, readOnce); err != nil || found.newest > o.minIndex {
		return found, err
	}
	// Watch from the caller's index, because only the history shows deletions since then. An index above the store's
	// revision comes from another store, so the next change ends the wait.
	from := min(o.minIndex, found.revision) + 1
	if found.index == found.newest && ranges[0].Range.End == "" {
		from = found.revision + 1 // the key is unchanged, and its index may be compacted
	}
	found.responses = nil
	changed, err := s.awaitKeys(ctx, r, set, keysWait{ranges, from, found, o.deadline})
	if err != nil {
		return readResult{}, err
	}
	if err = set.UnlessCutOff(ctx, readOnce); !changed && found.newest <= o.minIndex {
		found.index = min(found.index, o.minIndex) // callers would treat a new index as a change
	}
	return found, err
}

// keysWait is what a blocking read of keys waits for.
type keysWait struct {
	ranges   []kv.Op
	from     kv.Revision // the first revision whose changes end the wait
	first    readResult  // the read before the wait
	deadline time.Time
}

// awaitKeys waits for a change of the ranges. It reports false if the wait is over, or the node stops. However short
// the wait, it finishes its search of the history, unless that takes longer than historySearchTimeout.
func (s *Server) awaitKeys(ctx context.Context, r *request, set *store.WatchSet, w keysWait) (changed bool, _ error) {
	wait := store.Wait{From: w.from, Until: w.deadline, Through: w.first.revision}
	for _, op := range w.ranges {
		wait.Spans = append(wait.Spans, op.Range.Span)
	}
	var search searchID
	needsHistory := w.from <= w.first.revision && w.from >= w.first.compacted // a compacted revision ends the wait
	if needsHistory {
		search = searchIDOf(s.Status().Cluster, wait)
		wait.From = max(w.from, s.searches.unchangedThrough(search)+1)
	}
	waitCtx, cancel := context.WithDeadline(ctx, w.deadline.Add(historySearchTimeout))
	defer cancel()
	defer context.AfterFunc(s.serveCtx, cancel)()
	_, err := set.AwaitMatch(waitCtx, r.caller, wait)
	switch {
	case errors.Is(err, store.ErrNoMatch):
		if through, complete := set.Progress(0); complete && needsHistory {
			s.searches.record(search, through)
		}
		return false, nil
	case err != nil && waitCtx.Err() != nil:
		return false, nil
	}
	return err == nil, err
}

// readQueueTimeout is how long a read without an index waits for its turns in the memory budget. Consul's clients do
// not send their deadlines.
const readQueueTimeout = 10 * time.Second

// readNonblocking is readState for a request without an index. It limits the wait for memory.
func (s *Server) readNonblocking(ctx context.Context, r *request, fresh store.Freshness,
	ranges []kv.Op) (readResult, error) {
	var found readResult
	err := fitNonblocking(ctx, func() (err error) {
		found, err = s.readState(ctx, r, fresh, ranges)
		return err
	})
	return found, err
}

// fitNonblocking calls read, and repeats it after each wait for room in the memory budget. All these waits share one
// time limit, at most readQueueTimeout.
func fitNonblocking(ctx context.Context, read func() error) error {
	t := budget.TicketOf(ctx)
	if t != nil {
		t.Patience = min(t.Patience, readQueueTimeout)
	}
	return t.Fit(ctx, read)
}

// shutdownReadTimeout limits a read while the node stops.
const shutdownReadTimeout = time.Second

// readBlocking is readState for a blocking read. Such a request reads again after its wait, instead of keeping the
// first result: that result may be large, and a node that was cut off meanwhile must report it.
func (s *Server) readBlocking(ctx context.Context, r *request, fresh store.Freshness,
	ranges []kv.Op) (readResult, error) {
	if s.serveCtx.Err() != nil {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, shutdownReadTimeout)
		defer cancel()
	}
	return s.readState(ctx, r, fresh, ranges)
}
