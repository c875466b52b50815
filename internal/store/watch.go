package store

import (
	"cmp"
	"context"

	"paxos/internal/base/budget"
	"paxos/internal/kv"
	"paxos/internal/node/serve"
)

const (
	// watcherBytes is the memory that a watcher needs here and in its front end, not counting its span.
	watcherBytes = 512
	// deliveryBytes is the approximate limit on the bytes of events that one delivery scans.
	deliveryBytes = 1 << 20
)

// Watch is a request for the events of the keys in a span. In a WatchSet, it does not see hidden keys such as those of
// locks (see kv.Span.Shows). In a Subscription, it does.
type Watch struct {
	ID   int64 // for the front end
	Span kv.Span
	From kv.Revision // the first revision; 0 for events from now on
	Prev bool        // events need their previous values; if false, ignore their Prev

	KeysOnly          bool // events may lack their values
	NoPuts, NoDeletes bool // leave out such events
	// InParts allows a revision that is too large for memory to be split over several deliveries. That can happen only
	// if values are on disk. Without InParts, a revision whose values can never fit into the node's memory budget ends
	// the watch with kv.FailCompacted.
	InParts bool
}

func (w *Watch) bytes() int64 { return int64(watcherBytes + len(w.Span.Key) + len(w.Span.End)) }

// Watcher is a watch that has begun. It has no goroutine and no buffer: it reads from the feed, which polls a learner
// and keeps the recent events for all watchers of one user.
//
// A learner checks the user's rights, both when a watch begins and when the feed polls. The store counts all changes of
// users and rights, and that count is called the users' revision. A watcher and its feed each remember the count at
// which they were last checked. The watcher may use the feed's events only while the two counts are equal. If its own
// count is lower, it reads from a learner, which checks its rights again. If it is higher, it waits for the feed.
type Watcher struct {
	Watch
	set                 *WatchSet
	seesHiddenKeys      bool // it gets the events of hidden keys too
	deliveredInRevision int  // changes of the revision w.next that were delivered in parts
	lacksValues         bool // the feed's events lack values that it needs (see wanted.go)

	// The feed's mu guards the rest.
	state watcherState
	index int // its position in its watcherGroup
	// next is the first revision whose events are not delivered yet. It is not advanced while the watcher is idle: an
	// idle watcher has all its events up to the feed's revision, even if next is lower.
	next          kv.Revision
	usersRevision uint64      // the users' revision at which its rights were last checked
	compacted     kv.Revision // the store's compacted revision when the watch began; the feed may have older events
}

type watcherState byte

const (
	idle   watcherState = iota // nothing is to be delivered
	queued                     // in its set's queue, or being served
	parked                     // its usersRevision is above the feed's, and it waits for the feed to catch up
	removed
)

// wants reports whether an event is one that the watcher has asked for.
func (w *Watcher) wants(e *kv.Event) bool {
	if w.seesHiddenKeys {
		return w.Span.Has(e.KV.Key) && !w.excludes(e)
	}
	return w.Span.Shows(e.KV.Key) && !w.excludes(e)
}

func (w *Watch) excludes(e *kv.Event) bool {
	return w.NoPuts && e.Type == kv.PutEvent || w.NoDeletes && e.Type == kv.DeleteEvent
}

// queue schedules a watcher for delivery, unless it is already queued or removed. If it was idle, it has no undelivered
// events below from. The caller must hold the feed's mu.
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
	store *Store
	feed  *feed // nil before the first watcher
	// forStream is set if the set serves a Stream, a watch through the store's own API. Its watchers see hidden keys. A
	// store.WatchLimit counts them and reserves their memory, so the set does neither.
	forStream bool
	// open reserves the watchers' memory in the node's budget for connections and watchers.
	open     budget.Hold
	ready    chan struct{}
	watchers map[*Watcher]bool
	batches  []eventBatch // a buffer for Next
	events   [1]kv.Event  // a buffer for a delivery of one event

	// The feed's mu guards the rest.
	queue   []*Watcher
	pending int // watchers that are queued or parked
}

