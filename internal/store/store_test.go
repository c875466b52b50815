package store_test

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"paxos/internal/base/codec"
	"paxos/internal/kv"
	"paxos/internal/node/serve"
	"paxos/internal/store"
	"paxos/internal/store/storetest"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// errorCode returns the code of an error, or "" for nil.
func errorCode(err error) serve.Code {
	var e *serve.Error
	if errors.As(err, &e) {
		return e.Code
	}
	if err != nil {
		return serve.Code(err.Error())
	}
	return ""
}

func TestInMemoryStoreReadsBackWrites(t *testing.T) {
	s, r := storetest.New(t)
	ctx := t.Context()
	put, err := s.Put(ctx, store.Call{}, "a", []byte("1"))
	if err != nil || put.Key == nil || put.Key.Version != 1 {
		t.Fatalf("Put = %+v, %v", put, err)
	}
	for _, c := range []store.Consistency{store.Linearizable, store.Stale} {
		got, source, err := r.Key(ctx, store.Read{Freshness: store.Freshness{Consistency: c}}, "a", nil)
		if err != nil || !got.Found || got.KV.Value != "1" || source.Revision != put.Revision {
			t.Errorf("%s: Key = %+v of %+v, %v", c, got, source, err)
		}
	}
	again, err := s.Write(ctx, store.Call{}, store.Write{Op: kv.Op{Put: &kv.Put{Key: "a", Value: "2", Prev: true}}})
	if err != nil || len(again.Prev) != 1 || again.Prev[0].Value != "1" || again.Key.Version != 2 {
		t.Errorf("Write = %+v, %v", again, err)
	}
	sum, err := s.Write(ctx, store.Call{}, store.Write{Op: kv.Op{Increment: &kv.Increment{Key: "a", By: 40}}})
	if err != nil || sum.Key.Value != "42" {
		t.Errorf("Increment = %+v, %v", sum, err)
	}
	deleted, err := s.Write(ctx, store.Call{}, store.Write{Op: kv.Op{Delete: &kv.Delete{Span: kv.Prefix("")}}})
	if err != nil || deleted.Count != 1 {
		t.Errorf("Delete = %+v, %v", deleted, err)
	}
	if got, err := readRange(t, r, kv.Range{Span: kv.Prefix("")}); err != nil || len(got.KVs) != 0 {
		t.Errorf("after the deletion there is %+v, %v", got, err)
	}
}

func readRange(t *testing.T, r *store.Reader, request kv.Range) (kv.RangeResult, error) {
	view, _, err := r.State(t.Context(), store.Read{})
	if err != nil {
		return kv.RangeResult{}, err
	}
	got, fail := view.Range(request)
	if fail != nil {
		return got, store.StateError(view, fail)
	}
	return got, nil
}

func TestErrorCodes(t *testing.T) {
	s, r := storetest.New(t)
	ctx := t.Context()
	put := func(key string, conditions ...kv.Compare) error {
		_, err := s.Write(ctx, store.Call{}, store.Write{Op: kv.Op{Put: &kv.Put{Key: key, Value: "v"}},
			Conditions: store.Conditions{If: conditions}})
		return err
	}
	lease := func(command any) error { _, err := s.Lease(ctx, store.Call{}, command); return err }
	readCompacted := func() error {
		_, err := s.Do(ctx, store.Call{}, kv.Compact{Revision: 2})
		_, read := readRange(t, r, kv.Range{Span: kv.Span{Key: "a"}, Revision: 1})
		return errors.Join(err, read)
	}
	absent := kv.Compare{Span: kv.Span{Key: "a"}, Target: kv.TargetVersion}
	for _, c := range []struct {
		what string
		err  error
		want serve.Code
	}{
		{"a first put", put("a", absent), ""},
		{"a put that requires the key to be absent", put("a", absent), store.ConditionFailed},
		{"a put without a key", put(""), serve.BadRequest},
		{"a key that is too long", put(string(make([]byte, 1<<16))), serve.TooLarge},
		{"a renewal of an unknown lease", lease(kv.KeepAlive{ID: 7}), store.NoLease},
		{"a read of a compacted revision", readCompacted(), kv.FailCompacted},
	} {
		if got := errorCode(c.err); got != c.want {
			t.Errorf("%s: code = %q, want %q (%v)", c.what, got, c.want, c.err)
		}
	}
}

