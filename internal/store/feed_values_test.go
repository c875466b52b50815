package store_test

import (
	"fmt"
	"testing"
	"testing/synctest"

	"paxos/internal/kv"
	"paxos/internal/store"
	"paxos/internal/store/storetest"
	"paxos/test/support/testutil"
)

// nextChange waits for the next event of a set, and returns a description of it.
func nextChange(t *testing.T, set *store.WatchSet) string {
	for {
		d, err := set.Next(t.Context())
		testutil.Must(t, err, d.Err)
		if len(d.Events) > 0 {
			return fmt.Sprintf("%s to %s, history: %v", d.Events[0].Prev.Value, d.Events[0].KV.Value, d.FromHistory)
		} else if d.Watcher == nil {
			<-set.Ready()
		}
	}
}

// While values are on disk, the feed, which polls a learner for all watchers, must make the learner load only the
// values that some watcher needs.
func TestFeedLoadsOnlyWantedValues(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, reader := storetest.New(t)
		mustDo(t, s, anonymous, putTxn("a", "old"), putTxn("b", "old"), putTxn("c1", "old"), putTxn("c2", "old"))
		disk := storetest.MoveValues(t, reader)
		expect := func(what string, got, want any) {
			t.Helper()
			if got != want {
				t.Errorf("%s: got %v, want %v", what, got, want)
			}
		}
		newSet(t, s, anonymous, store.Watch{Span: kv.Span{Key: "a"}})
		revision := mustDo(t, s, anonymous, putTxn("a", "new"), putTxn("b", "new")).Revision
		synctest.Wait()
		expect("loads while no watcher needs a value", disk.Loads(), 0)

		late := newSet(t, s, anonymous, store.Watch{Span: kv.Span{Key: "b"}, From: revision, Prev: true})
		expect("a watcher of a recent event", nextChange(t, late), "old to new, history: true")

		set := s.NewWatchSet()
		defer set.Close()
		w, _, err := set.Add(t.Context(), anonymous, store.Watch{Span: kv.Prefix("c"), Prev: true})
		testutil.Must(t, err)
		mustDo(t, s, anonymous, putTxn("c1", "new"))
		expect("a watcher that came during a poll", nextChange(t, set), "old to new, history: false")
		expect("loads for the two watchers", disk.Loads(), 2)

		set.Remove(w)
		for _, key := range []string{"d", "c2"} {
			mustDo(t, s, anonymous, putTxn(key, "new"))
			synctest.Wait()
		}
		expect("loads for a former watcher", disk.Loads(), 0)
	})
}
