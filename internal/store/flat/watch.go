package flat

import (
	"context"

	"paxos/internal/base/budget"
	"paxos/internal/kv"
	"paxos/internal/node/serve"
	"paxos/internal/store"
	"paxos/internal/store/query"
)

const (
	// watcherBytes is the memory that a watcher needs here and in its front end, not counting its span.
	watcherBytes = 512
	// deliveryBytes is the approximate limit on the bytes of events that one delivery scans.
	deliveryBytes = 1 << 20
)

// Watch is a request for the events of the keys in a span, without hidden keys such as those of locks (see
// kv.Span.Shows).
type Watch struct {
	ID   int64 // for the front end
	Span kv.Span
	From kv.Revision // the first revision; 0 for events from now on
	Prev bool        // events need their previous values; if false, ignore their Prev

	KeysOnly          bool // events may lack their values
	NoPuts, NoDeletes bool // leave out such events
	// InParts allows deliveries with a part of a revision. Without it, a revision whose values on disk can never fit
	// into the budget counts as compacted.
	InParts bool
}

func (w *Watch) bytes() int64 { return int64(watcherBytes + len(w.Span.Key) + len(w.Span.End)) }

// Watcher is a watch that has begun. It has no goroutine and no buffer: it reads from the feed, which polls a learner
// and keeps the recent events for all watchers of one user.
type Watcher struct {
	Watch
	set                 *WatchSet
	seesHiddenKeys      bool // it gets the events of hidden keys too
	deliveredInRevision int  // changes of the revision w.next that were delivered in parts
	lacksValues         bool // recent events lack values that it needs

	// The feed's mu guards the rest.
	state         watcherState
	index         int         // its position in its watcherGroup
	next          kv.Revision // events below it were delivered; while idle, so were all events in the feed
	usersRevision uint64      // the revision of the users at its last check of rights
	compacted     kv.Revision // the store's compaction when the watch began; the feed may have older events
}

type watcherState byte

const (
	idle   watcherState = iota // nothing is to be delivered
	queued                     // in its set's queue, or being served
	parked                     // its rights are newer than the feed's, and it waits for the feed
	removed
)

func (w *Watcher) wants(e *kv.Event) bool {
	if w.seesHiddenKeys {
		return w.Span.Has(e.KV.Key) && !w.excludes(e)
	}
	return w.Span.Shows(e.KV.Key) && !w.excludes(e)
}

func (w *Watch) excludes(e *kv.Event) bool {
	return w.NoPuts && e.Type == kv.PutEvent || w.NoDeletes && e.Type == kv.DeleteEvent
}

// queue schedules a watcher for delivery. If it was idle, it has no undelivered events below from.
func (w *Watcher) queue(from kv.Revision) {
	switch w.state {
	case idle:
		w.next = max(w.next, from)
		w.set.pending++
	case queued, removed:
		return
	}
	w.state = queued
	w.set.queue = append(w.set.queue, w)
	w.set.wake()
}

// WatchSet holds the watchers that one goroutine serves for one user. That goroutine waits for Ready, and calls Next
// until there is no delivery. If it forwards each delivery before it calls the set again, Progress is never ahead of
// the events. The feed never waits for a set.
type WatchSet struct {
	store     *Store
	feed      *feed       // nil before the first watcher
	forStream bool        // it serves a Stream, which sees hidden keys and is counted by a store.WatchLimit
	open      budget.Hold // the watchers' memory; not used if forStream is set
	ready     chan struct{}
	watchers  map[*Watcher]bool
	batches   []batch     // a buffer for Next
	events    [1]kv.Event // a buffer for a delivery of one event

	// The feed's mu guards the rest.
	queue   []*Watcher
	pending int // watchers that are queued or parked
}

// NewWatchSet makes an empty set. It must be closed.
func (s *Store) NewWatchSet() *WatchSet {
	return &WatchSet{store: s, ready: make(chan struct{}, 1), watchers: map[*Watcher]bool{},
		open: budget.Hold{Account: s.node.Budget.Open}}
}

// Ready returns a channel that signals when Next may have a delivery, or when Progress is worth calling again.
func (s *WatchSet) Ready() <-chan struct{} { return s.ready }