func TestLockPassesToTheNextCaller(t *testing.T) {
	s, _ := storetest.New(t)
	ask := store.Acquire{Acquire: kv.Acquire{Name: "printer"}}
	first, err := s.Acquire(t.Context(), store.Call{}, ask)
	if err != nil || !first.Held {
		t.Fatalf("the first Acquire = %+v, %v", first, err)
	}
	if _, err := s.Acquire(t.Context(), store.Call{Timeout: 50 * time.Millisecond},
		ask); errorCode(err) != store.NotHeld {
		t.Errorf("Acquire of a held lock returned %v", err)
	}
	second := make(chan error, 1)
	go func() {
		got, err := s.Acquire(t.Context(), store.Call{}, ask)
		if err == nil && !got.Held {
			err = errors.New("the lock is not held")
		}
		second <- err
	}()
	if _, err := s.Release(t.Context(), store.Call{}, kv.Release{Name: "printer", Token: first.Token}); err != nil {
		t.Error(err)
	}
	if err := <-second; err != nil {
		t.Errorf("after the release, the next Acquire gave %v", err)
	}
}

// keyCollector is a sink that ends its watch after some changes.
type keyCollector struct {
	want int
	keys []string
}

var errStopWatch = errors.New("enough")

func (c *keyCollector) Changes(events []kv.Event) error {
	for _, e := range events {
		c.keys = append(c.keys, e.KV.Key)
	}
	if len(c.keys) >= c.want {
		return errStopWatch
	}
	return nil
}

func (*keyCollector) Progress(kv.Revision, paxos.NodeID) error { return nil }

func (*keyCollector) InitialState(store.InitialPart) error { return nil }

func TestWatchDeliversEachChange(t *testing.T) {
	s, r := storetest.New(t)
	w, err := store.NewAtLearner(r).Subscribe(t.Context(),
		store.Subscription{Watch: store.Watch{Span: kv.Prefix("w/")}})
	if err != nil {
		t.Fatal(err)
	}
	for _, key := range []string{"w/1", "other", "w/2"} {
		if _, err := s.Put(t.Context(), store.Call{}, key, nil); err != nil {
			t.Fatal(err)
		}
	}
	got := &keyCollector{want: 2}
	ctx, cancel := context.WithTimeout(t.Context(), testutil.Patience)
	defer cancel()
	if err := w.Follow(ctx, got); !errors.Is(err, errStopWatch) || !slices.Equal(got.keys, []string{"w/1", "w/2"}) {
		t.Errorf("the watch sent %q, and ended with %v", got.keys, err)
	}
}

func TestSendAppliesOncePerIdempotencyKey(t *testing.T) {
	s, r := storetest.New(t)
	first, err := s.Send(t.Context(), store.Call{Key: "k"}, "hello", false)
	again, againErr := s.Send(t.Context(), store.Call{Key: "k"}, "hello", false)
	if err != nil || againErr != nil || first.Command.Slot != again.Command.Slot {
		t.Errorf("Send = %+v, %v, then %+v, %v, want the same slot", first, err, again, againErr)
	}
	if view, err := r.Applied(t.Context(), store.Caller{}); err != nil {
		t.Error(err)
	} else if got, _ := view.Range(kv.Range{Span: kv.ValueSpan()}); got.Count != 1 {
		t.Errorf("the store has %d values, want 1", got.Count)
	}
	if _, err := s.Send(t.Context(), store.Call{Key: "k"}, "other", false); errorCode(err) != serve.KeyReused {
		t.Errorf("Send of another value with the same idempotency key = %v, want KeyReused", err)
	}
}

func TestHexNumbersMatchTheFormatOfIDs(t *testing.T) {
	for _, n := range []uint64{0, 1, 0xfedcba9876543210, 1<<64 - 1} {
		if got := string(codec.AppendHex(nil, n)); got != paxos.SessionID(n).String() || got != kv.LeaseID(n).String() {
			t.Errorf("AppendHex(%d) = %s, want the format of session and lease ids", n, got)
		}
	}
}
