package store_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"paxos/internal/kv"
	"paxos/internal/node/serve"
	"paxos/internal/store"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

var anonymous store.Caller

func mustDo(t *testing.T, s *store.Store, by store.Caller, commands ...any) (last kv.Result) {
	t.Helper()
	for _, c := range commands {
		var err error
		if last, err = s.DoWithRetries(t.Context(), by, c); err != nil {
			t.Fatalf("%T: %v", c, err)
		}
	}
	return last
}

func putTxn(key, value string) kv.Txn {
	return kv.Txn{Then: []kv.Op{{Put: &kv.Put{Key: key, Value: value}}}}
}

// drain takes a set's deliveries until its progress has reached a revision. It appends each event's revision, or the
// error code, to got, under the watch's ID.
func drain(t *testing.T, set *store.WatchSet, to kv.Revision, got map[int64][]string) {
	t.Helper()
	for limit := time.After(time.Minute); ; {
		d, err := set.Next(t.Context())
		testutil.Must(t, err)
		for _, e := range d.Events {
			got[d.Watcher.ID] = append(got[d.Watcher.ID], fmt.Sprint(e.KV.Mod))
		}
		if d.Err != nil {
			got[d.Watcher.ID] = append(got[d.Watcher.ID], string(serve.CodeOf(d.Err)))
			set.Remove(d.Watcher)
		}
		if d.Watcher != nil {
			continue
		}
		if _, reached := set.Progress(to); reached {
			return
		}
		select {
		case <-set.Ready():
		case <-limit:
			t.Fatalf("no progress to %d; got %v", to, got)
		}
	}
}

func newSet(t *testing.T, s *store.Store, by store.Caller, watches ...store.Watch) *store.WatchSet {
	set := s.NewWatchSet()
	t.Cleanup(set.Close)
	for _, w := range watches {
		_, _, err := set.Add(t.Context(), by, w)
		testutil.Must(t, err)
	}
	return set
}

// Watchers start at random revisions, and repeatedly fall so far behind that the feed, the node's buffer of recent
// events, no longer has their events.
func TestProgressIsNeverAheadOfEvents(t *testing.T) {
	s, random := newMemoryStore(t), rand.New(rand.NewPCG(testutil.Seed(t), 0))
	keys, large := []string{"a", "b", "b/1", "c"}, strings.Repeat("v", 300<<10)
	spans := []kv.Span{{Key: "a"}, kv.Prefix("b"), kv.Prefix(""), {Key: "none"}}
	set, got, want := newSet(t, s, anonymous), map[int64][]string{}, map[int64][]string{}
	keyAt := []string{"", ""} // the key written at each revision; the first write is 2
	var watches []store.Watch
	for range 400 {
		switch roll := random.IntN(100); {
		case roll < 8 || len(watches) == 0:
			w := store.Watch{ID: int64(len(watches)), Span: spans[random.IntN(len(spans))],
				From: kv.Revision(random.IntN(len(keyAt) + 5))}
			_, current, err := set.Add(t.Context(), anonymous, w)
			testutil.Must(t, err)
			if w.From == 0 {
				w.From = current + 1
			}
			watches = append(watches, w)
		case roll < 13:
			drain(t, set, s.Revision(), got)
			for _, w := range watches {
				want[w.ID] = nil
				for revision := int(max(w.From, 2)); revision < len(keyAt); revision++ {
					if w.Span.Shows(keyAt[revision]) {
						want[w.ID] = append(want[w.ID], fmt.Sprint(revision))
					}
				}
				if !slices.Equal(got[w.ID], want[w.ID]) {
					t.Fatalf("%+v got %v, want %v", w, got[w.ID], want[w.ID])
				}
			}
		default:
			keyAt = append(keyAt, keys[random.IntN(len(keys))])
			mustDo(t, s, anonymous, putTxn(keyAt[len(keyAt)-1], large[:random.IntN(2)*len(large)]))
		}
	}
}

