package consul

import (
	"context"
	"math/rand/v2"
	"time"

	"paxos/internal/base/budget"
	"paxos/internal/kv"
	"paxos/internal/store/flat"
)

// How long a blocking read waits, as in Consul.
const (
	defaultWait = 5 * time.Minute
	mostWait    = 10 * time.Minute
	// waitSpread is the part of the wait that chance may add, so that callers do not come back together.
	waitSpread = 16
)

// readOptions are the parameters that all reads have.
type readOptions struct {
	fresh flat.Freshness
	after kv.Revision // the index that the caller has; 0 does not block
	until time.Time
}

func (r *request) readOptions() (o readOptions, err error) {
	if o.fresh, err = r.freshness(); err != nil {
		return o, err
	}
	if r.query.Get("index") != "" {
		after, err := r.number("index")
		if o.after = kv.Revision(after); err != nil {
			return o, err
		}
	}
	var wait time.Duration
	if text := r.query.Get("wait"); text != "" {
		if wait, err = time.ParseDuration(text); err != nil {
			return o, badRequest("Invalid wait time: %.40q is not a duration such as 30s or 5m", text)
		}
	}
	if wait = min(wait, mostWait); wait <= 0 {
		wait = defaultWait
	}
	o.until = r.begun.Add(wait + rand.N(wait/waitSpread+1)) // #nosec G404 -- it only spreads load
	return o, nil
}

// state is what one read has found.
type state struct {
	responses []kv.Response
	revision  kv.Revision // of the store
	newest    kv.Revision // the last change of a key that was found
	// index is newest if one key was asked for and found. Else it is the store's revision, because a key that was
	// deleted leaves no revision behind.
	index kv.Revision
}

func (s *Server) readState(ctx context.Context, r *request, fresh flat.Freshness, ranges []kv.Op) (state, error) {
	result, err := s.readRanges(ctx, r, fresh, ranges)
	if err != nil {
		return state{}, err
	}
	found := state{responses: result.Responses, revision: result.Revision, index: result.Revision}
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

// read reads ranges: the keys that the caller asks for, and perhaps their annotations. If the request has an index, it
// first waits until they have changed after it, the wait is over, or the node stops.
func (s *Server) read(ctx context.Context, r *request, ranges ...kv.Op) (state, error) {
	o, err := r.readOptions()
	if err != nil {
		return state{}, err
	}
	if o.after == 0 {
		return s.readPromptly(ctx, r, o.fresh, ranges)
	}
	var found state
	look := func(ctx context.Context) (err error) {
		found, err = s.readBlocking(ctx, r, o.fresh, ranges)
		return err
	}
	set := s.Store.NewWatchSet()
	defer set.Close()
	if err := set.UnlessCutOff(ctx, look); err != nil || found.newest > o.after {
		return found, err
	}
	// Only the history tells of deletions since the caller's index. An index that the store has not reached is of
	// another store, so the next change ends the wait.
	from := min(o.after, found.revision) + 1
	if found.index == found.newest && ranges[0].Range.End == "" {
		from = found.revision + 1 // the key is as the caller knows it, and its index may be compacted
	}
	spans := make([]kv.Span, len(ranges))
	for i := range ranges {
		spans[i] = ranges[i].Range.Span
	}
	waiting, cancel := context.WithDeadline(ctx, o.until)
	defer cancel()
	defer context.AfterFunc(s.life, cancel)()
	found = state{}
	_, err = set.Await(waiting, r.by, from, spans...)
	if err != nil && waiting.Err() == nil {
		return state{}, err
	}
	quiet := err != nil
	if err = set.UnlessCutOff(ctx, look); quiet && found.newest <= o.after {
		found.index = min(found.index, o.after) // callers take another index for a change
	}
	return found, err
}

// readPatience is how long a read without an index waits for its turns. Consul's clients do not tell their deadlines.
const readPatience = 10 * time.Second

// readPromptly is readState for a caller who does not expect to wait.
func (s *Server) readPromptly(ctx context.Context, r *request, fresh flat.Freshness, ranges []kv.Op) (state, error) {
	var found state
	t := budget.TicketOf(ctx)
	if t != nil {
		t.Patience = min(t.Patience, readPatience)
	}
	err := t.Fit(ctx, func() (err error) { // so that all waits share the patience
		found, err = s.readState(ctx, r, fresh, ranges)
		return err
	})
	return found, err
}

// stopPatience is how long a read is tried while the node stops.
const stopPatience = time.Second

// readBlocking is readState for a blocking query. The first state is not kept during the wait: it may be large, and a
// node that is cut off must say so.
func (s *Server) readBlocking(ctx context.Context, r *request, fresh flat.Freshness, ranges []kv.Op) (state, error) {
	if s.life.Err() != nil {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, stopPatience)
		defer cancel()
	}
	return s.readState(ctx, r, fresh, ranges)
}
