package store_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"paxos/internal/kv"
	"paxos/internal/node/serve"
	"paxos/internal/store"
	"paxos/internal/store/storetest"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

func TestFullLoopRefusesACommandAndReleasesItsRoom(t *testing.T) {
	s, _ := storetest.New(t)
	defer blockLoop(t, s)()
	fill := paxos.Envelope{To: s.Settings.ID, Message: paxos.AskRead{}}
	for s.Loop.TryAsk(fill, func(paxos.Envelope, error) {}) == nil {
	}
	ctx, call := t.Context(), store.Call{Timeout: 20 * time.Millisecond}
	for name, write := range map[string]func() error{
		"Put": func() error { _, err := s.Put(ctx, call, "a", []byte("1")); return err },
		"Write": func() error {
			_, err := s.Write(ctx, call, store.Write{Op: kv.Op{Delete: &kv.Delete{Span: kv.Span{Key: "a"}}}})
			return err
		},
		"Send": func() error { _, err := s.Send(ctx, call, "x", false); return err },
		"Do":   func() error { _, err := s.Do(ctx, call, kv.Txn{}); return err },
		"Acquire": func() error {
			_, err := s.Acquire(ctx, call, store.Acquire{Acquire: kv.Acquire{Name: "l"}})
			return err
		},
		"Start": func() error {
			request, err := s.Check(store.Call{}, kv.Append("x"))
			if err != nil {
				return err
			}
			p, done := &store.Pending{Request: request}, make(chan struct{})
			s.Start(ctx, p, call, func() { close(done) })
			<-done
			_, err = p.SendResult()
			return err
		},
	} {
		var e *serve.Error
		if err := write(); !errors.As(err, &e) || e.Code != serve.NotApplied ||
			e.Detail != "too many commands are waiting" {
			t.Errorf("%s = %#v, want a refusal for overload", name, err)
		}
		if waiting := s.InflightBytes(); waiting != 0 {
			t.Errorf("after %s, %d bytes are in flight, want 0", name, waiting)
		}
	}
}

// countingSink counts the changes that a watch delivers.
type countingSink struct {
	want int
	done chan struct{}
}

func (s *countingSink) Changes(events []kv.Event) error {
	if s.want -= len(events); s.want == 0 {
		close(s.done)
	}
	return nil
}

func (*countingSink) Progress(kv.Revision, paxos.NodeID) error { return nil }

func (*countingSink) InitialState(store.InitialPart) error { return nil }

// A write causes no work in the loop for each watch or wait for a lock, however many there are.
func TestWatchesAndWaitsCostTheLoopNothing(t *testing.T) {
	const waiting, writes = 1000, 50
	s, r := storetest.New(t)
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	feed := store.NewAtLearner(r)
	watch := func(span kv.Span, to store.WatchSink) {
		w, err := feed.Subscribe(ctx, store.Subscription{Watch: store.Watch{Span: span}})
		if err != nil {
			t.Fatal(err)
		}
		running.Go(func() {
			if err := w.Follow(ctx, to); err != nil {
				t.Error(err)
			}
		})
	}
	for i := range waiting {
		watch(kv.Prefix(fmt.Sprintf("elsewhere/%d/", i)), &countingSink{})
	}
	lock := store.Acquire{Acquire: kv.Acquire{Name: "l", TTL: 60000}, Stay: true, NoWait: true}
	var places [2]store.PlaceResult
	for i := range places {
		var err error
		if places[i], err = s.Acquire(ctx, store.Call{}, lock); err != nil {
			t.Fatal(err)
		}
	}
	held := make(chan store.Place, 1)
	running.Go(func() {
		place, err := awaitLock(ctx, r, feed.Await, places[1].Place)
		if err != nil {
			t.Error(err)
		}
		held <- place
	})
	matching := &countingSink{want: writes, done: make(chan struct{})}
	watch(kv.Prefix("k"), matching)
	testutil.Until(t, "the place waits", func() bool { return feed.Watching() == 2 })
	inspections := s.Loop.Counts().Inspections.Load()
	for range writes {
		if _, err := s.Put(ctx, store.Call{}, "k", []byte("v")); err != nil {
			t.Fatal(err)
		}
	}
	<-matching.done
	// The feed inspects the loop twice per poll.
	if n := s.Loop.Counts().Inspections.Load() - inspections; n > 3*writes {
		t.Errorf("%d inspections of the loop for %d writes", n, writes)
	}
	if _, err := s.Release(ctx, store.Call{}, kv.Release{Name: "l", Token: places[0].Token}); err != nil {
		t.Error(err)
	}
	if place := <-held; !place.Held || place.Token != places[1].Token {
		t.Errorf("second place = %+v, want it to hold the lock", place)
	}
	cancel()
	running.Wait()
	if feed.Watching() != 0 || r.Watches.Count() != 0 {
		t.Errorf("%d watchers and %d waits are left", feed.Watching(), r.Watches.Count())
	}
}

// A place is a caller's entry in the queue of a lock. The first place holds the lock.
func TestPlaceWaitEndsAtItsTimeout(t *testing.T) {
	synctest.Test(t, testPlaceWaitEndsAtItsTimeout)
}

