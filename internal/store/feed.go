package store

import (
	"context"
	"slices"
	"sort"
	"sync"
	"sync/atomic"
	"time"

	"paxos/internal/base/budget"
	"paxos/internal/kv"
	"paxos/internal/node/serve"
	"paxos/internal/security/tokens"
	"paxos/paxos"
)

const (
	// recentBytes is about how many bytes of recent events a feed keeps. eventOverhead is added for each event.
	recentBytes   = 4 << 20
	eventOverhead = 128
	// compactWait is how long a compaction waits for feeds that are behind it.
	compactWait = time.Second
)

// feeds has the feeds of one node. Each user who watches has a feed of their own, because a learner returns only the
// events that the user may read.
type feeds struct {
	mu     sync.Mutex
	byUser map[feedUser]*feed
	count  int // the number of watchers in all feeds
}

// feedUser is what the watchers of a feed have in common. It has all that a learner checks, so that the end of a
// credential ends exactly the watchers that rest on it.
type feedUser struct {
	kv.Identity
	tokenKey tokens.KeyID
}

func feedUserOf(by Caller) feedUser { return feedUser{by.Identity, by.TokenKey} }

// A feed polls a learner for all events, keeps the recent ones, and queues the watchers that they affect, so that each
// watcher's goroutine delivers them. It never waits for a watcher: a slow watcher reads the history at a learner until
// it has caught up with the recent events.
//
// If the learners keep their values on disk, loading a value is costly. The feed then asks only for the values that its
// watchers want (see wanted.go).
type feed struct {
	store *Store
	user  feedUser
	ctx   context.Context // ends with the feed
	stop  context.CancelFunc
	sets  int // the number of WatchSets (the watchers that one goroutine serves) that use the feed; guarded by feeds.mu

	// mu guards the fields below, and the feed's watchers and WatchSets.
	mu sync.Mutex
	// caller is the caller of the newest watcher. The feed polls with its token.
	caller        Caller
	err           error        // why the feed has ended
	revision      kv.Revision  // the feed has all events up to this revision
	usersRevision uint64       // the count of changes of users and rights when the events were read
	firstRecent   kv.Revision  // recent has all events from this revision on
	learner       paxos.NodeID // the learner that answered last
	// recent holds the latest events, oldest first, and bytes is their size.
	recent   []eventBatch
	bytes    int
	reserved budget.Hold               // the memory reserved for recent
	keys     map[kv.Span]*watcherGroup // the watchers of a single key; ranges has all others
	ranges   map[kv.Span]*watcherGroup
	waiting  map[*WatchSet]bool // woken at the next revision, whichever keys it changes
	advanced chan struct{}      // if not nil, it is closed at the next revision

	onDisk          bool    // a learner has reported that values are on disk
	wanted          *Wanted // the keys whose values the learner must load; nil until a poll with onDisk
	watchers        int
	removedWatchers int // the number of watchers removed since wanted was last rebuilt
}

// eventBatch holds the events of whole revisions. It never changes.
type eventBatch struct {
	events []kv.Event
	last   kv.Revision
	bytes  int
	wanted *Wanted // which values the events include; nil for all
}

// watcherGroup holds the watchers of one span.
type watcherGroup struct {
	watchers []*Watcher
	queuedAt kv.Revision // the first revision of the last batch that affected them
}

// joinFeed returns the caller's feed, and starts it if there is none. after is a learner's answer, and a new feed
// begins with the revision that follows that answer's. The caller must call leave when it no longer needs the feed.
func (s *Store) joinFeed(by Caller, after *Answer) *feed {
	s.feeds.mu.Lock()
	defer s.feeds.mu.Unlock()
	f := s.feeds.byUser[feedUserOf(by)]
	if f == nil {
		ctx, stop := context.WithCancel(s.Life)
		f = &feed{
			store:         s,
			user:          feedUserOf(by),
			ctx:           ctx,
			learner:       after.Source.Learner,
			stop:          stop,
			caller:        by,
			reserved:      budget.Hold{Account: s.Budget.Open, Caller: by.Name()},
			revision:      after.Revision,
			usersRevision: after.UsersRevision,
			onDisk:        after.OnDisk,
			firstRecent:   after.Revision + 1,
			keys:          map[kv.Span]*watcherGroup{},
			ranges:        map[kv.Span]*watcherGroup{},
			waiting:       map[*WatchSet]bool{},
		}
		s.feeds.byUser[f.user] = f
		go f.run()
	}
	f.sets++
	return f
}

// leave undoes one joinFeed. It does not interrupt the feed's poll, even for the last WatchSet: that would close the
// connection to the learner, and the next watch would have to open a new one.
func (f *feed) leave() {
	f.store.feeds.mu.Lock()
	defer f.store.feeds.mu.Unlock()
	f.sets--
}

// stopIfUnused stops a feed that has no WatchSet, and reports whether it did.
func (f *feed) stopIfUnused() bool {
	f.store.feeds.mu.Lock()
	defer f.store.feeds.mu.Unlock()
	if f.sets == 0 {
		f.unregister()
	}
	return f.sets == 0
}

