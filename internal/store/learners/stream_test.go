package learners

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"paxos/internal/base/budget"
	"paxos/internal/kv"
	"paxos/internal/node/serve"
	"paxos/internal/security/tlsnet"
	"paxos/internal/store"
	"paxos/internal/store/storeio"
	"paxos/internal/store/storetest"
	"paxos/paxos"
)

// silentLearner is a transport to a learner that opens streams, and answers nothing.
type silentLearner struct{}

// RoundTrip implements http.RoundTripper.
func (silentLearner) RoundTrip(r *http.Request) (*http.Response, error) {
	near, far := net.Pipe()
	go func() { _, _ = io.Copy(io.Discard, far) }()
	return &http.Response{StatusCode: http.StatusSwitchingProtocols,
		Header: http.Header{"Upgrade": r.Header["Upgrade"]}, Body: near}, nil
}

// openSilentStream opens a stream to the first learner, which is silent. The stream has room for one read.
func openSilentStream(t *testing.T) (*Client, attempt) {
	c := newClientAt(t, "client1", "")
	c.node.Settings.Learners, c.book = []string{"learner1"}, singleBook{}
	l := c.ranking().learners[0]
	l.stream.Transport, l.stream.Window = silentLearner{}, 1
	<-l.stream.Open()
	return c, attempt{l, t.Context(), time.Millisecond}
}

func TestUnansweredReadTimesOut(t *testing.T) {
	c, at := openSilentStream(t)
	got, err := c.readOnStream(&at, store.Read{}, "a")
	if !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("read returned %v, %v", got, err)
	}
}

// singleBook is an AddressBook that returns the same invalid address for every node.
type singleBook struct{ changed chan struct{} }

func (singleBook) Addresses(paxos.NodeID) []string { return []string{"nobody"} }
func (b singleBook) Changed() <-chan struct{}      { return b.changed }

// The read must not fall back to a separate HTTP request, which would load the learner even more.
func TestReadIsRefusedWhenTheStreamIsFull(t *testing.T) {
	c, at := openSilentStream(t)
	// An abandoned read keeps its place in the stream until its answer arrives.
	_, _ = c.readOnStream(&at, store.Read{}, "a")
	_, err := c.Query(t.Context(), store.Read{Timeout: time.Second},
		store.RangeQuery(&kv.Range{Span: kv.Span{Key: "a"}}))
	var e *serve.Error
	if !errors.As(err, &e) || e.Code != serve.Overloaded {
		t.Errorf("Query = %v, want Overloaded", err)
	}
}

func TestQueryWithoutRoomReportsOverload(t *testing.T) {
	learner := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		t.Error("the learner was asked")
	}))
	defer learner.Close()
	s, _ := storetest.New(t)
	s.Settings.Learners = []string{"learner1"}
	c := New(s.Shared, fixedBook{"learner1": learner.Listener.Addr().String()}, tlsnet.Dialer{}, nil)
	defer c.Close()
	(&budget.Hold{Account: c.queryLimit}).Force(maxConcurrentQueries)
	_, err := c.Query(t.Context(), store.Read{Timeout: time.Millisecond}, &store.Query{})
	if storeio.Problem(err).Kind() != string(serve.Overloaded) {
		t.Error(err)
	}
}

func TestQueryCallsTheOwnLearnerOnlyIfItIsAMember(t *testing.T) {
	for member, want := range map[string]bool{"m1-learner": true, "learner1": false} {
		s, reader := storetest.New(t)
		s.Settings.ID, s.Settings.Learners = "m1-client", []string{member}
		c := New(s.Shared, singleBook{}, tlsnet.Dialer{}, nil)
		c.Own = func() *store.Reader { return reader }
		if got := c.ownReader(c.ranking().learners[0]) != nil; got != want {
			t.Errorf("member %s: uses the in-process learner = %t, want %t", member, got, want)
		}
	}
}
