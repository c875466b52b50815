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

	"paxos/client/wire"
	"paxos/internal/httpbase"
	"paxos/internal/store"
	"paxos/internal/store/query"
	"paxos/internal/store/storetest"
	"paxos/internal/tlsnet"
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

// newOpenStream opens a stream to a silent learner, with room for so many reads.
func newOpenStream(s *learnerStreams, window int) *learnerStream {
	s.transport = silentLearner{}
	to := s.to("nobody")
	to.Window = window
	<-to.Open()
	return to
}

func TestAReadWithoutAnAnswerInTimeIsGivenUp(t *testing.T) {
	s := newLearnerStreams(nil, nil)
	defer s.close()
	if got, asked, err := newOpenStream(s, 1).ask(Question{Read: &wire.Read{}, Key: "a"}, time.Millisecond,
		time.Millisecond); got != nil || !asked || !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("ask gave %v, %v, %v", got, asked, err)
	}
}

// book has one learner.
type book struct{ changed chan struct{} }

func (book) Addresses(paxos.NodeID) []string { return []string{"nobody"} }
func (b book) Changed() <-chan struct{}      { return b.changed }

// It does not go another way either: a request of its own would cost the learner more.
func TestAReadForWhichThereIsNoRoomIsRefused(t *testing.T) {
	s, _ := storetest.New(t)
	s.Settings.Learners = []string{"learner1"}
	r := New(s.Node, book{}, tlsnet.Dialer{}, Meters{})
	defer r.Close()
	// The place of a read that was given up is taken until its answer comes.
	_, _, _ = newOpenStream(r.reads, 1).ask(Question{Read: &wire.Read{}, Key: "a"}, time.Millisecond, time.Millisecond)
	_, err := r.Ask(t.Context(), Question{Timeout: time.Second, Read: &wire.Read{}, Key: "a"})
	var e *store.Error
	if !errors.As(err, &e) || e.Code != store.Overloaded {
		t.Errorf("ask gave %v", err)
	}
}

func TestQueryThatFindsNoRoomIsOverload(t *testing.T) {
	learner := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		t.Error("the learner was asked")
	}))
	defer learner.Close()
	s, _ := storetest.New(t)
	c := New(s.Node, book{}, tlsnet.Dialer{}, Meters{})
	c.querying.TryAcquire(queriesAtOnce)
	q := Question{Method: http.MethodPost, query: &query.Query{}, Path: func(time.Duration) string { return "/query" }}
	a := attempts{client: c, Question: q, end: time.Now()}
	a.ask(t.Context(), learner.Listener.Addr().String(), 1)
	if _, err := a.last(); httpbase.Problem(err).Kind() != string(store.Overloaded) {
		t.Error(err)
	}
}

func TestQueryCallsTheOwnLearnerOnlyIfItIsAMember(t *testing.T) {
	for member, want := range map[string]bool{"m1-learner": true, "learner1": false} {
		s, reader := storetest.New(t)
		s.Settings.ID, s.Settings.Learners = "m1-client", []string{member}
		c := New(s.Node, book{}, tlsnet.Dialer{}, Meters{})
		c.Own = func() *store.Reader { return reader }
		if got := c.ownReader() != nil; got != want {
			t.Errorf("with the member %s, the own learner is called: %t", member, got)
		}
	}
}
