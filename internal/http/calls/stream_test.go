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

// node is a fake transport to a node, which answers a question only when the test tells it to.
type node struct {
	conn  net.Conn
	asked atomic.Int64 // questions received
}

// RoundTrip implements http.RoundTripper.
func (n *node) RoundTrip(r *http.Request) (*http.Response, error) {
	near, far := net.Pipe()
	n.conn = far
	go func() {
		for frames := wire.NewFrames(far); ; {
			kind, _, err := frames.Next()
			if err != nil {
				return
			}
			if kind == wire.KindRead {
				n.asked.Add(1)
			}
		}
	}()
	return &http.Response{StatusCode: http.StatusSwitchingProtocols, Body: near,
		Header: http.Header{"Upgrade": r.Header["Upgrade"], wire.HeaderWindow: {"2"}}}, nil
}

func (n *node) answer(id uint64) {
	_, _ = n.conn.Write(wire.AppendAnswer(nil, wire.Answer{ID: id}))
	synctest.Wait()
}

type read struct{ Call }

// Append implements Question.
func (*read) Append(b []byte, id uint64) []byte { return wire.AppendRead(b, wire.Read{ID: id}, "k") }

// withStream runs a test in simulated time. ask sends a question, and returns a channel for the call's error.
func withStream(t *testing.T, window int, test func(t *testing.T, n *node, s *Stream,
	ask func(batch bool) <-chan error)) {
	synctest.Test(t, func(t *testing.T) {
		n := &node{}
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
				r := &read{Call{Until: time.Now().Add(time.Second), Batch: batch}}
				err := s.Do(context.Background(), &r.Call, r)
				if r.Left {
					err = errors.Join(err, errLeft)
				}
				ended <- err
			}()
			synctest.Wait()
			return ended
		})
	})
}

var errLeft = errors.New("the question may have left")

// While many questions are in flight, a few new ones that allow batching are held back, to be written together.
func TestFewQuestionsAreQueuedBesideManyInFlight(t *testing.T) {
	withStream(t, 10_000, func(t *testing.T, n *node, s *Stream, ask func(batch bool) <-chan error) {
		asked, want := 0, 0
		enter := func(batch bool) { asked++; ask(batch) }
		writes := func(all bool, when string) {
			t.Helper()
			if all {
				want = asked
			}
			if came := int(n.asked.Load()); came != want {
				t.Fatalf("%s: %d of %d came, not %d", when, came, asked, want)
			}
		}
		enter(true)
		writes(true, "the first one")
		for range 19 {
			enter(true)
		}
		s.stopWaiting()
		synctest.Wait()
		writes(true, "all that wait")
		for i := range 9 {
			enter(true)
			writes(false, fmt.Sprintf("%d beside 20", i+1))
		}
		n.answer(1)
		writes(true, "9 beside 19")
		enter(true)
		writes(false, "one beside 28")
		enter(false)
		writes(true, "with one that does not wait")
		enter(true)
		writes(false, "one beside 29")
		<-time.After(Hold(29) / 2)
		n.answer(2)
		enter(true)
		writes(false, "two beside 28, some time later")
		<-time.After(Hold(29) - Hold(29)/2 - 1)
		writes(false, "just before the timeout of the first")
		<-time.After(1)
		synctest.Wait()
		writes(true, "after the timeout, without an answer")
		enter(true)
		writes(false, "one beside 30")
		for id := 3; id < asked; id++ {
			n.answer(uint64(id))
		}
		writes(true, "with nothing in flight any more")

		enter(true)
		writes(true, "the next one")
		s.batched = 10_000
		for range batchSize - 1 {
			enter(true)
			writes(false, "fewer than are worth a write")
		}
		enter(true)
		writes(true, "enough for a write of their own")
	})
}

func TestFullWindowRefusesOrDelaysAQuestion(t *testing.T) {
	withStream(t, 2, func(t *testing.T, n *node, _ *Stream, ask func(bool) <-chan error) {
		first, second := ask(false), ask(false)
		if err := <-ask(false); !errors.Is(err, ErrFull) {
			t.Error(err)
		}
		n.answer(1)
		if err := <-first; err != nil {
			t.Error(err)
		}
		if err := <-second; !errors.Is(err, context.DeadlineExceeded) || !errors.Is(err, errLeft) {
			t.Error(err)
		}
	})
	withStream(t, 0, func(t *testing.T, n *node, _ *Stream, ask func(bool) <-chan error) {
		ask(false)
		ask(false)
		third, fourth := ask(false), ask(false)
		n.answer(2)
		if came := n.asked.Load(); came != 3 {
			t.Errorf("%d came", came)
		}
		for _, waiting := range []<-chan error{third, fourth} {
			if err := <-waiting; !errors.Is(err, context.DeadlineExceeded) ||
				errors.Is(err, errLeft) != (waiting == third) {
				t.Error(err)
			}
		}
	})
}

// A caller may ask for a stream just after another caller's has opened. Close would miss a replaced stream.
func TestOpenKeepsAnOpenStream(t *testing.T) {
	withStream(t, 0, func(t *testing.T, _ *node, s *Stream, _ func(bool) <-chan error) {
		if s.Address.Open() != nil || s.Address.Stream() != s {
			t.Error("a second stream is opened")
		}
	})
}
