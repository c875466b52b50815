package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"paxos/internal/base/budget"
	"paxos/internal/kv"
	"paxos/internal/node/serve"
	"paxos/paxos"
)

// ProgressEvery is how often a watch reports its revision while nothing changes.
const ProgressEvery = 5 * time.Second

// Subscription is a request for a watch through the store's own API. Such a watch also sees the keys that are hidden
// from etcd's and Consul's callers, such as those of locks.
type Subscription struct {
	Watch        // the stream sets InParts itself
	Resumed bool // the watch resumes one that has delivered all revisions before From
	// Initial makes the watch begin with its initial state, the current keys of Span, unless From is set. If From is
	// compacted, the watch sends the current keys again and continues.
	Initial bool

	Read          Read
	ProgressEvery time.Duration // 0 stands for the constant ProgressEvery
	// Login identifies the caller again after the store has refused its login. If Login is nil, the watch ends then.
	Login func(ctx context.Context, refused Caller) (Caller, error)
}

// WatchSink receives the output of a watch. An error ends the watch.
type WatchSink interface {
	// InitialState receives one part of the initial state of a watch that has Initial set.
	InitialState(InitialPart) error
	// Changes receives all changes of one or more revisions.
	Changes([]kv.Event) error
	// Progress says that all changes up to a revision were sent, and which learner serves the watch.
	Progress(kv.Revision, paxos.NodeID) error
}

// PartSink is a WatchSink that can also take a revision that is too large for memory.
type PartSink interface {
	// Part receives some changes of one revision, perhaps none. No other method is called until the last part. If the
	// watch ends before that, its reader must not take the parts for the whole revision.
	Part(events []kv.Event, last bool) error
}

// Stream is a subscription that has begun. It takes its events from the feed, the recent events that all of a user's
// watchers at this node share, and has no buffer of its own. Its From, the first revision still to be sent, advances
// with the events.
//
// If the subscription has Initial set, the stream begins with the initial keys: the keys that its span currently holds.
// It sends them again whenever From has been compacted.
type Stream struct {
	Subscription
	store        *Store
	status       Answer     // the status of the state that last allowed the watch
	needsInitial bool       // the initial keys come next
	pageSlot     paxos.Slot // the slot that a learner needs to serve the next page of the initial keys
}

// Subscribe checks a subscription against the store, and decides where it begins. The stream need not be closed.
func (s *Store) Subscribe(ctx context.Context, sub Subscription) (*Stream, error) {
	w := &Stream{Subscription: sub, store: s}
	w.ProgressEvery = cmp.Or(w.ProgressEvery, ProgressEvery)
	read := sub.Read
	if w.From != 0 {
		read.Freshness = Freshness{Consistency: Stale} // the history needs no quorum
	}
	err := w.readStatus(ctx, read)
	// Read again if that state, which may be stale, cannot decide on the watch.
	switch {
	case w.From == 0:
	case serve.CodeOf(err) == kv.FailDenied, IsUnauthenticated(err),
		err == nil && w.Resumed && w.From > w.status.Revision+1:
		read.Freshness = Freshness{} // linearizable: the caller's right or From may be newer than that state
		err = w.readStatus(ctx, read)
	case err == nil && w.From > w.status.Revision:
		// The watch waits for future events. Read with the caller's freshness, so that a node that is cut off refuses
		// it.
		err = w.readStatus(ctx, sub.Read)
	}
	if err == nil {
		err = w.checkFrom(w.status.Compacted, w.status.Revision)
	}
	if err != nil && !(w.Initial && IsCompacted(err)) {
		return nil, err
	}
	w.needsInitial = w.Initial && (w.From == 0 || err != nil)
	w.From = cmp.Or(w.From, w.status.Revision+1)
	return w, nil
}

const resyncHint = "read the keys, then watch from that read's revision + 1"

// ResyncHint returns the hint for a watch whose next revision is compacted.
func (w *Stream) ResyncHint() string {
	if w.Initial {
		return initialHint
	}
	return resyncHint
}

