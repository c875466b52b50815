package transport

import (
	"bufio"
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/sirupsen/logrus"
	"go.uber.org/goleak"

	"paxos/paxos"
	"paxos/test/support/testutil"
)

const testTimeout = testutil.Patience

func TestMain(m *testing.M) {
	testutil.SetParallel(16)
	goleak.VerifyTestMain(m, goleak.Cleanup(func(code int) { os.Exit(code) }))
}

// fakeResolver is a Resolver of fixed entries.
type fakeResolver struct {
	mu        sync.Mutex
	addresses map[paxos.NodeID][]string
	changed   chan struct{}
}

func newFakeResolver() *fakeResolver {
	return &fakeResolver{addresses: map[paxos.NodeID][]string{}, changed: make(chan struct{})}
}

func (b *fakeResolver) set(id paxos.NodeID, addresses ...string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.addresses[id] = addresses
	close(b.changed)
	b.changed = make(chan struct{})
}

func (b *fakeResolver) Addresses(id paxos.NodeID) []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Clone(b.addresses[id])
}

// RoleOf derives the role from the name, for nodes that have an address.
func (b *fakeResolver) RoleOf(id paxos.NodeID) paxos.RoleName {
	if len(b.Addresses(id)) == 0 {
		return ""
	}
	return paxos.RoleName(strings.TrimRight(string(id), "0123456789"))
}

func (b *fakeResolver) Changed() <-chan struct{} {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.changed
}

var config = paxos.Seeds{Acceptors: []paxos.NodeID{"acceptor1"}}.Stamp()

func newHub(t testing.TB, resolver Resolver) *Hub {
	t.Helper()
	log := logrus.New()
	log.SetOutput(io.Discard)
	h := NewHub("acceptor1", config, resolver, logrus.NewEntry(log))
	h.Handle(func(paxos.Envelope) error { return nil })
	t.Cleanup(h.Close)
	return h
}

// testNode is a listening hub for acceptor1. It answers a Survey, and does not accept a Learn.
type testNode struct {
	hub      *Hub
	resolver *fakeResolver
	address  string
}

func newTestNode(t testing.TB) *testNode {
	t.Helper()
	n := &testNode{resolver: newFakeResolver()}
	n.hub = newHub(t, n.resolver)
	n.hub.Handle(func(e paxos.Envelope) error {
		switch m := e.Message.(type) {
		case paxos.Survey:
			n.hub.Send([]paxos.Envelope{{From: "acceptor1", To: e.From, Message: paxos.Surveyed{Question: m.Question}}})
		case paxos.Learn:
			return errors.New("not taken")
		}
		return nil
	})
	l, err := net.Listen("tcp", "127.0.0.1:0")
	testutil.Must(t, err)
	n.address = l.Addr().String()
	handler := func(w http.ResponseWriter, r *http.Request) {
		conn, buffered, err := http.NewResponseController(w).Hijack()
		if err != nil {
			t.Error(err)
			return
		}
		n.hub.Accept(Connection{Conn: conn, Socket: conn, Buffered: buffered.Reader,
			Peer: paxos.NodeID(r.Header.Get(HeaderFrom)), Start: r.Header.Get(HeaderStart)})
	}
	server := &http.Server{ReadHeaderTimeout: testTimeout, Handler: http.HandlerFunc(handler)}
	done := make(chan struct{})
	go func() { defer close(done); _ = server.Serve(l) }()
	t.Cleanup(func() { _ = server.Close(); <-done })
	return n
}

// incoming returns the number of streams that a peer has opened.
func (n *testNode) incoming(id paxos.NodeID) int {
	n.hub.mu.RLock()
	defer n.hub.mu.RUnlock()
	return len(n.hub.inbound[id])
}

// testStream is the test's end of a stream.
type testStream struct {
	net.Conn
	in   *bufio.Reader
	from paxos.NodeID
}

// dial opens a stream to a node, as a peer with the given start id.
func dial(t testing.TB, n *testNode, from paxos.NodeID, start string) *testStream {
	t.Helper()
	conn, err := net.Dial("tcp", n.address)
	testutil.Must(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	r, err := http.NewRequest(http.MethodPost, "http://"+n.address, nil)
	testutil.Must(t, err)
	r.Header.Set("Connection", "Upgrade")
	r.Header.Set("Upgrade", Protocol)
	r.Header.Set(HeaderFrom, string(from))
	r.Header.Set(HeaderStart, start)
	testutil.Must(t, conn.SetDeadline(time.Now().Add(testTimeout)))
	testutil.Must(t, r.Write(conn))
	in := bufio.NewReader(conn)
	response, err := http.ReadResponse(in, r)
	testutil.Must(t, err)
	testutil.Must(t, response.Body.Close())
	got := response.Header
	right := got.Get(HeaderFrom) == "acceptor1" && got.Get(HeaderStart) == n.hub.Start()
	if response.StatusCode != http.StatusSwitchingProtocols || !right {
		t.Fatalf("the stream is answered with %v %v", response.Status, response.Header)
	}
	return &testStream{conn, in, from}
}

// next returns the next message, or an error if the stream has ended.
func (s *testStream) next() (paxos.Envelope, error) {
	in := frameReader{from: s.in, onControl: s.answerMark}
	for {
		b, err := in.next()
		if err != nil {
			return paxos.Envelope{}, err
		}
		if b != nil {
			return paxos.DecodeEnvelope(b)
		}
	}
}

// answerMark answers a flow-control mark with a receipt, so that the peer keeps sending. If the peer has closed the
// stream, next reports that.
func (s *testStream) answerMark(kind frameKind) error {
	if kind == markFrame || kind == congestedMarkFrame {
		_, _ = s.Write(appendHeader(nil, receiptFrame, 0))
	}
	return nil
}

func (s *testStream) send(t testing.TB, m paxos.Message) {
	t.Helper()
	_, err := s.Write(encodeFrame(nil, paxos.Envelope{From: s.from, To: "acceptor1", Message: m}))
	testutil.Must(t, err)
}

// survey sends a Survey, and checks that it is answered.
func (s *testStream) survey(t testing.TB, question paxos.Number) {
	t.Helper()
	s.send(t, paxos.Survey{Question: question})
	wantSurveyed(t, s, question)
}

func wantSurveyed(t testing.TB, s *testStream, question paxos.Number) {
	t.Helper()
	if e, err := s.next(); err != nil || e.Message.(paxos.Surveyed).Question != question {
		t.Fatalf("the answer to question %d is %+v, %v", question, e, err)
	}
}

// encodeFrame appends an envelope's frame, encoded in one piece.
func encodeFrame(b []byte, e paxos.Envelope) []byte { return appendFrame(b, &e) }

// readFrame reads one frame. It returns nil for a frame that has no message.
func readFrame(r io.Reader) ([]byte, error) {
	return (&frameReader{from: r, onControl: func(frameKind) error { return nil }}).next()
}
