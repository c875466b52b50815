package rest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"

	"paxos/client"
	"paxos/internal/kv"
	"paxos/internal/node/serve"
	"paxos/internal/store"
	"paxos/internal/store/storetest"
	"paxos/test/support/testutil"
)

// A watch with ?initial first sends the keys that are present: an event "begin", events "keys", and an event "end".
// Expected events are written as "[kind ]revision:put key=value", followed by "of" and the key's mod revision, or "was"
// and its previous value.
func TestWatchWithInitialSendsExistingKeysFirst(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t)
	for _, n := range w.readNodes() {
		noKeys := n.watch(t, "prefix=none/&initial")
		rev := w.put(t, "a/1", "x\ny").Revision
		w.put(t, "b", "no")
		all, single := n.watch(t, "prefix=a/&initial=true"), n.watch(t, "key=a/1&initial&prev&filter=put")
		noKeys.want(fmt.Sprintf("begin %d:", rev-1), fmt.Sprintf("end %d:", rev-1))
		for _, watch := range []*watchStream{all, single} {
			begin, err := watch.next()
			testutil.Must(t, err)
			if text := string(begin.Raw); !strings.HasPrefix(text, "id:\n") {
				t.Errorf("begin event = %s, want an empty id, which clears a browser's last id", text)
			}
			watch.want(fmt.Sprintf("keys %d:put a/1=x\ny of %d;", rev+1, rev))
			end, err := watch.next()
			testutil.Must(t, err)
			if got := formatEvent(t, end); got != fmt.Sprintf("end %d:", rev+1) || end.ID != uint64(rev+1) {
				t.Errorf("end event = %s, want the revision of the initial keys", end.Raw)
			}
		}
		w.put(t, "a/1", "z")
		last := w.put(t, "b", "no").Revision
		all.want(fmt.Sprintf("%d:put a/1=z;", rev+2))
		single.want(fmt.Sprintf("%d:put a/1=z was x\ny;", rev+2))
		// A reader that has seen the initial keys resumes after them, as long as the history reaches back so far.
		id := fmt.Sprint(rev + 1)
		n.watch(t, "prefix=a/&initial", "Last-Event-ID", id).want(fmt.Sprintf("%d:put a/1=z;", rev+2))
		status, b := w.client.post(t, "/compact", fmt.Sprintf(`{"revision":"%d"}`, last))
		decode[client.Compacted](t, status, b, http.StatusOK)
		n.watch(t, "prefix=a/&initial", "Last-Event-ID", id).want(fmt.Sprintf("begin %d:", last),
			fmt.Sprintf("keys %d:put a/1=z of %d;", last, rev+2), fmt.Sprintf("end %d:", last))
		status, b = w.client.post(t, "/txn", `{"then":[{"delete":{"key":"a/1"}}]}`)
		decode[client.Written](t, status, b, http.StatusOK)
	}
}

// forwardChanges passes the changes from a stream or the Go client to a sink.
func forwardChanges(to store.WatchSink, c client.Changes) error {
	events, keys := make([]kv.Event, len(c.Events)), make([]kv.KeyValue, len(c.Events))
	for i, e := range c.Events {
		keys[i] = kv.KeyValue{Key: e.Key, Value: e.Text(), Mod: kv.Revision(e.Mod)}
		events[i] = kv.Event{KV: keys[i], Type: kv.PutEvent}
		if e.Type == "delete" {
			events[i].Type = kv.DeleteEvent
		}
	}
	if c.Present != "" {
		return to.InitialState(store.InitialPart{Kind: store.InitialPartKind(c.Present),
			Revision: kv.Revision(c.Revision),
			Keys:     keys})
	}
	return to.Changes(events)
}

// mirror passes all events of the watch to a sink, until either fails.
func (w *watchStream) mirror(to store.WatchSink) error {
	for {
		e, err := w.next()
		if err == nil {
			err = mirrorEvent(to, e)
		}
		if err != nil {
			return err
		}
	}
}