// checkFrom returns why the watch cannot begin at w.From, or nil. revision is the store's current revision, and
// compacted is the oldest revision that it still keeps.
func (w *Stream) checkFrom(compacted, revision kv.Revision) error {
	switch {
	case w.Resumed && w.From > revision+1: // that revision came from another cluster
		return serve.NewError(kv.FailFuture,
			fmt.Sprintf("the store is at revision %d and has not reached %d", revision, w.From-1), resyncHint)
	case w.From != 0 && w.From < compacted:
		return &serve.Error{Code: kv.FailCompacted, Hint: hints[kv.FailCompacted], Extra: compacted,
			Detail: fmt.Sprintf("what was before revision %d is compacted; %d is asked for", compacted, w.From)}
	}
	return nil
}

// Source returns the state in which the stream began.
func (w *Stream) Source() Source { return w.status.Source }

// readStatus asks whether the caller may read the span, and retries until a learner answers or the read times out.
func (w *Stream) readStatus(ctx context.Context, read Read) error {
	var firstErr error // returned in preference, because the first attempt had the most time to find the cause
	s, q := w.store, &Query{Kind: QueryStatus, Span: w.Span}
	err := s.retryFor(ctx, s.Timeout(read.Timeout), isTemporaryOrBusy, func(left time.Duration) (err error) {
		read.Timeout = max(left, time.Millisecond)
		w.status, err = s.Query(ctx, read, q)
		if e, ok := errors.AsType[*serve.Error](err); ok && isTemporary(e) {
			firstErr = cmp.Or(firstErr, err)
			return firstErr
		}
		return err
	})
	if err == nil {
		s.noteServed(w.status.Applied-1, w.status.Revision)
	}
	return err
}

// laterRead returns options for reading a state at least as new as any that the stream has seen.
func (w *Stream) laterRead(timeout time.Duration) Read {
	return Read{Caller: w.Read.Caller, Timeout: timeout,
		Freshness: Freshness{Consistency: Session, Seen: paxos.Slot(w.store.seenSlot.Load())}}
}

// Follow sends events to a sink. It returns nil when ctx ends or the node stops, and a CutOffError when the node is cut
// off. If the history no longer reaches back to From, the error has the code kv.FailCompacted. With Initial, Follow
// sends the initial keys again instead, and returns that error only if their revision keeps being compacted before all
// of them are sent.
func (w *Stream) Follow(ctx context.Context, to WatchSink) error {
	ctx, cancel := w.store.WhileRunning(ctx)
	defer cancel()
	for {
		err := w.sendInitial(ctx, to)
		if err == nil {
			err = w.sendChanges(ctx, to)
		}
		switch {
		case ctx.Err() != nil || w.store.Life.Err() != nil:
			return nil
		case IsCompacted(err) && w.Initial && !w.needsInitial:
			w.needsInitial, err = true, nil
		case IsUnauthenticated(err) && w.Login != nil && w.store.pause(ctx):
			w.Read.Caller, err = w.Login(ctx, w.Read.Caller)
		}
		if err == nil {
			err = w.readStatus(ctx, w.laterRead(w.store.CutOffAfter()))
		}
		if err != nil {
			return err
		}
	}
}

func (w *Stream) sendInitial(ctx context.Context, to WatchSink) error {
	if !w.needsInitial {
		return nil
	}
	revision, err := sendInitialState(ctx, w.Span, w.readPage, to.InitialState)
	if err == nil {
		w.From, w.needsInitial = revision+1, false
	}
	return err
}

// initialPageBytes is about the size of a page of the initial keys.
const initialPageBytes = 1 << 20

