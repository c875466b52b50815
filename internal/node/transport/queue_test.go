package transport

import (
	"bytes"
	"errors"
	"io"
	"net"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"paxos/internal/security/tlsnet"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// connPair returns both ends of a connection.
func connPair(t testing.TB) (near, far net.Conn) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	testutil.Must(t, err)
	defer func() { testutil.Must(t, l.Close()) }()
	near, err = net.Dial("tcp", l.Addr().String())
	testutil.Must(t, err)
	far, err = l.Accept()
	testutil.Must(t, err)
	t.Cleanup(func() { _, _ = near.Close(), far.Close() })
	return near, far
}

func newQueuedMessage(e paxos.Envelope) queuedMessage {
	return queuedMessage{envelope: e, size: paxos.MessageSize(e.Message)}
}

// takeFrames removes all queued messages, and returns their frames.
func takeFrames(q *sendQueue) (all []byte) {
	rest, list := q.take(nil)
	_, _ = writeFrames(nil, rest, list, func(b []byte) error { all = append(all, b...); return nil })
	return all
}

// The backlog of a slow peer must never be copied as a whole.
func TestBacklogIsWrittenInPartsThatFitTheBuffer(t *testing.T) {
	var list []queuedMessage
	for range 40 {
		list = append(list, newQueuedMessage(paxos.Envelope{Message: paxos.SnapshotPart{Bytes: make([]byte, 100<<10)}}))
	}
	list = append(list, newQueuedMessage(paxos.Envelope{Message: paxos.SnapshotPart{Bytes: make([]byte, 3<<20)}}))
	list = append(list, newQueuedMessage(heardEnvelope("learner1", 7)))
	var all []byte
	var parts []int
	buf, err := writeFrames(nil, appendKeepalive(nil), slices.Clone(list), func(b []byte) error {
		all, parts = append(all, b...), append(parts, len(b))
		return nil
	})
	testutil.Must(t, err)
	in, n := bytes.NewReader(all), 0
	for ; ; n++ {
		if _, err := readFrame(in); err == io.EOF {
			break
		} else if err != nil {
			t.Fatalf("after %d frames: %v", n, err)
		}
	}
	if n != 1+len(list) || len(parts) != 15 || cap(buf) > 5<<20 {
		t.Errorf("%d frames, writes of %d bytes, buffer of %d; want 43 frames, 15 writes, at most 5 MiB",
			n, parts, cap(buf))
	}
	errWrite := errors.New("no")
	if _, err := writeFrames(buf, nil, list, func([]byte) error { return errWrite }); err != errWrite {
		t.Errorf("after a failed write, writeFrames returns %v", err)
	}
}

func TestSmallMessageIsWrittenWithoutWakingTheWriter(t *testing.T) {
	near, far := connPair(t)
	var lost atomic.Uint64
	q := newSendQueue(&lost)
	q.attach(tlsnet.DirectWriterOf(near))
	<-q.wake // a new stream is woken, because messages may be queued
	e := heardEnvelope("learner1", 7)
	q.add(newQueuedMessage(e))
	q.flush()
	if len(q.wake) > 0 || !q.empty() {
		t.Error("the message waits for the stream's goroutine")
	}
	testutil.Must(t, far.SetReadDeadline(time.Now().Add(testTimeout)))
	message, err := readFrame(far)
	testutil.Must(t, err)
	if got, err := paxos.DecodeEnvelope(message); err != nil || got.Message != e.Message {
		t.Errorf("got %+v, %v; want %+v", got, err, e)
	}
}

// Later messages must wait, even if the connection has room for them.
func TestNoMessageOvertakesAPartialWrite(t *testing.T) {
	near, far := connPair(t)
	var lost atomic.Uint64
	q := newSendQueue(&lost)
	q.attach(tlsnet.DirectWriterOf(near))
	count := 0
	send := func() {
		count++
		part := paxos.SnapshotPart{Slot: paxos.Slot(count), Bytes: make([]byte, 30<<10)}
		e := paxos.Envelope{From: "a", To: "b", Message: part}
		q.add(newQueuedMessage(e))
		q.flush()
	}
	for len(q.partial) == 0 {
		send()
	}
	testutil.Must(t, far.SetReadDeadline(time.Now().Add(testTimeout)))
	read := 0
	next := func() {
		message, err := readFrame(far)
		testutil.Must(t, err)
		e, err := paxos.DecodeEnvelope(message)
		testutil.Must(t, err)
		if read++; e.Message.(paxos.SnapshotPart).Slot != paxos.Slot(read) {
			t.Fatalf("got message %d, want %d", e.Message.(paxos.SnapshotPart).Slot, read)
		}
	}
	for read < count-1 {
		next()
	}
	send()
	if len(q.messages) != 1 {
		t.Error("a message overtakes part of another")
	}
	for range 2 {
		b := takeFrames(q)
		send()
		if len(q.messages) != 1 {
			t.Error("a message overtook bytes that were dequeued but not written yet")
		}
		_, err := near.Write(b)
		testutil.Must(t, err)
	}
	q.take(nil)
	for read < count-1 {
		next()
	}
}

