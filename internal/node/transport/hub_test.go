package transport

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"paxos/paxos"
	"paxos/test/support/testutil"
)

// fakePeer is the other side of a hub's streams, played by the test.
type fakePeer struct {
	id       paxos.NodeID
	start    string
	listener net.Listener
	dials    atomic.Int64
	refuses  atomic.Bool // closes every new connection
	streams  chan *testStream
}

func newFakePeer(t testing.TB, id paxos.NodeID, start, address string) *fakePeer {
	t.Helper()
	l, err := net.Listen("tcp", address)
	testutil.Must(t, err)
	p := &fakePeer{id: id, start: start, listener: l, streams: make(chan *testStream, 100)}
	done := make(chan struct{})
	go func() {
		defer close(done)
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			p.handshake(t, conn)
		}
	}()
	t.Cleanup(func() { _ = l.Close(); <-done })
	return p
}

func (p *fakePeer) handshake(t testing.TB, conn net.Conn) {
	p.dials.Add(1)
	if p.refuses.Load() {
		_ = conn.Close()
		return
	}
	in := bufio.NewReader(conn)
	if _, err := http.ReadRequest(in); err != nil {
		_ = conn.Close()
		return
	}
	t.Cleanup(func() { _ = conn.Close() })
	_, _ = conn.Write([]byte("HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: " + Protocol +
		"\r\n" +
		HeaderFrom + ": " + string(p.id) + "\r\n" + HeaderStart + ": " + p.start + "\r\n" +
		HeaderReads + ": " + fmt.Sprint(paxos.Reads) + "\r\n\r\n"))
	p.streams <- &testStream{Conn: conn, in: in}
}

// stream returns the next stream that the hub opened.
func (p *fakePeer) stream(t testing.TB) *testStream {
	t.Helper()
	select {
	case s := <-p.streams:
		testutil.Must(t, s.SetDeadline(time.Now().Add(testTimeout)))
		return s
	case <-time.After(testTimeout):
		t.Fatalf("no stream to %s was opened", p.id)
		return nil
	}
}

func (p *fakePeer) address() string { return p.listener.Addr().String() }

// heardEnvelope returns a small message with the number n. wantHeard expects that message as the next on a stream.
func heardEnvelope(to paxos.NodeID, n int) paxos.Envelope {
	return paxos.Envelope{From: "acceptor1", To: to, Message: paxos.Heard{Count: paxos.Number(n)}}
}

func wantHeard(t testing.TB, s *testStream, n int) {
	t.Helper()
	e, err := s.next()
	if err != nil || e.Message.(paxos.Heard).Count != paxos.Number(n) {
		t.Fatalf("message %d: %+v %v", n, e, err)
	}
}

func TestStuckPeerDelaysNoOtherAndUsesLittleMemory(t *testing.T) {
	t.Parallel()
	resolver := newFakeResolver()
	stuck, good := newFakePeer(t, "learner1", "s", "127.0.0.1:0"), newFakePeer(t, "learner2", "g", "127.0.0.1:0")
	resolver.set("learner1", stuck.address())
	resolver.set("learner2", good.address())
	h := newHub(t, resolver)
	h.Send([]paxos.Envelope{heardEnvelope("learner1", 0), heardEnvelope("learner2", 0)})
	_, s := stuck.stream(t), good.stream(t)
	wantHeard(t, s, 0)
	value := paxos.Value{Commands: []paxos.Command{{Body: make([]byte, 1<<20)}}}
	large := paxos.Envelope{From: "acceptor1", To: "learner1", Message: paxos.Learn{Votes: []paxos.Vote{{Value: &value}}}}
	h.mu.RLock()
	waiting := h.links["learner1"].queue
	h.mu.RUnlock()
	began, maxQueuedBytes := time.Now(), 0
	for n := 1; n <= 300; n++ {
		h.Send([]paxos.Envelope{large, heardEnvelope("learner2", n)})
		wantHeard(t, s, n)
		waiting.mu.Lock()
		maxQueuedBytes = max(maxQueuedBytes, waiting.bytes)
		waiting.mu.Unlock()
	}
	// A hub that waited for the stuck peer would need writeTimeout for every few messages.
	if took := time.Since(began); took > testTimeout {
		t.Errorf("300 messages to a good peer took %v beside a stuck one", took)
	}
	if maxQueuedBytes > QueueBytes || h.Lost.Load() < 100 {
		t.Errorf("%d bytes waited for the stuck peer, %d messages were lost", maxQueuedBytes, h.Lost.Load())
	}
	// The hub abandons the stuck stream, and opens another.
	testutil.Until(t, "another try", func() bool { return stuck.dials.Load() > 1 })
}