// readPage reads one page of the initial keys. It holds no snapshot between pages, because a slow reader would keep
// compacted history in memory.
func (w *Stream) readPage(ctx context.Context, request kv.Range) (page kv.RangeResult, _ error) {
	t := budget.TicketOf(ctx)
	defer t.SetCaller(t.Caller())
	// JoinHost makes this request queue for memory as one caller with the other watchers of its host, until the
	// deferred SetCaller restores its name. Fit repeats the read after a wait for memory.
	t.JoinHost()
	err := t.Fit(ctx, func() error {
		return w.store.retryFor(ctx, w.store.CutOffAfter(), isTemporaryOrBusy, func(left time.Duration) error {
			read := w.laterRead(max(left, time.Millisecond))
			// Later pages are read at the first page's revision, so they need a learner that has applied as much.
			if request.Revision != 0 {
				read.Freshness = Freshness{Consistency: Session, Seen: w.pageSlot}
			}
			got, source, err := Page{Range: request, Bytes: initialPageBytes}.Read(ctx, w.store, read)
			if err == nil {
				page, w.pageSlot = got, source.Applied-1
			}
			return err
		})
	})
	return page, err
}

// sendChanges sends the feed's events until it fails. It also sends progress, the revision up to which all events have
// been sent: at the start, while nothing changes, when the feed has moved to another learner, and before a CutOffError.
func (w *Stream) sendChanges(ctx context.Context, to WatchSink) error {
	set := w.store.NewWatchSet()
	defer set.Close()
	set.forStream = true
	var parts PartSink
	parts, w.InParts = to.(PartSink)
	watcher := set.add(w.Read.Caller, w.Watch, &w.status)
	timer := time.NewTimer(w.ProgressEvery)
	defer timer.Stop()
	var due time.Time         // when the next progress is due
	var reported paxos.NodeID // the learner named in the last progress
	for ctx.Err() == nil {
		if learner := w.advance(watcher); learner != reported || !time.Now().Before(due) {
			due, reported = time.Now().Add(w.ProgressEvery), learner
			if err := to.Progress(w.From-1, learner); err != nil {
				return err
			}
		}
		d, err := set.Next(ctx)
		switch {
		case IsCutOff(err):
			return cmp.Or(to.Progress(w.From-1, reported), err)
		case err != nil || d.Err != nil:
			return cmp.Or(err, d.Err)
		case d.Watcher == nil:
			timer.Reset(time.Until(due))
			select {
			case <-set.Ready():
			case <-timer.C:
			case <-ctx.Done():
			}
		case d.IsPart:
			err = w.sendParts(ctx, set, &d, parts)
		case len(d.Events) > 0:
			due = time.Now().Add(w.ProgressEvery)
			err = to.Changes(w.filter(d.Events))
		}
		if err != nil {
			return err
		}
	}
	return ctx.Err()
}

// sendParts sends a revision that is too large for memory in parts, of which d is the first. If the watch ends between
// two parts, the error has no code, because nothing may follow half a revision. The reader learns the cause when it
// resumes.
func (w *Stream) sendParts(ctx context.Context, set *WatchSet, d *Delivery, to PartSink) error {
	for {
		err := to.Part(w.filter(d.Events), !d.More)
		if err != nil || !d.More {
			return err
		}
		d.Events = nil // Next releases their memory
		if *d, err = set.Next(ctx); err != nil || d.Err != nil {
			return fmt.Errorf("the watch ended within a revision: %s", cmp.Or(err, d.Err).Error())
		}
	}
}

// advance moves From past the revisions whose events the watcher has delivered, and returns the feed's learner.
func (w *Stream) advance(watcher *Watcher) paxos.NodeID {
	f := watcher.set.feed
	f.mu.Lock()
	defer f.mu.Unlock()
	if w.From = watcher.next; watcher.state == idle {
		w.From = max(w.From, f.revision+1)
	}
	return f.learner
}

// filter removes, in place, the previous values that the subscription did not ask for.
func (w *Stream) filter(events []kv.Event) []kv.Event {
	if !w.Prev {
		for i := range events {
			events[i].Prev = nil
		}
	}
	return events
}
