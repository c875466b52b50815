package store_test

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"paxos/internal/base/sleep"
	"paxos/internal/kv"
	"paxos/internal/node/serve"
	"paxos/internal/store"
	"paxos/test/support/testutil"
)

// overloadedSource is a learner that answers only reads of one key while it is overloaded, and nothing while it is cut
// off.
type overloadedSource struct {
	store.Querier
	overloaded, cut atomic.Bool
}

func (s *overloadedSource) Query(ctx context.Context, read store.Read, q *store.Query) (store.Answer, error) {
	if _, small := q.OnlyKey(); s.cut.Load() || s.overloaded.Load() && !small {
		sleep.For(ctx, read.Timeout)
		return store.Answer{}, &serve.Error{Code: serve.NoLearner, Detail: "no answer"}
	}
	return s.Querier.Query(ctx, read, q)
}

// longWaits are the two waits that end when the node is cut off. Each returns nil once it sees a key.
var longWaits = map[string]func(context.Context, *store.Store, *store.WatchSet) error{
	"a blocking read": func(ctx context.Context, s *store.Store, set *store.WatchSet) error {
		return set.UnlessCutOff(ctx, func(ctx context.Context) (err error) {
			for err = context.Canceled; err != nil && ctx.Err() == nil; {
				_, err = s.Ask(ctx, store.Caller{}, store.Latest, store.RangeQuery(&kv.Range{Span: kv.Prefix("k")}))
			}
			return err
		})
	},
	"a watch": func(ctx context.Context, _ *store.Store, set *store.WatchSet) error {
		for {
			if d, err := set.Next(ctx); err != nil || len(d.Events) > 0 {
				return err
			}
			<-set.Ready()
		}
	},
}

// testLongWaitsUnderOverload starts each long wait at an overloaded learner. After 10 s it calls next, and then passes
// the wait's error and the time since that call to check.
func testLongWaitsUnderOverload(t *testing.T, next func(*testing.T, *store.Store, *overloadedSource),
	check func(error, time.Duration) bool) {
	for name, wait := range longWaits {
		synctest.Test(t, func(t *testing.T) {
			s := newMemoryStore(t)
			source := &overloadedSource{Querier: s.Querier}
			s.Querier = source
			set, _ := newWatcher(t, s, 0)
			source.overloaded.Store(true)
			ended := make(chan error, 1)
			go func() { ended <- wait(t.Context(), s, set) }()
			if sleep.For(t.Context(), 10*time.Second); len(ended) > 0 {
				t.Fatalf("%s at a busy node ends with %v", name, <-ended)
			}
			begun := time.Now()
			next(t, s, source)
			if err := <-ended; !check(err, time.Since(begun)) {
				t.Errorf("%s ends after %v with %v", name, time.Since(begun), err)
			}
		})
	}
}

func TestLongWaitsSurviveOverload(t *testing.T) {
	testLongWaitsUnderOverload(t, func(t *testing.T, s *store.Store, source *overloadedSource) {
		source.overloaded.Store(false)
		_, err := s.DoWithRetries(t.Context(), store.Caller{}, kv.Txn{Then: []kv.Op{{Put: &kv.Put{Key: "k"}}}})
		testutil.Must(t, err)
	}, func(err error, _ time.Duration) bool { return err == nil })
}

func TestLongWaitsDetectACutOffDuringOverload(t *testing.T) {
	testLongWaitsUnderOverload(t,
		func(_ *testing.T, _ *store.Store, source *overloadedSource) { source.cut.Store(true) },
		func(err error, after time.Duration) bool { return store.IsCutOff(err) && after < 5*time.Second })
}

func TestLongWaitsReportLastingOverload(t *testing.T) {
	testLongWaitsUnderOverload(t, func(*testing.T, *store.Store, *overloadedSource) {},
		func(err error, _ time.Duration) bool { return serve.CodeOf(err) == serve.Overloaded })
}
