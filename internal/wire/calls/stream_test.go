package calls

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"paxos/internal/wire"
)

// fakeNode is a transport to a node that answers a request only when the test tells it to.
type fakeNode struct {
	conn     net.Conn
	received atomic.Int64 // the number of requests received
}

// RoundTrip implements http.RoundTripper.
func (n *fakeNode) RoundTrip(r *http.Request) (*http.Response, error) {
	near, far := net.Pipe()
	n.conn = far
	go func() {
		for frames := wire.NewFrames(far); ; {
			kind, _, err := frames.Next()
			if err != nil {
				return
			}
			if kind == wire.KindRead {
				n.received.Add(1)
			}
		}
	}()
	return &http.Response{StatusCode: http.StatusSwitchingProtocols, Body: near,
		Header: http.Header{"Upgrade": r.Header["Upgrade"], wire.HeaderWindow: {"2"}}}, nil
}

func (n *fakeNode) answer(id uint64) {
	_, _ = n.conn.Write(wire.AppendAnswer(nil, wire.Answer{ID: id}))
	synctest.Wait()
}

type readCall struct{ Call }

// Append implements Request.
func (*readCall) Append(b []byte, id uint64) []byte {
	return wire.AppendRead(b, wire.Read{ID: id}, "k")
}

// withStream runs a test in simulated time. send sends a request, and returns a channel for the call's error.
func withStream(t *testing.T, window int, test func(t *testing.T, n *fakeNode, s *Stream,
	send func(batch bool) <-chan error)) {
	synctest.Test(t, func(t *testing.T) {
		n := &fakeNode{}
		a := &Address{Transport: n, Base: "http://a:1", Protocol: wire.ReadsProtocol, Window: window,
			LongestPause: time.Second}
		<-a.Open()
		defer func() {
			_ = n.conn.Close()
			synctest.Wait()
		}()
		s := a.Stream()
		test(t, n, s, func(batch bool) <-chan error {
			ended := make(chan error, 1)
			go func() {
				r := &readCall{Call{Deadline: time.Now().Add(time.Second), Batch: batch}}
				err := s.Do(context.Background(), &r.Call, r)
				if r.MaybeSent {
					err = errors.Join(err, errMaybeSent)
				}
				ended <- err
			}()
			synctest.Wait()
			return ended
		})
	})
}

var errMaybeSent = errors.New("the request may have been sent")

// While many requests are in flight, a few new ones that allow batching are held back, to be written together.
// wantWritten(true) checks that all requests have reached the node, and wantWritten(false) that no further one has.
func TestRequestsAreHeldWhileManyAreInFlight(t *testing.T) {
	withStream(t, 10_000, func(t *testing.T, n *fakeNode, s *Stream, send func(batch bool) <-chan error) {
		sent, want := 0, 0
		enqueue := func(batch bool) { sent++; send(batch) }
		wantWritten := func(all bool, when string) {
			t.Helper()
			if all {
				want = sent
			}
			if arrived := int(n.received.Load()); arrived != want {
				t.Fatalf("%s: %d of %d requests arrived, want %d", when, arrived, sent, want)
			}
		}
		enqueue(true)
		wantWritten(true, "the first one")
		for range 19 {
			enqueue(true)
		}
		s.endHold()
		synctest.Wait()
		wantWritten(true, "after the hold has ended")
		for i := range 9 {
			enqueue(true)
			wantWritten(false, fmt.Sprintf("%d queued, 20 in flight", i+1))
		}
		n.answer(1)
		wantWritten(true, "9 queued, 19 in flight")
		enqueue(true)
		wantWritten(false, "1 queued, 28 in flight")
		enqueue(false)
		wantWritten(true, "after a request that allows no batching")
		enqueue(true)
		wantWritten(false, "1 queued, 29 in flight")
		<-time.After(BatchDelay(29) / 2)
		n.answer(2)
		enqueue(true)
		wantWritten(false, "2 queued, 28 in flight, some time later")
		<-time.After(BatchDelay(29) - BatchDelay(29)/2 - 1)
		wantWritten(false, "just before the timeout of the first")
		<-time.After(1)
		synctest.Wait()
		wantWritten(true, "after the timeout, without an answer")
		enqueue(true)
		wantWritten(false, "1 queued, 30 in flight")
		for id := 3; id < sent; id++ {
			n.answer(uint64(id))
		}
		wantWritten(true, "with nothing in flight any more")

		enqueue(true)
		wantWritten(true, "the next one")
		s.batched = 10_000
		for range batchSize - 1 {
			enqueue(true)
			wantWritten(false, "less than a full batch")
		}
		enqueue(true)
		wantWritten(true, "a full batch")
	})
}

func TestFullWindowRefusesOrDelaysARequest(t *testing.T) {
	withStream(t, 2, func(t *testing.T, n *fakeNode, _ *Stream, send func(bool) <-chan error) {
		first, second := send(false), send(false)
		if err := <-send(false); !errors.Is(err, ErrFull) {
			t.Error(err)
		}
		n.answer(1)
		if err := <-first; err != nil {
			t.Error(err)
		}
		if err := <-second; !errors.Is(err, context.DeadlineExceeded) || !errors.Is(err, errMaybeSent) {
			t.Error(err)
		}
	})
	withStream(t, 0, func(t *testing.T, n *fakeNode, _ *Stream, send func(bool) <-chan error) {
		send(false)
		send(false)
		third, fourth := send(false), send(false)
		n.answer(2)
		if arrived := n.received.Load(); arrived != 3 {
			t.Errorf("%d requests arrived, want 3", arrived)
		}
		for _, waiting := range []<-chan error{third, fourth} {
			if err := <-waiting; !errors.Is(err, context.DeadlineExceeded) ||
				errors.Is(err, errMaybeSent) != (waiting == third) {
				t.Error(err)
			}
		}
	})
}

// A caller may call Open just after another caller's Open has succeeded. It must not replace the open stream, which
// Close could then no longer end.
func TestOpenKeepsAnOpenStream(t *testing.T) {
	withStream(t, 0, func(t *testing.T, _ *fakeNode, s *Stream, _ func(bool) <-chan error) {
		if s.Address.Open() != nil || s.Address.Stream() != s {
			t.Error("a second stream is opened")
		}
	})
}