func testPlaceWaitEndsAtItsTimeout(t *testing.T) {
	s, r := storetest.New(t)
	lock := store.Acquire{Acquire: kv.Acquire{Name: "l"}, Stay: true, NoWait: true}
	if _, err := s.Acquire(t.Context(), store.Call{}, lock); err != nil {
		t.Fatal(err)
	}
	second, err := s.Acquire(t.Context(), store.Call{}, lock)
	if err != nil {
		t.Fatal(err)
	}
	begun := time.Now()
	places, _, err := r.Places(t.Context(), store.Read{Timeout: 100 * time.Millisecond},
		store.PlaceQuery{Name: "l", Token: second.Token}, store.NewAtLearner(r).Await)
	place := second.In(places)
	if took := time.Since(begun); err != nil || place.Held || place.Ahead != 1 || took < 100*time.Millisecond ||
		took > 5*time.Second {
		t.Errorf("after %v: place = %+v, %v, want it still second after 100ms", took, place, err)
	}
}

func TestLockPassesToWaitersInTokenOrder(t *testing.T) {
	const users = 300
	s, r := storetest.New(t)
	lock := store.Acquire{Acquire: kv.Acquire{Name: "l", TTL: 3600000}, Stay: true, NoWait: true}
	feed := store.NewAtLearner(r)
	var waits atomic.Int32
	await := func(ctx context.Context, by store.Caller, from kv.Revision, spans ...kv.Span) (kv.Revision, error) {
		waits.Add(1)
		return feed.Await(ctx, by, from, spans...)
	}
	first, err := s.Acquire(t.Context(), store.Call{}, lock)
	if err != nil {
		t.Fatal(err)
	}
	last := first.Token // only the holder touches it
	var running sync.WaitGroup
	for range users {
		running.Go(func() {
			got, err := s.Acquire(t.Context(), store.Call{Timeout: time.Minute}, lock)
			if err == nil {
				got.Place, err = awaitLock(t.Context(), r, await, got.Place)
			}
			if err != nil || !got.Held || got.Token <= last {
				t.Errorf("place = %+v, want it held with a token above %d; error %v", got, last, err)
				return
			}
			last = got.Token
			if _, err := s.Release(t.Context(), store.Call{}, kv.Release{Name: "l", Token: got.Token}); err != nil {
				t.Error(err)
			}
		})
	}
	testutil.Until(t, "all wait", func() bool { return r.Watches.Count() == users })
	if _, err := s.Release(t.Context(), store.Call{}, kv.Release{Name: "l", Token: first.Token}); err != nil {
		t.Error(err)
	}
	running.Wait()
	if waits.Load() > users {
		t.Errorf("%d waiters were woken %d times", users, waits.Load())
	}
}

func TestPlaceKeepsWaitingWhenAPlaceAheadIsReleased(t *testing.T) {
	s, r := storetest.New(t)
	feed, lock := store.NewAtLearner(r), store.Acquire{Acquire: kv.Acquire{Name: "l"}, Stay: true, NoWait: true}
	var places [4]store.Place
	for i := range places {
		got, err := s.Acquire(t.Context(), store.Call{}, lock)
		testutil.Must(t, err)
		places[i] = got.Place
	}
	releases := []int{3, 1, 0} // one for each wait
	await := func(ctx context.Context, by store.Caller, from kv.Revision, spans ...kv.Span) (kv.Revision, error) {
		_, err := s.Release(ctx, store.Call{}, kv.Release{Name: "l", Token: places[releases[0]].Token})
		releases = releases[1:]
		at, awaitErr := feed.Await(ctx, by, from, spans...)
		testutil.Must(t, err, awaitErr)
		return at, nil
	}
	if got, err := awaitLock(t.Context(), r, await, places[3]); err != nil || got.Held || got.Ahead != 0 {
		t.Errorf("released place = %+v, %v, want it gone", got, err)
	}
	if got, err := awaitLock(t.Context(), r, await, places[2]); err != nil || !got.Held {
		t.Errorf("third place = %+v, %v, want it held", got, err)
	}
}

// awaitLock waits until the place p holds its lock or has left the queue, and returns its new state.
func awaitLock(ctx context.Context, r *store.Reader, await store.AwaitFunc, p store.Place) (store.Place, error) {
	q := store.PlaceQuery{Queue: kv.Locks, Name: p.Name, Token: p.Token, Brief: true}
	places, _, err := r.Places(ctx, store.Read{Timeout: time.Minute}, q, await)
	return p.In(places), err
}

func TestAwaitSlotNeedsTheLoopOnlyForASlotThatIsNotApplied(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, r := storetest.New(t)
		put, err := s.Put(t.Context(), store.Call{}, "a", nil)
		testutil.Must(t, err)
		synctest.Wait()
		defer blockLoop(t, s)()
		testutil.Must(t, r.AwaitSlot(t.Context(), put.Command.Slot, time.Second))
		if err := r.AwaitSlot(t.Context(), put.Command.Slot+1, time.Second); errorCode(err) != serve.NotAppliedYet {
			t.Errorf("AwaitSlot of the next slot = %v, want %s", err, serve.NotAppliedYet)
		}
	})
}