func (s *WatchSet) wake() {
	select {
	case s.ready <- struct{}{}:
	default:
	}
}

// Add begins a watch, and returns the store's revision. A watch without From gets all events above that revision.
func (s *WatchSet) Add(ctx context.Context, by store.Caller, watch Watch) (*Watcher, kv.Revision, error) {
	ctx, cancel := s.contextUntilFeedEnds(ctx)
	defer cancel()
	q := &query.Query{Kind: query.Status, Span: watch.Span}
	fresh := Serializable
	if watch.From == 0 {
		fresh = PreferCaughtUp // otherwise a restarted learner's replay would look like new events
	}
	a, err := s.store.Ask(ctx, by, fresh, q)
	if CodeOf(err) == kv.FailDenied { // the right may be newer than that state
		a, err = s.store.Ask(ctx, by, Linearizable, q)
	}
	if err != nil {
		return nil, 0, err
	}
	if s.feed != nil && s.feed.user != by.Identity {
		return nil, 0, &serve.Error{Code: kv.FailUnauthenticated, Detail: "users were enabled or disabled during the " +
			"watch"}
	}
	if s.open.Caller = by.Name(); !s.open.Try(watch.bytes()) {
		return nil, 0, serve.ErrBusy
	}
	s.store.countWatchers(1)
	return s.add(by, watch, &a), a.Revision, nil
}

// contextUntilFeedEnds returns a context that also ends with the set's feed, so that a query does not delay the feed's
// error.
func (s *WatchSet) contextUntilFeedEnds(ctx context.Context) (context.Context, context.CancelFunc) {
	if s.feed == nil {
		return ctx, func() {}
	}
	ctx, cancel := context.WithCancel(ctx)
	stop := context.AfterFunc(s.feed.ctx, cancel)
	return ctx, func() { stop(); cancel() }
}

// add begins a watch that an answer to query.Status has allowed.
func (s *WatchSet) add(by store.Caller, watch Watch, a *query.Answer) *Watcher {
	if s.feed == nil {
		s.feed = s.store.joinFeed(by, a)
	}
	w := &Watcher{Watch: watch, set: s, next: watch.From, usersRevision: a.Users, compacted: a.Compacted}
	if w.From == 0 {
		w.next = a.Revision + 1
	} else if w.From.IsOfLostCluster(a.Compacted) {
		w.next = a.Compacted - 1 // From is from before a restore, so report it as compacted
	}
	w.seesHiddenKeys = s.forStream
	s.watchers[w] = true
	s.feed.mu.Lock()
	defer s.feed.mu.Unlock()
	s.feed.caller = by // the newest caller's token is likely to expire last
	s.feed.add(w)
	w.queue(0)
	return w
}

func (s *Store) countWatchers(n int) {
	s.feeds.mu.Lock()
	defer s.feeds.mu.Unlock()
	s.feeds.count += n
}

// Watching returns the number of open watchers.
func (s *Store) Watching() int {
	s.feeds.mu.Lock()
	defer s.feeds.mu.Unlock()
	return s.feeds.count
}

// Remove ends a watcher of the set.
func (s *WatchSet) Remove(w *Watcher) {
	delete(s.watchers, w)
	if !s.forStream {
		s.store.countWatchers(-1)
		s.open.Return(w.bytes())
	}
	s.feed.mu.Lock()
	defer s.feed.mu.Unlock()
	if w.state != idle {
		s.pending--
	}
	w.state = removed
	s.feed.remove(w)
}

// Close ends all watchers.
func (s *WatchSet) Close() {
	for w := range s.watchers {
		s.Remove(w)
	}
	if s.feed != nil {
		s.feed.leave()
	}
}

// Delivery holds the next events of a watcher, or the reason why it cannot continue.
type Delivery struct {
	Watcher     *Watcher
	Events      []kv.Event  // of whole revisions, perhaps none; valid until the next call of Next
	Revision    kv.Revision // with these, the watcher has all events up to this revision
	FromHistory bool        // the events were read from a learner, not from the feed
	// IsPart says that Events are only a part of one revision. With More, the set's next delivery continues it.
	IsPart, More bool
	// Err has the code kv.FailCompacted or kv.FailDenied. Remove the watcher then.
	Err error
}