func TestAStreamIsOpenedAgainWithBackOff(t *testing.T) {
	t.Parallel()
	resolver := newFakeResolver()
	p := newFakePeer(t, "learner1", "1", "127.0.0.1:0")
	resolver.set("learner1", p.address())
	h := newHub(t, resolver)
	h.Send([]paxos.Envelope{heardEnvelope("learner1", 1)})
	first := p.stream(t)
	wantHeard(t, first, 1)
	p.refuses.Store(true)
	testutil.Must(t, first.Close())
	began := p.dials.Load()
	end := time.Now().Add(1500 * time.Millisecond)
	testutil.Until(t, "a while", func() bool { return time.Now().After(end) })
	if n := p.dials.Load() - began; n < 3 || n > 15 {
		t.Errorf("%d dials in 1.5 s, want 3 to 15: the pause doubles from 20 ms to 1 s", n)
	}
	p.refuses.Store(false)
	again := p.stream(t)
	h.Send([]paxos.Envelope{heardEnvelope("learner1", 2)})
	wantHeard(t, again, 2)
	// The peer starts again at another address; a new address ends the pause.
	testutil.Must(t, p.listener.Close())
	moved := newFakePeer(t, "learner1", "2", "127.0.0.1:0")
	testutil.Must(t, again.Close())
	resolver.set("learner1", moved.address())
	third := moved.stream(t)
	h.Send([]paxos.Envelope{heardEnvelope("learner1", 3)})
	wantHeard(t, third, 3)
}

func TestAddressOfAnotherNodeIsNotUsed(t *testing.T) {
	resolver := newFakeResolver()
	wrong, right := newFakePeer(t, "learner2", "w", "127.0.0.1:0"), newFakePeer(t, "learner1", "r", "127.0.0.1:0")
	resolver.set("learner1", wrong.address(), right.address())
	h := newHub(t, resolver)
	h.Send([]paxos.Envelope{heardEnvelope("learner1", 1)})
	s := right.stream(t)
	testutil.Until(t, "the stream", func() bool { return len(h.Streams()) == 1 })
	h.Send([]paxos.Envelope{heardEnvelope("learner1", 2)})
	e, err := s.next()
	if err != nil || e.To != "learner1" {
		t.Fatalf("got %+v, %v; want a message to learner1", e, err)
	}
	if wrong.dials.Load() == 0 {
		t.Error("the first address was not tried")
	}
}

func TestDisconnectedPeersLeaveNoState(t *testing.T) {
	n := newTestNode(t)
	for range 50 {
		for _, id := range []paxos.NodeID{"stranger1", "stranger2", "proposer8"} {
			s := dial(t, n, id, "")
			for range 20 {
				s.send(t, paxos.Survey{})
			}
			testutil.Must(t, s.Close())
		}
	}
	testutil.Until(t, "all streams have begun", func() bool { return n.hub.Opened.Load() == 50*3 })
	testutil.Until(t, "nothing of the strangers is left", func() bool {
		n.hub.mu.RLock()
		defer n.hub.mu.RUnlock()
		return len(n.hub.links)+len(n.hub.inbound) == 0
	})
	dial(t, n, "proposer8", "").survey(t, 5)
}

func TestASilentStreamEnds(t *testing.T) {
	t.Parallel()
	n := newTestNode(t)
	began := time.Now()
	s := dial(t, n, "proposer9", "")
	var err error
	for err == nil {
		_, err = s.next()
	}
	if took := time.Since(began); took < readTimeout/2 || errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("a silent stream ended after %v (%v)", took, err)
	}
	testutil.Until(t, "it is no longer listed", func() bool { return len(n.hub.Streams()) == 0 })
}

func TestTwoStreamsUnderOneIDBothGetTheAnswers(t *testing.T) {
	n := newTestNode(t)
	one, two := dial(t, n, "proposer9", ""), dial(t, n, "proposer9", "")
	testutil.Until(t, "both are there", func() bool { return n.incoming("proposer9") == 2 })
	one.survey(t, 1)
	wantSurveyed(t, two, 1)
	testutil.Must(t, one.Close())
	two.survey(t, 2)
}

