//go:build full

package rest

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"testing"

	"paxos/client"
	"paxos/internal/kv"
	"paxos/internal/node/serve"
	"paxos/internal/store"
	"paxos/internal/store/storetest"
	"paxos/test/support/testutil"
)

// A mirror (storetest.Mirror) is a copy of the keys that is kept up to date by a watch, and checked against the
// workload. It ends the watch with ErrMirrored once it has the last key. The test covers every way to watch, while
// keys are written, deleted and compacted.
func TestMirrorsEqualTheStoreAtEveryRevision(t *testing.T) {
	w := newTestCluster(t)
	seed := testutil.Seed(t)
	ctx, cancel := context.WithTimeout(t.Context(), 3*testTimeout)
	defer cancel()
	s := w.client.server.parts.Store
	workload, err := storetest.NewWorkload(ctx, s, seed)
	testutil.Must(t, err)
	c, err := client.New([]string{w.client.address})
	testutil.Must(t, err)
	defer c.Close()
	watchers := map[string]func(store.WatchSink) error{
		"GET /watch at the learner": func(to store.WatchSink) error {
			return w.learner.watch(t, "initial&prefix="+storetest.MirroredPrefix).mirror(to)
		},
		"GET /watch at the client service": func(to store.WatchSink) error {
			return w.client.watch(t, "initial&prefix="+storetest.MirroredPrefix).mirror(to)
		},
		"the Go client": func(to store.WatchSink) error {
			for changes, err := range c.Watch(ctx, client.Prefix(storetest.MirroredPrefix), client.WatchInitial()) {
				if errors.Is(err, client.ErrCompacted) {
					return &serve.Error{Code: kv.FailCompacted, Detail: err.Error()}
				}
				if err == nil {
					err = forwardChanges(to, changes)
				}
				if err != nil {
					return err
				}
			}
			return nil
		},
	}
	var running sync.WaitGroup
	for name, watch := range watchers {
		for i := range uint64(3) {
			m := &storetest.Mirror{Workload: workload}
			if i > 0 {
				m.Slow = rand.New(rand.NewPCG(seed, i))
			}
			running.Go(func() {
				err := watch(m)
				for store.IsCompacted(err) {
					err = watch(m)
				}
				if !errors.Is(err, storetest.ErrMirrored) {
					t.Errorf("%s: %v", name, err)
				}
				t.Logf("%s: the initial keys came %d times", name, m.Starts)
			})
		}
	}
	if err := workload.Run(ctx, 500); err != nil {
		t.Error(err)
	}
	running.Wait()
}
