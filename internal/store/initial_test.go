package store_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"paxos/internal/kv"
	"paxos/internal/store"
	"paxos/internal/store/storetest"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// A mirror built from the initial keys and the later changes equals the store at every revision, whenever it begins and
// however slow it is.
func TestAMirrorEqualsTheStoreAtEveryRevision(t *testing.T) {
	s, r := storetest.New(t)
	seed := testutil.Seed(t)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	workload, err := storetest.NewWorkload(ctx, s, seed)
	testutil.Must(t, err)
	var running sync.WaitGroup
	starts := make([]int, 12)
	for i := range starts {
		m := &storetest.Mirror{Workload: workload}
		if i%3 != 0 {
			m.Slow = rand.New(rand.NewPCG(seed, uint64(i)))
		}
		running.Go(func() {
			err := errors.New("the watch never started")
			for tries := 0; tries == 0 || store.IsCompacted(err); tries++ {
				err = runWatch(ctx, r, initialWatch(storetest.MirroredPrefix), m)
			}
			if !errors.Is(err, storetest.ErrMirrored) {
				t.Errorf("mirror %d: %v", i, err)
			}
			starts[i] = m.Starts
		})
	}
	if err := workload.Run(ctx, 2000); err != nil {
		t.Error(err)
	}
	running.Wait()
	if slices.Max(starts) < 2 {
		t.Errorf("initial states per mirror = %v, want a compaction to force a second one", starts)
	}
}

// initialWatch returns a subscription that begins with the current keys of a prefix.
func initialWatch(prefix string) store.Subscription {
	return store.Subscription{Watch: store.Watch{Span: kv.Prefix(prefix)}, Initial: true}
}

// runWatch sends changes to a sink until ctx ends or the sink fails.
func runWatch(ctx context.Context, r *store.Reader, sub store.Subscription, to store.WatchSink) error {
	w, err := store.NewAtLearner(r).Subscribe(ctx, sub)
	if err != nil {
		return err
	}
	return w.Follow(ctx, to)
}

// recordingSink is a sink that records the parts of the initial state, and calls onMessage for each part and each
// change.
type recordingSink struct {
	parts     []store.InitialPart
	onMessage func(what string) error
}

func (w *recordingSink) InitialState(p store.InitialPart) error {
	w.parts = append(w.parts, p)
	return w.onMessage(string(p.Kind))
}

func (w *recordingSink) Changes(events []kv.Event) error {
	return w.onMessage("change " + events[0].KV.Key)
}

func (*recordingSink) Progress(kv.Revision, paxos.NodeID) error { return nil }

// watchWithInitialState runs a watch that begins with the initial keys, until the sink ends it or testutil.Patience has
// passed.
func watchWithInitialState(t *testing.T, r *store.Reader, w store.Subscription, to store.WatchSink) error {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), testutil.Patience)
	defer cancel()
	return runWatch(ctx, r, w, to)
}

// putAndCompact writes a key, and compacts the history before that write.
func putAndCompact(t *testing.T, s *store.Store, key string) error {
	t.Helper()
	done, err := s.Put(t.Context(), store.Call{}, key, nil)
	if err == nil {
		_, err = s.Do(t.Context(), store.Call{}, kv.Compact{Revision: done.Revision})
	}
	return err
}

func TestLargeInitialKeysComeOneByOne(t *testing.T) {
	s, r := storetest.New(t)
	for i := range 5 {
		if _, err := s.Put(t.Context(), store.Call{}, fmt.Sprint("k", i), make([]byte, 700<<10)); err != nil {
			t.Fatal(err)
		}
	}
	w := &recordingSink{onMessage: func(what string) error {
		if what == "end" {
			return errStopWatch
		}
		return nil
	}}
	err := watchWithInitialState(t, r, initialWatch("k"), w)
	if !errors.Is(err, errStopWatch) || len(w.parts) != 7 {
		t.Fatalf("watch sent %d parts and ended with %v, want 7 parts", len(w.parts), err)
	}
	for i, p := range w.parts[1:6] {
		if p.Revision != 6 || len(p.Keys) != 1 || p.Keys[0].Key != fmt.Sprint("k", i) {
			t.Errorf("part %d has %d keys of revision %d", i, len(p.Keys), p.Revision)
		}
	}
}

func TestWatchFailsIfInitialKeysAreAlwaysCompacted(t *testing.T) {
	s, r := storetest.New(t)
	if _, err := storetest.NewWorkload(t.Context(), s, 0); err != nil {
		t.Fatal(err)
	}
	starts := 0
	w := &recordingSink{onMessage: func(what string) error {
		if what == "begin" {
			starts++
		}
		return putAndCompact(t, s, "other")
	}}
	err := watchWithInitialState(t, r, initialWatch(storetest.MirroredPrefix), w)
	if !store.IsCompacted(err) || starts != 3 {
		t.Errorf("watch started %d times and ended with %v, want 3 times and compacted", starts, err)
	}
}

func TestWatchResumesOrResendsInitialKeys(t *testing.T) {
	s, r := storetest.New(t)
	first, err := s.Put(t.Context(), store.Call{}, "k", nil)
	testutil.Must(t, err)
	for _, want := range []string{"change k", "begin keys end"} {
		var got []string
		w := &recordingSink{onMessage: func(what string) error {
			got = append(got, what)
			if what == "end" || strings.HasPrefix(what, "change") {
				return errStopWatch
			}
			return nil
		}}
		again := initialWatch("k")
		again.From, again.Resumed = first.Revision, true
		if err := watchWithInitialState(t, r, again, w); !errors.Is(err, errStopWatch) ||
			strings.Join(got, " ") != want {
			t.Errorf("watch sent %q, want %q; it ended with %v", got, want, err)
		}
		testutil.Must(t, putAndCompact(t, s, "k2"))
	}
}
