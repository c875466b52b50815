package store

import (
	"context"
	"errors"
	"time"

	"paxos/internal/base/budget"
	"paxos/internal/kv"
	"paxos/internal/node/serve"
)

// Await waits until a key of one of the spans changes at or after a revision, and returns the revision of a change. It
// returns 0 if from is compacted, and the error of ctx if that ends first. It fails with a CutOffError if this node can
// no longer tell whether keys change.
func (s *Store) Await(ctx context.Context, by Caller, from kv.Revision, spans ...kv.Span) (kv.Revision, error) {
	set := s.NewWatchSet()
	defer set.Close()
	return set.Await(ctx, by, from, spans...)
}

// Await is like Store.Await, but uses this set, which stays open afterwards.
func (s *WatchSet) Await(ctx context.Context, by Caller, from kv.Revision,
	spans ...kv.Span) (kv.Revision, error) {
	return s.AwaitMatch(ctx, by, Wait{Spans: spans, From: from})
}

// Wait describes the event that AwaitMatch waits for.
type Wait struct {
	Spans   []kv.Span            // the keys to watch
	From    kv.Revision          // the first revision to examine
	Matches func(*kv.Event) bool // gets events with their Prev; nil matches all
	// Until is the time at which the wait gives up with ErrNoMatch, or zero for never. The wait goes on past that time
	// until it has examined all events up to the revision Through, so that even a short wait misses none of them.
	Until   time.Time
	Through kv.Revision
}

// ErrNoMatch is returned when a Wait reaches its Until without a matching event.
var ErrNoMatch = errors.New("no event has matched")

// AwaitMatch is Await for the events that a Wait describes. It replaces the set's watchers.
func (s *WatchSet) AwaitMatch(ctx context.Context, by Caller, w Wait) (kv.Revision, error) {
	// s.Next reserves memory for the events that it returns, with the request's ticket in the memory budget. The events
	// are not kept, so DropAnswer releases that reservation at the end.
	defer budget.TicketOf(ctx).DropAnswer()
	defer budget.TimingOf(ctx).Restart() // the caller has asked for this wait
	for old := range s.watchers {
		s.Remove(old)
	}
	for _, span := range w.Spans {
		watch := Watch{Span: span, From: w.From, Prev: w.Matches != nil, KeysOnly: w.Matches == nil, InParts: true}
		if _, _, err := s.Add(ctx, by, watch); err != nil {
			return 0, err
		}
	}
	var timeout <-chan time.Time
	if !w.Until.IsZero() {
		timeout = time.After(time.Until(w.Until))
	}
	for timedOut := false; ; {
		d, err := s.Next(ctx)
		switch {
		case ctx.Err() != nil:
			return 0, ctx.Err()
		case err != nil:
			return 0, err
		case serve.CodeOf(d.Err) == kv.FailCompacted:
			return 0, nil
		case d.Err != nil:
			return 0, d.Err
		case d.Watcher != nil:
			for i := range d.Events {
				if w.Matches == nil || w.Matches(&d.Events[i]) {
					return d.Events[i].KV.Mod, nil
				}
			}
			continue
		case timedOut:
			if _, complete := s.Progress(w.Through); complete {
				return 0, ErrNoMatch
			}
		}
		select {
		case <-s.Ready():
		case <-timeout:
			timedOut = true
		case <-ctx.Done():
		}
	}
}

// UnlessCutOff calls read on behalf of a blocking query (Consul's long poll), which must notice a network cut as soon
// as a watch does. It ends read with a CutOffError when the node is cut off, or when the feed that supplies the set's
// events ends with that error.
func (s *WatchSet) UnlessCutOff(ctx context.Context, read func(context.Context) error) error {
	limited, stop := s.store.contextUntilCutOff(ctx, s.store.CutOffAfter)
	defer stop()
	limited, cancel := context.WithCancelCause(limited)
	defer cancel(nil)
	if f := s.feed; f != nil {
		defer context.AfterFunc(f.ctx, func() {
			f.mu.Lock()
			defer f.mu.Unlock()
			if IsCutOff(f.err) {
				cancel(f.err)
			}
		})()
	}
	err := read(limited)
	// If read failed because limited has ended, return the cause. A read that was waiting for memory (LacksRoom) keeps
	// its own error, which tells the caller that this node is busy.
	if err != nil && !serve.LacksRoom(err) && limited.Err() != nil && ctx.Err() == nil {
		return context.Cause(limited)
	}
	return err
}
