//go:build full

package rest

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"paxos/client"
	"paxos/test/support/testutil"
)

// Expected events have the form "revision:put key=value was previous;".
func TestWatchDeliversEveryChangeOnceInOrder(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t)
	w.put(t, "a/1", "before")
	for _, n := range w.readNodes() {
		_, b := n.get(t, "/kv/?prefix&count_only")
		var now client.Keys
		testutil.Must(t, json.Unmarshal(b, &now))
		r := int(now.Revision)
		all, single := n.watch(t, "prefix=a/&prev"), n.watch(t, "key=a/1&filter=delete")
		span := n.watch(t, "key=a/1&end=a/2&filter=put")
		w.put(t, "a/1", "x\ny")
		w.put(t, "b", "no")
		status, b := w.client.post(t, "/txn",
			`{"then":[{"put":{"key":"a/2","value":"2"}},{"delete":{"key":"a/1"}},{"put":{"key":"c","value":"no"}}]}`)
		decode[client.Written](t, status, b, http.StatusOK)
		w.put(t, "a/1", "before")
		all.want(fmt.Sprintf("%d:put a/1=x\ny was before;", r+1), fmt.Sprintf("%d:put a/2=2;delete a/1 was x\ny;", r+3),
			fmt.Sprintf("%d:put a/1=before;", r+4))
		single.want(fmt.Sprintf("%d:delete a/1;", r+3))
		span.want(fmt.Sprintf("%d:put a/1=x\ny;", r+1), fmt.Sprintf("%d:put a/1=before;", r+4))
		// Watch from a past revision, and resume where another stream ended.
		n.watch(t, fmt.Sprintf("prefix=a/&from=%d", r+3)).want(fmt.Sprintf("%d:put a/2=2;delete a/1;", r+3),
			fmt.Sprintf("%d:put a/1=before;", r+4))
		n.watch(t, "prefix=a/&from=2", "Last-Event-ID", fmt.Sprint(r+3)).want(fmt.Sprintf("%d:put a/1=before;", r+4))
		status, b = w.client.post(t, "/txn", `{"then":[{"delete":{"key":"a/2"}}]}`)
		decode[client.Written](t, status, b, http.StatusOK)
	}
}

func TestWatchFromAFutureRevisionWaits(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t)
	for _, n := range w.readNodes() {
		_, b := n.get(t, "/kv/?prefix&count_only")
		var now client.Keys
		testutil.Must(t, json.Unmarshal(b, &now))
		later := n.watch(t, fmt.Sprintf("prefix=&from=%d", now.Revision+2))
		w.put(t, "k", "1")
		w.put(t, "k", "2")
		later.want(fmt.Sprintf("%d:put k=2;", now.Revision+2))
		// The watch resumes at another node, with the id of its last event.
		w.put(t, "k", "3")
		again := n.watch(t, fmt.Sprintf("prefix=&from=%d", now.Revision+5), "Last-Event-ID", fmt.Sprint(now.Revision+4))
		w.put(t, "k", "4")
		w.put(t, "k", "5")
		again.want(fmt.Sprintf("%d:put k=5;", now.Revision+5))
		// A later id is refused, because no stream can have delivered it.
		r, b := n.call(t, http.MethodGet, "/watch?prefix=", nil, "Last-Event-ID", fmt.Sprint(now.Revision+7))
		wantProblem(t, "an event of another cluster", r, b, http.StatusBadRequest, "urn:paxos:future-revision",
			fmt.Sprintf("has not reached %d", now.Revision+7))
	}
}

// The watcher must be able to move to another node at once.
func TestAWatchEndsWithItsNode(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t)
	for _, n := range []*testNode{w.client, w.learner} {
		watch := n.watch(t, "prefix=")
		if _, err := watch.next(); err != nil {
			t.Fatal(err)
		}
		ended := make(chan error, 1)
		go func() {
			for {
				if _, err := watch.next(); err != nil {
					ended <- err
					return
				}
			}
		}()
		n.stop()
		<-ended
	}
}

// The history that the watcher has not read yet is compacted. It must get the event "resync", and the stream must end.
func TestSlowWatcherIsToldOfMissedChanges(t *testing.T) {
	w := newTestCluster(t)
	watch := w.learner.watch(t, "prefix=")
	if _, err := watch.next(); err != nil {
		t.Fatal(err)
	}
	value := strings.Repeat("x", 1<<20)
	var last client.Written
	for range 16 { // more than the connection holds
		last = w.put(t, "k", value)
	}
	status, b := w.client.post(t, "/compact", fmt.Sprintf(`{"revision":"%d"}`, last.Revision))
	decode[client.Compacted](t, status, b, http.StatusOK)
	for resync, expected := "", uint64(2); ; expected++ {
		e, err := watch.next()
		testutil.Must(t, err)
		if e.Name == "progress" {
			expected--
			continue
		}
		if e.Name == "resync" {
			resync = string(e.Raw)
			if !strings.Contains(resync, fmt.Sprintf(`{"revision":"%d","compacted":"%d"`, expected, last.Revision)) ||
				expected > uint64(last.Revision) {
				t.Errorf("after revision %d: %s", expected-1, resync)
			}
			break
		}
		if e.ID != expected {
			t.Fatalf("revision %d came after %d", e.ID, expected-1)
		}
	}
	if _, err := watch.next(); err == nil {
		t.Error("the stream continues after resync")
	}
}

// Two learners die, one after the other, and the second comes back. The watch misses no change and repeats none.
func TestAWatchOutlivesItsLearners(t *testing.T) {
	t.Parallel()
	flags := []string{"--learners", "learner2"}
	w := newTestCluster(t, flags...)
	second := w.startLearner(t, "learner2", flags...)
	watch := w.client.watch(t, "prefix=k")
	write := func(from, to int) {
		for i := from; i < to; i++ {
			r, b := w.client.call(t, http.MethodPut, "/kv/k?timeout=10s", []byte(fmt.Sprint(i)))
			decode[client.Written](t, r.StatusCode, b, http.StatusOK)
		}
	}
	want := func(from, to int) {
		for i := from; i < to; i++ {
			watch.want(fmt.Sprintf("%d:put k=%d;", i+2, i))
		}
	}
	write(0, 5)
	want(0, 5)
	first := w.learner
	if r, _ := w.client.call(t, http.MethodGet, "/kv?prefix",
		nil); r.Header.Get(client.HeaderLearner) == string(second.id) {
		first, second = second, first
	}
	first.stop()
	w.book.set(first.id)
	write(5, 10)
	want(5, 10)
	w.startLearner(t, first.id, flags...)
	second.stop()
	w.book.set(second.id)
	write(10, 15)
	want(10, 15)
}