// unregister stops a feed, so that the next caller gets a new one. The caller must hold feeds.mu.
func (f *feed) unregister() {
	f.stop()
	delete(f.store.feeds.byUser, f.user)
}

// run polls and applies the answers, until a poll fails or the feed is unused after one.
func (f *feed) run() {
	defer f.reserved.Release()
	// Before this version, a token does not tell a learner its certificate, so a revocation would not end the feed.
	isProvisional := func() bool { return f.store.Version() < paxos.CredentialsVersion }
	needsNewToken := f.user.Credential.Certificate != kv.Fingerprint{} && isProvisional()
	for limit := f.store.CutOffAfter(); !f.stopIfUnused(); {
		a, wanted, err := f.poll(limit)
		// If a watcher was added during the poll and needs more values, poll again, so that it need not read the
		// history.
		if err == nil && f.missesValues(a.Events, wanted) {
			a, wanted, err = f.poll(limit)
		}
		if needsNewToken && !isProvisional() {
			err = &serve.Error{Code: kv.FailUnauthenticated, Detail: "the cluster's version has risen during the watch"}
		}
		if err != nil {
			f.fail(err)
			return
		}
		f.applyAnswer(&a, wanted)
		limit = f.limitAfter(&a)
	}
}

// limitAfter returns how long the poll after the answer a may take before the node counts as cut off from the cluster.
// A learner that can receive but not send still learns for some seconds after a network cut, so the cut may be older
// than a. The age of a is the time since a quorum last confirmed the learner's state. As far as that age exceeds a
// quarter of the full limit, it is subtracted from the limit, but two fifths of the limit always remain.
func (f *feed) limitAfter(a *Answer) time.Duration {
	full := f.store.CutOffAfter()
	if age := a.Age(); age != unknownAge {
		return min(full, max(full+full/4-age, full*2/5))
	}
	return full
}

// poll asks learners for the next events, within a time limit. It also returns which values it has asked for. An answer
// either advances the feed, or is confirmed by a quorum (see QueryFeed). So a node that is cut off gets no answer, and
// never mistakes the cut for an idle store.
func (f *feed) poll(limit time.Duration) (Answer, *Wanted, error) {
	options := queryOptions{fresh: Serializable, timeout: RetryLimit, lackedSlot: new(atomic.Bool)}
	ctx, cancel := f.store.contextUntilCutOff(f.ctx, func() time.Duration {
		// A learner that lacks a slot gets the shorter limit BehindAfter. If it were merely slow, it would have
		// answered with a new revision.
		if options.lackedSlot.Load() {
			return min(limit, f.store.BehindAfter())
		}
		return limit
	})
	defer cancel()
	for {
		f.mu.Lock()
		q := &Query{Kind: QueryFeed, Revision: f.revision + 1, UsersRevision: f.usersRevision, Prev: true}
		options.by, q.Wanted = f.caller, f.currentWanted()
		f.mu.Unlock()
		a, err := f.store.askUnshared(ctx, options, q)
		switch {
		case f.ctx.Err() != nil:
			return a, nil, &serve.Error{Code: serve.Stopping, Detail: "the node is stopping"}
		case err == nil || IsUnauthenticated(err):
			return a, q.Wanted, err
		case ctx.Err() != nil:
			return a, nil, context.Cause(ctx)
		}
		f.store.pause(ctx)
	}
}

// fail ends all watchers of the feed with an error.
func (f *feed) fail(err error) {
	f.store.feeds.mu.Lock()
	defer f.store.feeds.mu.Unlock()
	f.mu.Lock()
	defer f.mu.Unlock()
	f.err = err
	f.unregister()
	f.queueAll()
}

// applyAnswer applies an answer to QueryFeed, and wakes the watchers that it affects.
func (f *feed) applyAnswer(a *Answer, wanted *Wanted) {
	keys := make([]string, len(a.Events))
	for i := range a.Events {
		keys[i] = a.Events[i].KV.Key
	}
	slices.Sort(keys)
	f.mu.Lock()
	defer f.mu.Unlock()
	switch {
	// After a gap in the events or a change of rights, each watcher must read the history, under its current rights.
	case a.Gap || a.UsersRevision != f.usersRevision:
		f.queueAll()
		f.usersRevision, f.firstRecent, f.recent, f.bytes = a.UsersRevision, a.Next, nil, 0
		f.reserved.Release()
	case len(keys) > 0:
		f.addBatch(eventBatch{a.Events, a.Next - 1, EventsSize(a.Events) + eventOverhead*len(a.Events), wanted})
		f.queueAffected(keys)
	}
	f.revision, f.learner, f.onDisk = a.Next-1, a.Source.Learner, f.onDisk || a.OnDisk
	for set := range f.waiting {
		set.wake()
	}
	clear(f.waiting)
	if f.advanced != nil {
		close(f.advanced)
		f.advanced = nil
	}
}