func TestFullQueueDropsWholeMessages(t *testing.T) {
	var lost atomic.Uint64
	q := newSendQueue(&lost)
	e := heardEnvelope("learner1", 7)
	for range maxQueued + 10 {
		q.add(newQueuedMessage(e))
	}
	if lost.Load() != 10 {
		t.Errorf("%d of %d were lost, there is room for %d", lost.Load(), maxQueued+10, maxQueued)
	}
	q.drop()
	q.limit = QueueBytes
	large := paxos.Envelope{Message: paxos.SnapshotPart{Bytes: make([]byte, 20<<20)}}
	for range 4 {
		q.add(newQueuedMessage(large))
	}
	if lost.Load() != 11 || q.bytes > QueueBytes {
		t.Errorf("%d were lost in all, and %d bytes wait", lost.Load(), q.bytes)
	}
	waiting := takeFrames(q)
	for in, n := bytes.NewReader(waiting), 0; ; n++ {
		if _, err := readFrame(in); err == io.EOF && n == 3 {
			return
		} else if err != nil {
			t.Fatalf("after %d frames: %v", n, err)
		}
	}
}

func TestKeepaliveIsSentOnlyAfterSilence(t *testing.T) {
	var lost atomic.Uint64
	q := newSendQueue(&lost)
	e := heardEnvelope("learner1", 7)
	q.add(newQueuedMessage(e))
	sent := takeFrames(q)
	q.addKeepalive()
	if b := takeFrames(q); len(sent) == 0 || len(b) > 0 {
		t.Errorf("a keepalive of %d bytes is sent soon after a message of %d", len(b), len(sent))
	}
	q.addKeepalive()
	if b := takeFrames(q); !bytes.Equal(b, appendKeepalive(nil)) {
		t.Errorf("after a silence % x is sent", b)
	}
}

// The body that the peers share is encoded only once.
func TestBroadcastSendsTheSameBytesAsSingleSends(t *testing.T) {
	resolver := newFakeResolver()
	h := newHub(t, resolver)
	ids := []paxos.NodeID{"learner1", "learner2"}
	peers := map[paxos.NodeID]*testStream{}
	for _, id := range ids {
		p := newFakePeer(t, id, "s", "127.0.0.1:0")
		resolver.set(id, p.address())
		h.Send([]paxos.Envelope{heardEnvelope(id, 1)})
		peers[id] = p.stream(t)
		wantHeard(t, peers[id], 1)
	}
	var sent []paxos.Envelope
	addMessage := func(m paxos.Message, to ...paxos.NodeID) {
		for _, id := range to {
			sent = append(sent, paxos.Envelope{From: "acceptor1", To: id, Message: m})
		}
	}
	large := paxos.Value{Commands: []paxos.Command{{Body: make([]byte, minSharedBytes)}}}
	votes, others := []paxos.Vote{{Slot: 4, Value: &large}}, []paxos.Vote{{Slot: 5, Value: &large}}
	proposals := []paxos.Proposal{{Slot: 6, Value: large}}
	addMessage(paxos.Learn{Votes: votes}, ids...)
	addMessage(paxos.Learn{Votes: others}, ids...)
	addMessage(paxos.Learn{Votes: others, Store: 9}, ids...)
	addMessage(paxos.Accept{Proposals: proposals}, ids...)
	addMessage(paxos.Accept{Proposals: proposals, Chosen: 3}, ids...)
	addMessage(paxos.Accept{Proposals: proposals, Chosen: 3, Ballot: paxos.Ballot{Number: 2}}, ids[1], ids[0])
	h.Send(sent)
	for _, e := range sent {
		got, err := peers[e.To].next()
		testutil.Must(t, err)
		if a, b := encodeFrame(nil, got), encodeFrame(nil, e); !bytes.Equal(a, b) {
			t.Errorf("%s got %+v\nnot %+v", e.To, got, e)
		}
	}
}

// bufferingWriter is a connection that accepts all bytes, but buffers them instead of sending them.
type bufferingWriter struct{}

func (bufferingWriter) WriteNow(b []byte) (int, bool) { return len(b), true }

// Without another write, the buffered bytes would wait for the next message.
func TestBufferedBytesAreFlushedByAnotherWrite(t *testing.T) {
	q := newSendQueue(new(atomic.Uint64))
	q.attach(bufferingWriter{})
	<-q.wake
	q.add(queuedMessage{envelope: paxos.Envelope{From: "a", To: "b", Message: paxos.Highest{Question: 1}}})
	q.flush()
	select {
	case <-q.wake:
	default:
		t.Error("the stream's goroutine is not woken")
	}
	if rest, messages := q.take(nil); !bytes.Equal(rest, appendKeepalive(nil)) || len(messages) > 0 {
		t.Errorf("%d messages and %x are to be written, not a keepalive", len(messages), rest)
	}
}

func TestQueueOfASmallMachineIsSmallButTakesAnyOneMessage(t *testing.T) {
	var lost atomic.Uint64
	q := newSendQueue(&lost)
	q.limit = 16 << 20
	for range 2 {
		q.add(newQueuedMessage(paxos.Envelope{Message: paxos.SnapshotPart{Bytes: make([]byte, 20<<20)}}))
	}
	if len(q.messages) != 1 || lost.Load() != 1 {
		t.Errorf("%d messages wait, and %d were lost", len(q.messages), lost.Load())
	}
}