// NewWatchSet makes an empty set. It must be closed.
func (s *Store) NewWatchSet() *WatchSet {
	return &WatchSet{store: s, ready: make(chan struct{}, 1), watchers: map[*Watcher]bool{},
		open: budget.Hold{Account: s.Budget.Open}}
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
func (s *WatchSet) Add(ctx context.Context, by Caller, watch Watch) (*Watcher, kv.Revision, error) {
	ctx, cancel := s.contextUntilFeedEnds(ctx)
	defer cancel()
	q := &Query{Kind: QueryStatus, Span: watch.Span}
	fresh := Serializable
	if watch.From == 0 {
		fresh = PreferCaughtUp // otherwise a restarted learner's replay would look like new events
	}
	a, err := s.store.Ask(ctx, by, fresh, q)
	if serve.CodeOf(err) == kv.FailDenied { // the right may be newer than that state
		a, err = s.store.Ask(ctx, by, Latest, q)
	}
	if err != nil {
		return nil, 0, cmp.Or(s.feedError(), err)
	}
	// All watchers of a set share the feed of one user. The same caller has another identity only if it has had to log
	// in again.
	if s.feed != nil && s.feed.user != feedUserOf(by) {
		return nil, 0, &serve.Error{Code: kv.FailUnauthenticated, Detail: "the login has changed during the watch"}
	}
	// Reserve the watcher's memory in the caller's name. Refuse the watch if there is no room now.
	s.open.Caller = by.Name()
	if !s.store.Budget.TryFairly(by.User, func() bool { return s.open.Try(watch.bytes()) }) {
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

// feedError returns the error with which the set's feed has ended, or nil.
func (s *WatchSet) feedError() error {
	if s.feed == nil {
		return nil
	}
	s.feed.mu.Lock()
	defer s.feed.mu.Unlock()
	return s.feed.err
}

// add begins a watch. a is a learner's answer to QueryStatus for the watch's span, which shows that the caller may
// read it.
func (s *WatchSet) add(by Caller, watch Watch, a *Answer) *Watcher {
	if s.feed == nil {
		s.feed = s.store.joinFeed(by, a)
	}
	w := &Watcher{Watch: watch, set: s, next: watch.From, usersRevision: a.UsersRevision, compacted: a.Compacted}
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

// Next returns the next delivery; its Watcher is nil if there is none. An error ends the whole set.
//
// The delivery's memory is reserved until the next call, with the ticket of ctx. A ticket holds one request's
// reservations in the node's memory budget, in which callers take turns by name.
func (s *WatchSet) Next(ctx context.Context) (d Delivery, _ error) {
	t := budget.TicketOf(ctx)
	// s.next may change the ticket's caller with JoinHost. Restore the present name on return.
	defer t.SetCaller(t.Caller())
	// If s.next fails because the budget has no room for its delivery, Fit waits for that room and calls it again.
	err := t.Fit(ctx, func() (err error) {
		d, err = s.next(ctx, t)
		return err
	})
	// With no events to send, release the reservation at once.
	if len(d.Events) == 0 {
		t.DropAnswer()
	}
	return d, err
}

// next makes one attempt at a delivery. It serves the first queued watcher from the feed's recent events. It reads a
// learner's history instead if the watcher's rights must be checked again, if its next revision is older than the
// feed's events or may be compacted, if it is in the middle of a revision, or if the feed lacks values that it needs.
//
// Before a delivery that may be large, next calls t.JoinHost. The budget then treats all connections from the caller's
// host as one caller, so that a host's stalled watchers cannot fill the memory by reconnecting.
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
	// The watcher becomes idle if these batches reach the feed's revision. Otherwise it queues again for the rest.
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
				// b.wanted lists the values that the feed asked for, or is nil if it got all. Note if this event lacks
				// one that the watcher needs.
				w.lacksValues = w.lacksValues || b.wanted != nil && b.wanted.Omits(e, w.needsValues(), w.Prev)
				d.Events = append(d.Events, *e)
			}
		}
	}
	clear(s.batches)
	size := eventsBytes(d.Events)
	if size > budget.LargeBytes/2 {
		t.JoinHost()
	}
	// WholeAnswer reserves memory for the events, and fails if there is no room now. In that case, or if values are
	// missing, deliver nothing and queue the watcher again.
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

// pop returns the first queued watcher that can be served, or nil if there is none. It parks a watcher that has seen a
// change of users or rights which the feed has not seen yet, unless the watcher is in the middle of a revision. The
// feed queues all watchers again when it sees the change.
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
// revision of at least minimum. If the feed has not reached minimum, Ready signals when the feed advances.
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