func TestWatcherOfAllKeysSeesNoHiddenKey(t *testing.T) {
	s, got := newMemoryStore(t), map[int64][]string{}
	all := store.Watch{Span: kv.FlatSpan(kv.Prefix("")), From: 1}
	early := newSet(t, s, anonymous, all)
	drain(t, early, s.Revision(), got)
	last := mustDo(t, s, anonymous, kv.Acquire{Name: "l", TTL: 60000}, kv.Flat{Txn: putTxn(kv.Lasting.Key("a"), "")},
		kv.Flat{Txn: putTxn(kv.FlatKey("locks/l"), "")}).Revision
	drain(t, early, last, got)
	all.ID = 1
	drain(t, newSet(t, s, anonymous, all), last, got)
	if want := fmt.Sprintf("map[0:[%d] 1:[%[1]d]]", last); fmt.Sprint(got) != want {
		t.Errorf("got %v, want %s", got, want)
	}
}

func TestRevisionTooLargeForTheFeedReachesItsWatchers(t *testing.T) {
	s := newMemoryStore(t)
	for i := range 10 {
		mustDo(t, s, anonymous, putTxn(fmt.Sprint("k", i), strings.Repeat("v", 1<<20)))
	}
	set, got := newSet(t, s, anonymous, store.Watch{Span: kv.Prefix("k")}), map[int64][]string{}
	drain(t, set, s.Revision(), got)
	drain(t, set, mustDo(t, s, anonymous, kv.Txn{Then: []kv.Op{{Delete: &kv.Delete{Span: kv.Prefix("k")}}}}).Revision,
		got)
	if !slices.Equal(got[0], slices.Repeat([]string{"12"}, 10)) {
		t.Error(got)
	}
}

func TestProgressIsWithheldWhileAWatcherHasEvents(t *testing.T) {
	s := newMemoryStore(t)
	mustDo(t, s, anonymous, putTxn("k", ""))
	if revision, ok := newSet(t, s, anonymous, store.Watch{Span: kv.Span{Key: "k"}, From: 1}).Progress(1); ok {
		t.Errorf("Progress = %d before the put was delivered", revision)
	}
}

// delayedFeedSource is a source that blocks the feed's polls for events until the context released ends.
type delayedFeedSource struct {
	store.Querier
	released context.Context
}

func (l delayedFeedSource) Query(ctx context.Context, read store.Read, q *store.Query) (store.Answer, error) {
	if q.Kind == store.QueryFeed {
		<-l.released.Done()
	}
	return l.Querier.Query(ctx, read, q)
}

func TestCompactionEndsOnlyWatchersBehindIt(t *testing.T) {
	s := newMemoryStore(t)
	released, release := context.WithCancel(t.Context())
	s.Querier = delayedFeedSource{s.Querier, released}
	set, got := newSet(t, s, anonymous, store.Watch{Span: kv.Span{Key: "k"}}), map[int64][]string{}
	drain(t, set, 1, got)
	last := mustDo(t, s, anonymous, putTxn("k", ""), putTxn("k", ""), putTxn("k", "")).Revision
	time.AfterFunc(20*time.Millisecond, release) // keep the feed 20 ms behind the compaction
	_, err := s.Compact(t.Context(), anonymous, last)
	testutil.Must(t, err)
	for _, from := range []int64{3, 4} {
		w := store.Watch{ID: from, Span: kv.Span{Key: "k"}, From: kv.Revision(from)}
		_, _, err := set.Add(t.Context(), anonymous, w)
		testutil.Must(t, err)
	}
	drain(t, set, 4, got)
	if fmt.Sprint(got) != "map[0:[2 3 4] 3:[compacted] 4:[4]]" {
		t.Error(got)
	}
}