// Next returns the next delivery; its Watcher is nil if there is none. An error ends the whole set. The delivery's
// memory is charged to the budget ticket of ctx until the next call.
func (s *WatchSet) Next(ctx context.Context) (d Delivery, _ error) {
	t := budget.TicketOf(ctx)
	defer t.SetCaller(t.Caller()) // undoes JoinHost, which makes all watchers of a host queue as one caller
	err := t.Fit(ctx, func() (err error) {
		d, err = s.next(ctx, t)
		return err
	})
	if len(d.Events) == 0 {
		t.DropAnswer()
	}
	return d, err
}

// next serves the first queued watcher from the feed's recent events. It reads a learner's history instead if the
// watcher's rights must be checked again, if its next revision is older than the feed's events or may be compacted, if
// it is in the middle of a revision, or if the feed lacks values that it needs.
func (s *WatchSet) next(ctx context.Context, t *budget.Ticket) (Delivery, error) {
	if s.feed == nil {
		return Delivery{}, nil
	}
	clear(s.events[:])
	s.feed.mu.Lock()
	w, by, err := s.pop(), s.feed.caller, s.feed.err
	switch {
	case w == nil || err != nil:
		s.feed.mu.Unlock()
		return Delivery{}, err
	case w.usersRevision != s.feed.usersRevision || w.next < s.feed.firstRecent || w.next <= w.compacted,
		w.deliveredInRevision > 0, w.lacksValues:
		s.feed.mu.Unlock()
		t.JoinHost()
		return s.readHistory(ctx, by, w)
	}
	from := w.next
	s.batches, w.next = s.feed.appendBatchesSince(s.batches[:0], from, deliveryBytes)
	d := Delivery{Watcher: w, Events: s.events[:0], Revision: w.next - 1}
	if w.next > s.feed.revision {
		w.state = idle
		s.pending--
	} else {
		s.queue = append(s.queue, w)
	}
	s.feed.mu.Unlock()
	for _, b := range s.batches {
		for i := range b.events {
			if e := &b.events[i]; e.KV.Mod >= from && w.wants(e) {
				w.lacksValues = w.lacksValues || b.wanted != nil && b.wanted.Omits(e, w.needsValues(), w.Prev)
				d.Events = append(d.Events, *e)
			}
		}
	}
	clear(s.batches)
	size := query.EventsBytes(d.Events)
	if size > budget.LargeBytes/2 {
		t.JoinHost()
	}
	if err := t.WholeAnswer(size); err != nil || w.lacksValues {
		clear(s.events[:])
		s.feed.mu.Lock()
		defer s.feed.mu.Unlock()
		w.queue(from)
		w.next = from // rewind, so that these events are delivered later
		return Delivery{Watcher: w, Revision: from - 1}, err
	}
	return d, nil
}

// pop returns the first queued watcher that can be served, or nil if there is none. It parks the watchers whose rights
// are newer than the feed's.
func (s *WatchSet) pop() *Watcher {
	for len(s.queue) > 0 {
		w := s.queue[0]
		s.queue[0], s.queue = nil, s.queue[1:]
		switch {
		case w.state == removed:
		case w.usersRevision > s.feed.usersRevision && w.deliveredInRevision == 0:
			w.state = parked
		default:
			return w
		}
	}
	return nil
}

// Progress returns a revision up to which all watchers have received all their events. ok is false if there is no such
// revision of at least minimum.
func (s *WatchSet) Progress(minimum kv.Revision) (revision kv.Revision, ok bool) {
	if s.feed == nil {
		return 0, false
	}
	s.feed.mu.Lock()
	defer s.feed.mu.Unlock()
	if s.feed.revision < minimum {
		s.feed.waiting[s] = true
		return 0, false
	}
	return s.feed.revision, s.pending == 0
}

// ProgressOf is Progress for one watcher.
func (s *WatchSet) ProgressOf(w *Watcher) (revision kv.Revision, ok bool) {
	s.feed.mu.Lock()
	defer s.feed.mu.Unlock()
	return s.feed.revision, w.state == idle
}
