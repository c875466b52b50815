package observe

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"paxos/client"
	"paxos/internal/cluster/diagnose"
	"paxos/internal/wire/nodeclient"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// fakeNode is an acceptor that has one new event whenever it is asked.
type fakeNode struct {
	sync.Mutex
	start    string
	last     paxos.Number
	requests int
	since    []string // the parameter since of each request
}

func (n *fakeNode) RoundTrip(r *http.Request) (*http.Response, error) {
	n.Lock()
	defer n.Unlock()
	n.requests++
	w := httptest.NewRecorder()
	if r.URL.Path == "/view-logs" {
		n.last++
		n.since = append(n.since, r.URL.Query().Get("since"))
		_ = json.NewEncoder(w).Encode(nodeLog{Node: "acceptor1", Start: n.start, Last: n.last,
			Events: []client.Event{{Number: n.last, Kind: "accepted"}}})
	}
	return w.Result(), nil
}

func (n *fakeNode) withLock(f func()) { n.Lock(); defer n.Unlock(); f() }

// requestsDuring lets time pass, and returns how often the node was asked meanwhile.
func (n *fakeNode) requestsDuring(d time.Duration) (requests int) {
	n.withLock(func() { n.requests = 0 })
	<-time.After(d)
	n.withLock(func() { requests = n.requests })
	return requests
}

func newFeed() (*Feed, *fakeNode) {
	n := &fakeNode{start: "first"}
	targets := []diagnose.Target{{ID: "acceptor1", Role: paxos.AcceptorRole, Address: "node:1"}}
	return NewFeed(&Source{Targets: func() []diagnose.Target { return targets },
		Nodes:      &nodeclient.Client{HTTP: &http.Client{Transport: n}},
		Deployment: func() any { return "here" }}), n
}

func subscribe(t *testing.T, f *Feed) *Subscription {
	s, err := f.Subscribe()
	testutil.Must(t, err)
	return s
}

func TestFeedGathersOnceForAllAndOnlyWhileSubscribed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, n := newFeed()
		if got := n.requestsDuring(time.Minute); got != 0 {
			t.Errorf("%d requests before the first subscriber", got)
		}
		all := []*Subscription{subscribe(t, f)}
		single := n.requestsDuring(time.Minute)
		for len(all) < MaxSubscribers {
			all = append(all, subscribe(t, f))
		}
		if many := n.requestsDuring(time.Minute); single == 0 || many > single+5 {
			t.Errorf("%d requests for one subscriber, %d for many", single, many)
		}
		if _, err := f.Subscribe(); !errors.Is(err, ErrFull) {
			t.Errorf("one subscriber too many: %v", err)
		}
		for _, s := range all {
			s.Close()
		}
		synctest.Wait()
		if got := n.requestsDuring(time.Minute); got != 0 {
			t.Errorf("%d requests after the last subscriber", got)
		}
	})
}

func TestFeedReadsARestartedNodeFromItsFirstEvent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, n := newFeed()
		s := subscribe(t, f)
		defer s.Close()
		<-time.After(normalRound*4 + normalRound/4)
		n.withLock(func() { n.start, n.last, n.since = "second", 0, nil })
		<-time.After(2 * normalRound)
		n.withLock(func() {
			if got := fmt.Sprint(n.since); got != "[5 0 2]" {
				t.Errorf("the values of the parameter since were %s, want [5 0 2]", got)
			}
		})
	})
}

func TestSampleLeavesOutARestartedNode(t *testing.T) {
	sums := func(sum, count int) histogramSums {
		return parseSums(fmt.Appendf(nil, "#\npaxos_slot_commands_sum{node=\"a b\"} %d\npaxos_slot_commands_count %d\n",
			sum, count))
	}
	before := totals{time.Unix(0, 0), map[paxos.NodeID]histogramSums{"a": sums(100, 10), "b": sums(500, 50)}}
	now := totals{time.Unix(2, 0), map[paxos.NodeID]histogramSums{"a": sums(140, 14), "b": sums(3, 3), "c": sums(9, 9)}}
	if s := now.since(before); s.Commands != 20 || s.Slots != 2 || s.Sync != nil {
		t.Errorf("sample = %+v, want 20 commands and 2 slots a second, and no sync time", s)
	}
}