func TestWatchersFollowTheRightsOfTheirUser(t *testing.T) {
	s := newMemoryStore(t)
	root, ann := store.Caller{Identity: kv.Identity{User: kv.Root}}, store.Caller{Identity: kv.Identity{User: "ann"}}
	grantRead := func(key string) kv.GrantPermission {
		return kv.GrantPermission{Role: "r", Permission: kv.Permission{Span: kv.Span{Key: key}, Access: kv.MayRead}}
	}
	mustDo(t, s, anonymous, kv.AddUser{Name: kv.Root}, kv.GrantRole{User: kv.Root, Role: kv.Root},
		kv.AddUser{Name: "ann"},
		kv.AddRole{Name: "r"}, kv.GrantRole{User: "ann", Role: "r"}, grantRead("a"), store.EnableUsers())
	set, got := newSet(t, s, ann, store.Watch{Span: kv.Span{Key: "a"}}), map[int64][]string{}
	b := store.Watch{ID: 1, Span: kv.Span{Key: "b"}, From: 2}
	if _, _, err := set.Add(t.Context(), ann, b); serve.CodeOf(err) != kv.FailDenied {
		t.Fatal(err)
	}
	drain(t, set, mustDo(t, s, root, putTxn("a", ""), putTxn("b", "")).Revision, got)
	answer, err := s.Ask(t.Context(), ann, store.Latest, &store.Query{Kind: store.QueryFeed, Revision: 2})
	if err != nil || len(answer.Events) != 1 || answer.Events[0].KV.Key != "a" {
		t.Errorf("ann's feed has %+v, %v", answer.Events, err)
	}
	mustDo(t, s, root, grantRead("b"), kv.RevokePermission{Role: "r", Span: kv.Span{Key: "a"}})
	_, _, err = set.Add(t.Context(), ann, b) // the feed has already skipped the first event of b
	testutil.Must(t, err)
	drain(t, set, mustDo(t, s, root, putTxn("a", ""), putTxn("b", "")).Revision, got)
	if fmt.Sprint(got) != "map[0:[2 permission-denied] 1:[3 5]]" {
		t.Error(got)
	}
}

func appliedSlot(t *testing.T, s *store.Store) paxos.Slot {
	a, err := s.Ask(t.Context(), anonymous, store.Latest, &store.Query{})
	testutil.Must(t, err)
	return a.Applied
}

// The test blocks the loop while the calls start, so that they queue up.
func TestConcurrentCallsShareCommands(t *testing.T) {
	const callers = 200
	s := newMemoryStore(t)
	for id := range kv.LeaseID(callers) {
		mustDo(t, s, anonymous, kv.Grant{ID: id + 1, TTL: paxos.LogTime(id+100) * 1000})
	}
	for name, call := range map[string]func(n int) error{
		"puts": func(n int) error {
			_, err := s.Txn(t.Context(), anonymous, store.Latest, putTxn(fmt.Sprint("\xff", n), "v"))
			return err
		},
		"renewals": func(n int) error {
			r, err := s.Renew(t.Context(), anonymous, []kv.LeaseID{kv.LeaseID(n + 1)})
			if err == nil && r.Responses[0].Count != n+100 {
				err = fmt.Errorf("lease %d got the answer for another lease: %+v", n+1, r)
			}
			return err
		},
	} {
		var begun, ended sync.WaitGroup
		before := appliedSlot(t, s)
		begun.Add(callers)
		testutil.Must(t, s.Loop.Inspect(t.Context(), func() {
			for n := range callers {
				ended.Go(func() {
					begun.Done()
					if err := call(n); err != nil {
						t.Error(err)
					}
				})
			}
			begun.Wait()
		}))
		ended.Wait()
		if slots := appliedSlot(t, s) - before; slots > callers/4 {
			t.Errorf("%d %s took %d commands", callers, name, slots)
		}
	}
}

// flakySource fails the first queries, and records the store.Read of the latest query.
type flakySource struct {
	store.Querier
	failures int
	last     store.Read
}

func (f *flakySource) Query(ctx context.Context, read store.Read, q *store.Query) (store.Answer, error) {
	if f.last, f.failures = read, f.failures-1; f.failures >= 0 {
		return store.Answer{}, &serve.Error{Code: serve.NoLearner}
	}
	return f.Querier.Query(ctx, read, q)
}

func TestReadRetriesWithoutLearnersAndSeesTheNodesWrites(t *testing.T) {
	s := newMemoryStore(t)
	source := &flakySource{Querier: s.Querier, failures: 3}
	s.Querier = source
	mustDo(t, s, anonymous, putTxn("k", "v"))
	a, err := s.Ask(t.Context(), anonymous, store.Serializable, store.RangeQuery(&kv.Range{Span: kv.Span{Key: "k"}}))
	if err != nil || a.Responses[0].Count != 1 || source.last.Seen != a.Applied-1 {
		t.Errorf("Ask = %+v, %v with read options %+v, want the key, and Seen at the put's slot",
			a, err, source.last)
	}
}
