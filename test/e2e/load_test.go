//go:build e2e

package e2e

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"paxos/client"
	"paxos/paxos"
	"paxos/test/support/history"
)

// load is a set of writers that use the Go client at both client services, until stop. A call tries each service once.
// Each value has its own idempotency key, so that a lost response can be requested again.
type load struct {
	w          *testEnv
	cancel     context.CancelFunc
	wg         sync.WaitGroup
	reportOnce sync.Once
	began      time.Time

	mu     sync.Mutex
	ended  time.Time
	writes []write
}

// write is the outcome and the times of one call.
type write struct {
	value      string
	begun, end time.Time
	outcome    history.Outcome
	err        error
}

// These are the limits of one write. Each service gets half of the time, and answers before that is over.
const (
	writeLimit  = 5 * time.Second
	writerPause = 10 * time.Millisecond // between two writes of one writer
)

func (w *testEnv) startWriters(writers int) *load {
	w.t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	l := &load{w: w, cancel: cancel, began: time.Now()}
	for range writers {
		l.wg.Go(func() {
			for ctx.Err() == nil {
				l.sendOne()
				select {
				case <-ctx.Done():
				case <-time.After(writerPause):
				}
			}
		})
	}
	// Whatever ends the drill, no writer may outlive it.
	w.t.Cleanup(func() { cancel(); l.wg.Wait() })
	return l
}

// sendOne sends a value and waits for its outcome, even if the load is ending.
func (l *load) sendOne() {
	ctx, cancel := context.WithTimeout(context.Background(), writeLimit)
	defer cancel()
	value, begun := l.w.history.NextValue(), time.Now()
	sent, err := l.w.client.Send(ctx, value, client.Key(value))
	outcome := history.Unknown
	switch {
	case err == nil:
		outcome = history.Acknowledged
	case errors.Is(err, client.ErrUnavailable):
		outcome = history.Refused
	case !errors.Is(err, client.ErrUnknown):
		l.reportOnce.Do(func() { l.w.t.Errorf("send %q: neither done, nor refused, nor unknown: %v", value, err) })
	}
	l.w.history.Record(value, outcome, sent)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.writes = append(l.writes, write{value, begun, time.Now(), outcome, err})
}

// awaitMoreWrites waits until some more writes were acknowledged.
func (l *load) awaitMoreWrites(more int) {
	l.w.t.Helper()
	target := l.acknowledged() + more
	l.w.within(5*time.Second, fmt.Sprintf("%d more writes are acknowledged", more), func() bool { return l.acknowledged() >= target })
}

func (l *load) acknowledged() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	n := 0
	for _, x := range l.writes {
		if x.outcome == history.Acknowledged {
			n++
		}
	}
	return n
}

// stop stops the writers and prints the figures.
func (l *load) stop() {
	l.w.t.Helper()
	l.cancel()
	l.wg.Wait()
	l.ended = time.Now()
	n := l.acknowledged()
	l.w.t.Logf("availability: %d of %d writes acknowledged in %v (%.3f %%), longest pause %v, slowest write %v", n, len(l.writes),
		l.ended.Sub(l.began).Round(100*time.Millisecond), 100*float64(n)/float64(max(1, len(l.writes))),
		l.longestPause().Round(time.Millisecond), l.slowest().Round(time.Millisecond))
}

// longestPause returns the longest time in which no write was acknowledged.
func (l *load) longestPause() time.Duration {
	times := []time.Time{l.began, l.ended}
	for _, x := range l.writes {
		if x.outcome == history.Acknowledged {
			times = append(times, x.end)
		}
	}
	slices.SortFunc(times, time.Time.Compare)
	var longest time.Duration
	for i := 1; i < len(times); i++ {
		longest = max(longest, times[i].Sub(times[i-1]))
	}
	return longest
}

func (l *load) slowest() time.Duration {
	var longest time.Duration
	for _, x := range l.writes {
		longest = max(longest, x.end.Sub(x.begun))
	}
	return longest
}

// wantAllAcknowledged fails for every write that was not acknowledged.
func (l *load) wantAllAcknowledged() {
	l.w.t.Helper()
	shown := 0
	for _, x := range l.writes {
		if x.outcome == history.Acknowledged {
			continue
		}
		if shown++; shown <= 5 {
			l.w.t.Errorf("a write failed: %s began at %v and took %v: %s: %v", x.value,
				x.begun.Sub(l.began).Round(time.Millisecond), x.end.Sub(x.begun).Round(time.Millisecond), x.outcome,
				x.err)
		}
	}
	if shown > 5 {
		l.w.t.Errorf("and %d more", shown-5)
	}
}

// values reads everything that a learner has applied.
func (w *testEnv) values(learner paxos.NodeID) ([]client.Value, bool) {
	var all []client.Value
	next := client.Cursor{Slot: 1}
	for {
		var page client.Page
		path := fmt.Sprintf("/get-values?from=%d&position=%d&limit=10000", next.Slot, next.Position)
		if !w.getFromAnyNode(learner, path, &page) || page.Learner != learner {
			return nil, false
		}
		all = append(all, page.Values...)
		if !page.More {
			return all, true
		}
		next = page.Next
	}
}

// getFromAnyNode is getJSON for any node. kind maps no port for a node that was added later, so that request goes
// through the API server's proxy.
func (w *testEnv) getFromAnyNode(id paxos.NodeID, path string, to any) bool {
	if slices.Contains(nodeIDs, id) {
		return getJSON(id, path, to) == http.StatusOK
	}
	p := w.tryKubectl("get", "--raw", fmt.Sprintf("/api/v1/namespaces/paxos/services/%s:http/proxy%s", id, path))
	return p.exit == 0 && json.Unmarshal([]byte(p.stdout), to) == nil
}

// checkNoWriteLost waits until both learners have the same log, with all acknowledged writes, and then checks that log
// against the outcomes of all writes.
func (w *testEnv) checkNoWriteLost() {
	w.t.Helper()
	w.checkNoWriteLostAt(nodesOf(paxos.LearnerRole)...)
}

// checkNoWriteLostAt is checkNoWriteLost for any two learners.
func (w *testEnv) checkNoWriteLostAt(learners ...paxos.NodeID) {
	w.t.Helper()
	var logs [][]client.Value
	w.within(10*time.Second, "both learners have the same log, everything acknowledged in it", func() bool {
		logs = nil
		for _, id := range learners {
			all, ok := w.values(id)
			if !ok {
				return false
			}
			logs = append(logs, all)
		}
		return len(logs[0]) >= w.history.Count(history.Acknowledged) && slices.Equal(logs[0], logs[1])
	})
	problems := w.history.Judge(logs[0])
	for _, text := range problems[:min(10, len(problems))] {
		w.t.Error(text)
	}
	if len(problems) > 10 {
		w.t.Errorf("and %d more", len(problems)-10)
	}
	w.t.Logf("checked: %d acknowledged, %d refused, %d unknown, %d in the log", w.history.Count(history.Acknowledged),
		w.history.Count(history.Refused), w.history.Count(history.Unknown), len(logs[0]))
}