// addBatch adds a batch to the recent events, and drops old ones. Other users' feeds need memory too, so a feed keeps
// no more than a quarter of what is free in the budget for connections and watchers. The newest batch always stays.
func (f *feed) addBatch(b eventBatch) {
	f.reserved.Force(int64(b.bytes))
	_, free := f.reserved.Account.Room()
	f.recent, f.bytes = append(f.recent, b), f.bytes+b.bytes
	for int64(f.bytes) > min(recentBytes, free/4) && len(f.recent) > 1 {
		f.reserved.Return(int64(f.recent[0].bytes))
		f.firstRecent, f.bytes = f.recent[0].last+1, f.bytes-f.recent[0].bytes
		f.recent[0] = eventBatch{}
		f.recent = f.recent[1:]
	}
}

// queueAffected queues the watchers whose spans contain one of the sorted keys of the next batch.
func (f *feed) queueAffected(keys []string) {
	queue := func(g *watcherGroup) {
		if g != nil && g.queuedAt != f.revision+1 {
			g.queuedAt = f.revision + 1
			for _, w := range g.watchers {
				w.queue(f.revision + 1)
			}
		}
	}
	for _, key := range keys {
		queue(f.keys[kv.Span{Key: key}])
	}
	// A span whose End is "\x00" has no upper bound.
	for span, g := range f.ranges {
		if at, _ := slices.BinarySearch(keys, span.Key); at < len(keys) && (span.End == "\x00" || keys[at] < span.End) {
			queue(g)
		}
	}
}

func (f *feed) queueAll() {
	for w := range f.eachWatcher {
		w.queue(f.revision + 1)
	}
}

func (f *feed) eachWatcher(yield func(*Watcher) bool) {
	for _, groups := range []map[kv.Span]*watcherGroup{f.keys, f.ranges} {
		for _, g := range groups {
			for _, w := range g.watchers {
				if !yield(w) {
					return
				}
			}
		}
	}
}

// appendBatchesSince appends recent batches from a revision on, up to about the given bytes. It also returns the
// revision after them.
func (f *feed) appendBatchesSince(list []eventBatch, from kv.Revision, bytes int) (_ []eventBatch, next kv.Revision) {
	at := sort.Search(len(f.recent), func(i int) bool { return f.recent[i].last >= from })
	for _, b := range f.recent[at:] {
		if len(list) > 0 && bytes < b.bytes {
			return list, list[len(list)-1].last + 1
		}
		list, bytes = append(list, b), bytes-b.bytes
	}
	return list, max(from, f.revision+1)
}

// groupsOf returns the map for the watchers of a span: f.keys if the span is a single key, and otherwise f.ranges.
func (f *feed) groupsOf(span kv.Span) map[kv.Span]*watcherGroup {
	if span.End == "" {
		return f.keys
	}
	return f.ranges
}

// add adds a watcher to the group of its span. The caller must hold f.mu.
func (f *feed) add(w *Watcher) {
	groups := f.groupsOf(w.Span)
	g := groups[w.Span]
	if g == nil {
		g = &watcherGroup{}
		groups[w.Span] = g
	}
	w.index, g.watchers = len(g.watchers), append(g.watchers, w)
	if f.watchers++; f.wanted != nil {
		f.wanted = addWanted(*f.wanted, &w.Watch)
	}
}

// remove removes a watcher from its group. The caller must hold f.mu.
func (f *feed) remove(w *Watcher) {
	f.watchers, f.removedWatchers = f.watchers-1, f.removedWatchers+1
	groups := f.groupsOf(w.Span)
	g := groups[w.Span]
	last := len(g.watchers) - 1
	g.watchers[last].index, g.watchers[w.index] = w.index, g.watchers[last]
	g.watchers[last] = nil
	if g.watchers = g.watchers[:last]; last == 0 {
		delete(groups, w.Span)
	}
}

// Compact discards the history below a revision. It first waits for this node's feeds to reach that revision, so that a
// compaction right after a write does not end a watcher that keeps up.
func (s *Store) Compact(ctx context.Context, by Caller, revision kv.Revision) (kv.Result, error) {
	s.feeds.mu.Lock()
	all := make([]*feed, 0, len(s.feeds.byUser))
	for _, f := range s.feeds.byUser {
		all = append(all, f)
	}
	s.feeds.mu.Unlock()
	waiting, cancel := context.WithTimeout(ctx, compactWait)
	defer cancel()
	for _, f := range all {
		f.await(waiting, min(revision, s.Revision()))
	}
	return s.DoWithRetries(ctx, by, kv.Compact{Revision: revision})
}

// await waits until the feed has a revision, or ctx ends.
func (f *feed) await(ctx context.Context, revision kv.Revision) {
	for ctx.Err() == nil {
		f.mu.Lock()
		if f.advanced == nil {
			f.advanced = make(chan struct{})
		}
		reached, advanced := f.revision >= revision, f.advanced
		f.mu.Unlock()
		if reached {
			return
		}
		select {
		case <-advanced:
		case <-ctx.Done():
		}
	}
}