func TestTwoProcessesUnderOneIDAreBothAnsweredThoughOneWasDialled(t *testing.T) {
	n := newTestNode(t)
	first := newFakePeer(t, "proposer9", "first", "127.0.0.1:0")
	n.resolver.set("proposer9", first.address())
	n.hub.Send([]paxos.Envelope{heardEnvelope("proposer9", 1)})
	dialled := first.stream(t)
	wantHeard(t, dialled, 1)
	second, same := dial(t, n, "proposer9", "second"), dial(t, n, "proposer9", "first")
	testutil.Until(t, "both streams", func() bool { return n.incoming("proposer9") == 2 })
	n.hub.Send([]paxos.Envelope{heardEnvelope("proposer9", 2)})
	wantHeard(t, dialled, 2)
	wantHeard(t, second, 2)
	first.refuses.Store(true)
	testutil.Must(t, dialled.Close())
	testutil.Until(t, "the dialled stream's end", func() bool {
		n.hub.mu.RLock()
		defer n.hub.mu.RUnlock()
		return n.hub.links["proposer9"].open.Load() == nil
	})
	n.hub.Send([]paxos.Envelope{heardEnvelope("proposer9", 3)})
	// The first process got the second message once, over the other stream.
	wantHeard(t, same, 3)
	wantHeard(t, second, 3)
}

// A request must not reach both processes with one id. One could refuse the request while the other executes it, and
// the sender would trust the refusal.
func TestARequestReachesOneOfTwoProcessesUnderOneID(t *testing.T) {
	n := newTestNode(t)
	first := newFakePeer(t, "proposer9", "first", "127.0.0.1:0")
	n.resolver.set("proposer9", first.address())
	n.hub.Send([]paxos.Envelope{heardEnvelope("proposer9", 1)})
	dialled := first.stream(t)
	wantHeard(t, dialled, 1)
	second := dial(t, n, "proposer9", "second")
	testutil.Until(t, "both streams", func() bool { return n.incoming("proposer9") == 1 })
	propose := paxos.Envelope{From: "acceptor1", To: "proposer9", Message: paxos.Propose{Attempt: 7}}
	n.hub.Send([]paxos.Envelope{propose})
	if e, err := dialled.next(); err != nil || e.Message.Kind() != paxos.KindPropose {
		t.Errorf("the dialled process got %+v, %v", e, err)
	}
	n.hub.Send([]paxos.Envelope{heardEnvelope("proposer9", 2)})
	wantHeard(t, dialled, 2)
	// If the request had come here too, it would arrive first.
	wantHeard(t, second, 2)
}

// Two processes share an id. The one that does not lead names its own id as the leader, so the hub must try the other
// address.
func TestStreamMovesToTheLeadingProcessOfAnID(t *testing.T) {
	resolver := newFakeResolver()
	h := newHub(t, resolver)
	idle, leads := newFakePeer(t, "proposer9", "idle", "127.0.0.1:0"),
		newFakePeer(t, "proposer9", "leads", "127.0.0.1:0")
	resolver.set("proposer9", idle.address())
	h.Send([]paxos.Envelope{heardEnvelope("proposer9", 1)})
	s := idle.stream(t)
	wantHeard(t, s, 1)
	refused := paxos.Refused{Reason: paxos.NotLeading, Leader: "proposer9"}
	refuse := encodeFrame(nil, paxos.Envelope{From: "proposer9", To: "acceptor1", Message: refused})
	_, err := s.Write(refuse)
	testutil.Must(t, err)
	// With only one address, there is no other process to try, so the stream stays open.
	h.Send([]paxos.Envelope{heardEnvelope("proposer9", 2)})
	wantHeard(t, s, 2)
	resolver.set("proposer9", idle.address(), leads.address())
	_, err = s.Write(refuse)
	testutil.Must(t, err)
	// The stream must end because of the message, well before its idle timeout.
	testutil.Must(t, s.SetReadDeadline(time.Now().Add(readTimeout/2)))
	// If the other side has unread bytes, its close arrives as a reset.
	if e, err := s.next(); !errors.Is(err, io.EOF) && !errors.Is(err, syscall.ECONNRESET) {
		t.Fatalf("the stream goes on: %+v, %v", e, err)
	}
	leads.stream(t)
}
