package store_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"paxos/internal/kv"
	"paxos/internal/node/serve"
	"paxos/internal/store"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// keySink is a store.WatchSink that sends each event's key, up to its first slash, on the channel.
type keySink chan string

func (keySink) InitialState(store.InitialPart) error     { return nil }
func (keySink) Progress(kv.Revision, paxos.NodeID) error { return nil }

func (k keySink) Changes(events []kv.Event) error {
	for _, e := range events {
		k <- strings.Split(e.KV.Key, "/")[0]
	}
	return nil
}

func (k keySink) want(t *testing.T, keys ...string) {
	t.Helper()
	for _, want := range keys {
		select {
		case got := <-k:
			if got != want {
				t.Fatalf("got %s, want %s", got, want)
			}
		case <-time.After(testutil.Patience):
			t.Fatalf("no event for %s", want)
		}
	}
}

func startStream(t *testing.T, s *store.Store, sub store.Subscription) keySink {
	stream, err := s.Subscribe(t.Context(), sub)
	testutil.Must(t, err)
	sink := make(keySink, 100)
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() { sink <- fmt.Sprint("the end: ", stream.Follow(t.Context(), sink)) })
	return sink
}

func TestStreamSeesReservedKeys(t *testing.T) {
	s := newMemoryStore(t)
	watch := func(span kv.Span, from kv.Revision) keySink {
		return startStream(t, s, store.Subscription{Watch: store.Watch{Span: span, From: from}})
	}
	mustDo(t, s, anonymous, putTxn("a", ""), kv.Acquire{Name: "l", TTL: 60000}, putTxn("z", ""))
	all, locks := watch(kv.Span{Key: "a", End: "zz"}, 1), watch(kv.Prefix("locks/"), 0)
	all.want(t, "a", "locks", "z")
	for range 3 {
		mustDo(t, s, anonymous, putTxn("b", ""), kv.Acquire{Name: "l", TTL: 60000})
		all.want(t, "b", "locks")
		locks.want(t, "locks")
	}
}

// expiringSource refuses the token "old" once it has expired.
type expiringSource struct {
	store.Querier
	expired atomic.Bool
}

func (e *expiringSource) Query(ctx context.Context, read store.Read, q *store.Query) (store.Answer, error) {
	a, err := e.Querier.Query(ctx, read, q)
	if e.expired.Load() && read.Caller.Token == "old" {
		return store.Answer{}, &serve.Error{Code: kv.FailUnauthenticated}
	}
	return a, err
}

func TestStreamLogsInAgainWhenItsTokenExpires(t *testing.T) {
	s := newMemoryStore(t)
	source := &expiringSource{Querier: s.Querier}
	s.Querier = source
	all := startStream(t, s, store.Subscription{
		Watch: store.Watch{Span: kv.Prefix("")},
		Read:  store.Read{Caller: store.Caller{Token: "old"}},
		Login: func(context.Context, store.Caller) (store.Caller, error) {
			return store.Caller{Token: "new"}, nil
		},
	})
	mustDo(t, s, anonymous, putTxn("a", ""))
	all.want(t, "a")
	source.expired.Store(true)
	mustDo(t, s, anonymous, putTxn("b", ""), putTxn("c", ""))
	all.want(t, "b", "c")
}