func mirrorEvent(to store.WatchSink, e sentEvent) error {
	_, data, _ := strings.Cut(string(e.Raw), "data: ")
	switch e.Name {
	case "present", "change":
		var c client.Changes
		if err := json.Unmarshal([]byte(data), &c); err != nil {
			return err
		}
		return forwardChanges(to, c)
	case "progress":
		return to.Progress(kv.Revision(e.ID), "")
	}
	return &serve.Error{Code: kv.FailCompacted, Detail: data}
}

// hookedMirror is a mirror (a copy of the keys that a watch maintains) that calls a function after the first page of
// initial keys.
type hookedMirror struct {
	*storetest.Mirror
	afterFirstKeys func()
}

func (h *hookedMirror) InitialState(p store.InitialPart) error {
	err := h.Mirror.InitialState(p)
	if p.Kind == store.InitialKeys && h.afterFirstKeys != nil {
		h.afterFirstKeys()
		h.afterFirstKeys = nil
	}
	return err
}

// startProxy starts a proxy for a node, and returns its address. If intercept returns a status other than 0, the proxy
// answers the request itself, with that problem.
func startProxy(t *testing.T, n *testNode, intercept func(*http.Request) (status int, problem string)) string {
	t.Helper()
	target, err := url.Parse("http://" + n.address)
	testutil.Must(t, err)
	proxy := httputil.NewSingleHostReverseProxy(target)
	proxy.FlushInterval = -1
	server := httptest.NewServer(http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
		status, problem := intercept(r)
		if status == 0 {
			proxy.ServeHTTP(out, r)
			return
		}
		out.Header().Set("Content-Type", "application/problem+json")
		out.WriteHeader(status)
		_, _ = fmt.Fprint(out, problem)
	}))
	t.Cleanup(func() { server.CloseClientConnections(); server.Close() })
	return strings.TrimPrefix(server.URL, "http://")
}

// The mirror must get each key exactly once, even if no other learner answers at once.
func TestWatchOfInitialKeysSurvivesALearnerFailure(t *testing.T) {
	t.Parallel()
	flags := []string{"--learners", "learner2"}
	w := newTestCluster(t, flags...)
	first, second := w.learner, w.startLearner(t, "learner2", flags...)
	s := w.client.server.parts.Store
	workload, err := storetest.NewWorkload(t.Context(), s, 0)
	testutil.Must(t, err)
	if r, _ := w.client.call(t, http.MethodGet, "/kv?prefix", nil); r.Header.Get(client.HeaderLearner) == "learner2" {
		first, second = second, first
	}
	var refused atomic.Int32
	proxyAddress := startProxy(t, second, func(r *http.Request) (int, string) {
		if r.URL.Path == "/query" && refused.Add(1) <= 3 {
			return http.StatusServiceUnavailable, `{"type":"urn:paxos:stuck","status":503}`
		}
		return 0, ""
	})
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	defer cancel()
	m := &hookedMirror{&storetest.Mirror{Workload: workload}, func() {
		first.stop()
		w.book.set(first.id)
		w.book.set(second.id, proxyAddress)
		testutil.Must(t, workload.Run(ctx, 10))
	}}
	// The mirror takes the initial keys in the watch's own goroutine, so the learner stops between two pages.
	stream, err := w.client.server.keys.store.Subscribe(ctx, store.Subscription{
		Watch: store.Watch{Span: kv.Prefix(storetest.MirroredPrefix)}, Initial: true,
	})
	testutil.Must(t, err)
	err = stream.Follow(ctx, m)
	if !errors.Is(err, storetest.ErrMirrored) || m.Starts != 1 || refused.Load() < 4 {
		t.Errorf("the initial keys came %d times, after %d refusals, and the watch ended with %v",
			m.Starts, refused.Load(),
			err)
	}
}
