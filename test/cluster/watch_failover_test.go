//go:build full

package cluster

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"paxos/client"
	"paxos/paxos"
	"paxos/test/support/harness"
	"paxos/test/support/testutil"
)

// writeLog records the acknowledged writes: the key and the value of every revision after first.
type writeLog struct {
	first    uint64
	writes   []string
	recorded atomic.Int64
}

// write records an acknowledged write. Each write has its own revision.
func (l *writeLog) write(t *testing.T, revision paxos.Number, key, value string) {
	n := int(uint64(revision) - l.first - 1)
	if n < 0 || n >= len(l.writes) || l.writes[n] != "" {
		t.Errorf("%s=%s was acknowledged at revision %d, which is another write's", key, value, revision)
		return
	}
	l.writes[n] = key + "=" + value
	l.recorded.Add(1)
}

// writeKeys performs as many writes as l has room for, concurrently and through all client services.
func (c *driver) writeKeys(l *writeLog, writers int) *sync.WaitGroup {
	var wg sync.WaitGroup
	var next atomic.Int64
	for i, to := range c.Stores(writers) {
		wg.Go(func() {
			for n := next.Add(1); n <= int64(len(l.writes)); n = next.Add(1) {
				ctx, cancel := context.WithTimeout(context.Background(), harness.Patience)
				key, value := fmt.Sprintf("watched/%d", (int64(i)+n)%500), strconv.FormatInt(n, 10)
				w, err := to.Put(ctx, key, value)
				cancel()
				if err != nil {
					c.t.Errorf("put %s: %v", key, err)
					return
				}
				l.write(c.t, w.Revision, key, value)
			}
		})
	}
	return &wg
}

// watchChecker checks one watch's events against the order of the revisions.
type watchChecker struct {
	name           string
	first          uint64
	events         []string // by revision
	count          atomic.Int64
	learner        atomic.Pointer[paxos.NodeID] // the learner that serves the watch
	learnerChanges atomic.Int64                 // how often that learner has changed
}

func (w *watchChecker) recordLearner(by paxos.NodeID) {
	if old := w.learner.Swap(&by); old == nil || *old != by {
		w.learnerChanges.Add(1)
	}
}

func (w *watchChecker) recordChange(t *testing.T, c client.Changes) {
	expected := w.first + 1 + uint64(len(w.events))
	if uint64(c.Revision) != expected || len(c.Events) != 1 || c.Events[0].Mod != c.Revision {
		t.Errorf("%s: got revision %d with %d events, want revision %d with one event", w.name, c.Revision,
			len(c.Events), expected)
	}
	w.events = append(w.events, c.Events[0].Key+"="+c.Events[0].Text())
	w.count.Store(int64(len(w.events)))
}

// check compares the events with the writes.
func (w *watchChecker) check(t *testing.T, l *writeLog) {
	t.Helper()
	if len(w.events) != len(l.writes) {
		t.Errorf("%s: %d events were reported for %d writes", w.name, len(w.events), len(l.writes))
		return
	}
	for i, line := range l.writes {
		if w.events[i] != line {
			t.Fatalf("%s: revision %d was %q but was reported as %q", w.name, l.first+1+uint64(i), line, w.events[i])
		}
	}
	t.Logf("%s: %d events, each once and in order; served by %d learners in turn", w.name, len(w.events),
		w.learnerChanges.Load())
}

