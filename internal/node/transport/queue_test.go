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

// pair returns both ends of a connection.
func pair(t testing.TB) (near, far net.Conn) {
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

func sized(e paxos.Envelope) queuedMessage {
	return queuedMessage{envelope: e, size: paxos.MessageSize(e.Message)}
}

// takeFrames removes all queued messages, and returns their frames.
func takeFrames(o *sendQueue) (all []byte) {
	rest, list := o.take(nil)
	_, _ = writeFrames(nil, rest, list, func(b []byte) error { all = append(all, b...); return nil })
	return all
}

// The backlog of a slow peer must never be copied as a whole.
func TestBacklogIsWrittenInPartsThatFitTheBuffer(t *testing.T) {
	var list []queuedMessage
	for range 40 {
		list = append(list, sized(paxos.Envelope{Message: paxos.SnapshotPart{Bytes: make([]byte, 100<<10)}}))
	}
	list = append(list, sized(paxos.Envelope{Message: paxos.SnapshotPart{Bytes: make([]byte, 3<<20)}}))
	list = append(list, sized(heard("learner1", 7)))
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
		t.Errorf("%d frames in parts of %d bytes, and a buffer for %d", n, parts, cap(buf))
	}
	wrong := errors.New("no")
	if _, err := writeFrames(buf, nil, list, func([]byte) error { return wrong }); err != wrong {
		t.Errorf("a write failed, and it says %v", err)
	}
}

func TestSmallMessageIsWrittenWithoutWakingTheWriter(t *testing.T) {
	near, far := pair(t)
	var lost atomic.Uint64
	o := newSendQueue(&lost)
	o.attach(tlsnet.DirectWriterOf(near))
	<-o.wake // a new stream is woken, because messages may be queued
	e := heard("learner1", 7)
	o.add(sized(e))
	o.flush()
	if len(o.wake) > 0 || !o.empty() {
		t.Error("it waits for the stream's goroutine")
	}
	testutil.Must(t, far.SetReadDeadline(time.Now().Add(patience)))
	message, err := readFrame(far)
	testutil.Must(t, err)
	if got, err := paxos.DecodeEnvelope(message); err != nil || got.Message != e.Message {
		t.Errorf("%+v, %v", got, err)
	}
}

// Later messages must wait, even if the connection has room for them.
func TestNoMessageOvertakesAPartialWrite(t *testing.T) {
	near, far := pair(t)
	var lost atomic.Uint64
	o := newSendQueue(&lost)
	o.attach(tlsnet.DirectWriterOf(near))
	count := 0
	send := func() {
		count++
		part := paxos.SnapshotPart{Slot: paxos.Slot(count), Bytes: make([]byte, 30<<10)}
		e := paxos.Envelope{From: "a", To: "b", Message: part}
		o.add(sized(e))
		o.flush()
	}
	for len(o.partial) == 0 {
		send()
	}
	testutil.Must(t, far.SetReadDeadline(time.Now().Add(patience)))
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
	if len(o.messages) != 1 {
		t.Error("a message overtakes part of another")
	}
	for range 2 {
		b := takeFrames(o)
		send()
		if len(o.messages) != 1 {
			t.Error("a message overtook bytes that were dequeued but not written yet")
		}
		_, err := near.Write(b)
		testutil.Must(t, err)
	}
	o.take(nil)
	for read < count-1 {
		next()
	}
}

func TestFullQueueDropsWholeMessages(t *testing.T) {
	var lost atomic.Uint64
	o := newSendQueue(&lost)
	e := heard("learner1", 7)
	for range maxQueued + 10 {
		o.add(sized(e))
	}
	if lost.Load() != 10 {
		t.Errorf("%d of %d were lost, there is room for %d", lost.Load(), maxQueued+10, maxQueued)
	}
	o.drop()
	o.limit = QueueBytes
	large := paxos.Envelope{Message: paxos.SnapshotPart{Bytes: make([]byte, 20<<20)}}
	for range 4 {
		o.add(sized(large))
	}
	if lost.Load() != 11 || o.bytes > QueueBytes {
		t.Errorf("%d were lost in all, and %d bytes wait", lost.Load(), o.bytes)
	}
	waiting := takeFrames(o)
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
	o := newSendQueue(&lost)
	e := heard("learner1", 7)
	o.add(sized(e))
	sent := takeFrames(o)
	o.addKeepalive()
	if b := takeFrames(o); len(sent) == 0 || len(b) > 0 {
		t.Errorf("a keepalive of %d bytes is sent soon after a message of %d", len(b), len(sent))
	}
	o.addKeepalive()
	if b := takeFrames(o); !bytes.Equal(b, appendKeepalive(nil)) {
		t.Errorf("after a silence % x is sent", b)
	}
}

// The body that the peers share is encoded only once.
func TestBroadcastSendsTheSameBytesAsSingleSends(t *testing.T) {
	resolver := newTable()
	h := newHub(t, resolver)
	ids := []paxos.NodeID{"learner1", "learner2"}
	peers := map[paxos.NodeID]*testStream{}
	for _, id := range ids {
		p := newPeer(t, id, "s", "127.0.0.1:0")
		resolver.set(id, p.address())
		h.Send([]paxos.Envelope{heard(id, 1)})
		peers[id] = p.stream(t)
		wantHeard(t, peers[id], 1)
	}
	var sent []paxos.Envelope
	say := func(m paxos.Message, to ...paxos.NodeID) {
		for _, id := range to {
			sent = append(sent, paxos.Envelope{From: "acceptor1", To: id, Message: m})
		}
	}
	large := paxos.Value{Commands: []paxos.Command{{Body: make([]byte, minSharedBytes)}}}
	votes, others := []paxos.Vote{{Slot: 4, Value: &large}}, []paxos.Vote{{Slot: 5, Value: &large}}
	proposals := []paxos.Proposal{{Slot: 6, Value: large}}
	say(paxos.Learn{Votes: votes}, ids...)
	say(paxos.Learn{Votes: others}, ids...)
	say(paxos.Learn{Votes: others, Store: 9}, ids...)
	say(paxos.Accept{Proposals: proposals}, ids...)
	say(paxos.Accept{Proposals: proposals, Chosen: 3}, ids...)
	say(paxos.Accept{Proposals: proposals, Chosen: 3, Ballot: paxos.Ballot{Number: 2}}, ids[1], ids[0])
	h.Send(sent)
	for _, e := range sent {
		got, err := peers[e.To].next()
		testutil.Must(t, err)
		if a, b := framed(nil, got), framed(nil, e); !bytes.Equal(a, b) {
			t.Errorf("%s got %+v\nnot %+v", e.To, got, e)
		}
	}
}

// keeper is a connection that accepts all bytes, but buffers them instead of sending them.
type keeper struct{}

func (keeper) WriteNow(b []byte) (int, bool) { return len(b), true }

// Without another write, the buffered bytes would wait for the next message.
func TestBufferedBytesAreFlushedByAnotherWrite(t *testing.T) {
	q := newSendQueue(new(atomic.Uint64))
	q.attach(keeper{})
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
		q.add(sized(paxos.Envelope{Message: paxos.SnapshotPart{Bytes: make([]byte, 20<<20)}}))
	}
	if len(q.messages) != 1 || lost.Load() != 1 {
		t.Errorf("%d messages wait, and %d were lost", len(q.messages), lost.Load())
	}
}
