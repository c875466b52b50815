package store_test

import (
	"context"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"paxos/internal/kv"
	"paxos/internal/node/serve"
	"paxos/internal/store"
	"paxos/internal/store/storetest"
	"paxos/test/support/testutil"
)

func newMemoryStore(t *testing.T) *store.Store {
	s, _ := storetest.New(t)
	return s
}

// putAndAwaitFeed writes a key, and waits until the set's feed has the event.
func putAndAwaitFeed(t *testing.T, s *store.Store, set *store.WatchSet, value string) kv.Revision {
	t.Helper()
	put := kv.Txn{Then: []kv.Op{{Put: &kv.Put{Key: "k", Value: value}}}}
	result, err := s.Txn(t.Context(), store.Caller{}, store.Latest, put)
	testutil.Must(t, err)
	set.AwaitFeed(t.Context(), result.Revision)
	return result.Revision
}

func newWatcher(t *testing.T, s *store.Store, from kv.Revision) (*store.WatchSet, *store.Watcher) {
	set := s.NewWatchSet()
	t.Cleanup(set.Close)
	w, _, err := set.Add(t.Context(), store.Caller{}, store.Watch{Span: kv.Span{Key: "k"}, From: from})
	testutil.Must(t, err)
	return set, w
}

// deliverAll returns the revisions of all events that the set has now.
func deliverAll(t *testing.T, set *store.WatchSet) (revisions []kv.Revision) {
	for {
		d, err := set.Next(t.Context())
		if testutil.Must(t, err, d.Err); d.Watcher == nil {
			return revisions
		}
		for _, e := range d.Events {
			revisions = append(revisions, e.KV.Mod)
		}
	}
}

// The feed keeps only recent events. A watcher that starts just before, at or after the oldest of them must get every
// event once, from the learner's history or from the feed.
func TestWatcherResumesAroundTheOldestRevisionOfTheFeed(t *testing.T) {
	s := newMemoryStore(t)
	writerSet, _ := newWatcher(t, s, 0)
	var last kv.Revision
	for range 8 {
		last = putAndAwaitFeed(t, s, writerSet, strings.Repeat("v", store.RecentBytes/8))
	}
	oldest := writerSet.OldestInFeed()
	if oldest < 4 {
		t.Fatalf("the feed still has revision %d", oldest)
	}
	for from := oldest - 2; from <= oldest+1; from++ {
		set, _ := newWatcher(t, s, from)
		if got := deliverAll(t, set); len(got) != int(last-from+1) || got[0] != from {
			t.Errorf("watch from %d (the feed has %d to %d) got revisions %v", from, oldest, last, got)
		}
	}
}

func TestProgressWaitsForUndeliveredEvents(t *testing.T) {
	s := newMemoryStore(t)
	set, w := newWatcher(t, s, 0)
	deliverAll(t, set)
	written := putAndAwaitFeed(t, s, set, "v")
	if revision, ok := set.Progress(0); ok {
		t.Errorf("Progress = %d before the event of revision %d was delivered", revision, written)
	}
	if revision, ok := set.ProgressOf(w); ok {
		t.Errorf("ProgressOf = %d before the event of revision %d was delivered", revision, written)
	}
	deliverAll(t, set)
	all, allOK := set.Progress(written)
	if own, ok := set.ProgressOf(w); !allOK || !ok || all != written || own != written {
		t.Errorf("after delivering %d: Progress = %d, %v; ProgressOf = %d, %v", written, all, allOK, own, ok)
	}
}

func TestFeedOutlivesItsLastSetUntilItsPollEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newMemoryStore(t)
		watchBriefly := func() context.Context {
			set := s.NewWatchSet()
			defer set.Close()
			_, _, err := set.Add(t.Context(), store.Caller{}, store.Watch{Span: kv.Span{Key: "k"}})
			testutil.Must(t, err)
			synctest.Wait() // the feed polls now
			return set.FeedContext()
		}
		first := watchBriefly()
		if watchBriefly() != first || first.Err() != nil {
			t.Error("the feed ended during its poll")
		}
		_, err := s.DoWithRetries(t.Context(), store.Caller{}, kv.Txn{Then: []kv.Op{{Put: &kv.Put{Key: "k"}}}})
		testutil.Must(t, err)
		if synctest.Wait(); first.Err() == nil || watchBriefly() == first {
			t.Error("the unused feed goes on after its poll")
		}
	})
}

// blockingSource lets a read see its state, and then holds its answer until the test sends on release.
type blockingSource struct {
	store.Querier
	reads   atomic.Int32
	release chan struct{}
}

func (h *blockingSource) Query(ctx context.Context, read store.Read, q *store.Query) (store.Answer, error) {
	a, err := h.Querier.Query(ctx, read, q)
	h.reads.Add(1)
	<-h.release
	return a, err
}

func TestLoneReadThatOutlastsItsCallerReportsNoAnswer(t *testing.T) {
	s := newMemoryStore(t)
	ctx, cancel := context.WithCancel(t.Context())
	s.Querier = cancellingSource{cancel}
	if _, err := s.Ask(ctx, store.Caller{}, store.Latest, &store.Query{}); serve.CodeOf(err) != serve.NoAnswer {
		t.Errorf("Ask = %v, want %s, as for a shared read", err, serve.NoAnswer)
	}
}

// cancellingSource ends the caller's context, and fails.
type cancellingSource struct{ cancel context.CancelFunc }

func (c cancellingSource) Query(context.Context, store.Read, *store.Query) (store.Answer, error) {
	c.cancel()
	return store.Answer{}, &serve.Error{Code: serve.NoLearner}
}

func TestCallersShareOneReadThatBeginsAfterThem(t *testing.T) {
	const callers = 100
	s := newMemoryStore(t)
	source := &blockingSource{Querier: s.Querier, release: make(chan struct{})}
	s.Querier = source
	var running sync.WaitGroup
	ask := func(keys int) {
		a, err := s.Ask(t.Context(), store.Caller{}, store.Latest, store.RangeQuery(&kv.Range{Span: kv.Prefix("k")}))
		if err != nil || a.Responses[0].Count != keys {
			t.Errorf("%+v, %v; want %d keys", a.Responses, err, keys)
		}
	}
	running.Go(func() { ask(0) })
	testutil.Until(t, "the first read has its state", func() bool { return source.reads.Load() == 1 })
	_, err := s.DoWithRetries(t.Context(), store.Caller{}, kv.Txn{Then: []kv.Op{{Put: &kv.Put{Key: "k"}}}})
	testutil.Must(t, err)
	for range callers {
		running.Go(func() { ask(1) })
	}
	testutil.Until(t, "all wait for the next read", func() bool { return s.WaitingReaders() == callers })
	close(source.release)
	if running.Wait(); source.reads.Load() != 2 {
		t.Errorf("the learner got %d reads, want 2", source.reads.Load())
	}
}