// watchOverHTTP watches over plain HTTP. The stream must deliver all events, whatever happens to the learners.
func (w *watchChecker) watchOverHTTP(ctx context.Context, c *driver, id paxos.NodeID, total int) {
	url := c.At(id, fmt.Sprintf("/watch?prefix=watched/&from=%d", w.first+1))
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		c.t.Error(err)
		return
	}
	response, err := (&http.Client{Transport: c.HTTP.Transport}).Do(request)
	if err != nil || response.StatusCode != http.StatusOK {
		c.t.Errorf("%s: %v %v", w.name, response, err)
		return
	}
	defer func() { _ = response.Body.Close() }()
	name := ""
	lines := bufio.NewScanner(response.Body)
	lines.Buffer(nil, 1<<20)
	for len(w.events) < total && lines.Scan() {
		field, text, _ := strings.Cut(lines.Text(), ": ")
		switch {
		case field == "event":
			name = text
		case field == "data" && name == "change":
			var changes client.Changes
			if err := json.Unmarshal([]byte(text), &changes); err != nil {
				c.t.Errorf("%s: %v in %q", w.name, err, text)
				return
			}
			w.recordChange(c.t, changes)
		case field == "data" && name == "progress":
			var p client.Progress
			if err := json.Unmarshal([]byte(text), &p); err == nil {
				w.recordLearner(p.Learner)
			}
		case field == "data":
			c.t.Errorf("%s: event %s: %s", w.name, name, text)
			return
		}
	}
	if len(w.events) < total {
		c.t.Errorf("%s: the stream ended after %d events: %v", w.name, len(w.events), lines.Err())
	}
}

// watchWithClient watches with the Go client.
func (w *watchChecker) watchWithClient(ctx context.Context, t *testing.T, to *client.Client, total int) {
	on := client.OnProgress(func(p client.Progress) { w.recordLearner(p.Learner) })
	for changes, err := range to.Watch(ctx, client.Prefix("watched/"), client.WatchFrom(w.first+1), on) {
		if err != nil {
			t.Errorf("%s: after %d events: %v", w.name, len(w.events), err)
			return
		}
		if w.recordChange(t, changes); len(w.events) == total {
			return
		}
	}
}

// A watcher follows many writes (100,000 in the long form) while its learner is killed twice. It must get every event
// once, in order.
func TestAWatchOutlivesItsLearners(t *testing.T) {
	total := testutil.Size(10_000, 100_000)
	runWithDriver(t, tenNodes(), func(t *testing.T, c *driver) {
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Minute)
		defer cancel()
		state, err := c.Store().Page(ctx, client.Prefix(""), "")
		c.must(err)
		l := &writeLog{first: uint64(state.Revision), writes: make([]string, total)}
		overHTTP := &watchChecker{name: "/watch at client1", first: l.first}
		library := &watchChecker{name: "the Go client at both services", first: l.first}
		direct := &watchChecker{name: "the Go client at the learners themselves", first: l.first}
		all := []*watchChecker{overHTTP, library, direct}
		var watching sync.WaitGroup
		watching.Go(func() { overHTTP.watchOverHTTP(ctx, c, "client1", total) })
		watching.Go(func() { library.watchWithClient(ctx, t, c.Store(), total) })
		watching.Go(func() { direct.watchWithClient(ctx, t, c.Store(c.IDs(paxos.LearnerRole)...), total) })
		writing := c.writeKeys(l, 64)
		for n := range 2 {
			threshold := int64(total * (n + 1) / 3)
			c.Within(time.Minute, fmt.Sprintf("event %d has come", threshold), func() bool {
				return overHTTP.count.Load() >= threshold && l.recorded.Load() >= threshold
			})
			victim := *overHTTP.learner.Load()
			written, received := l.recorded.Load(), overHTTP.count.Load()
			c.kill(victim)
			t.Logf("%s killed, after %d writes and %d events", victim, written, received)
			c.Within(2*time.Second, "the watch and the writes go on without it", func() bool {
				return overHTTP.count.Load() > received+int64(total/20) &&
					l.recorded.Load() > written+int64(total/20) && *overHTTP.learner.Load() != victim
			})
			c.start(victim)
			c.Within(10*time.Second, "it serves again", func() bool {
				_, err := c.Read(victim, "/kv/watched/1")
				return err == nil
			})
		}
		writing.Wait()
		c.Within(10*time.Second, "all events have arrived", func() bool {
			return min(overHTTP.count.Load(), library.count.Load(), direct.count.Load()) == int64(total) || t.Failed()
		})
		if t.Failed() {
			cancel()
		}
		watching.Wait()
		for _, w := range all {
			w.check(t, l)
		}
		if overHTTP.learnerChanges.Load() < 3 {
			t.Errorf("%s was served by %d learners in turn: it did not use the one that was killed",
				overHTTP.name, overHTTP.learnerChanges.Load())
		}
		c.AwaitEqualStates()
	})
}
