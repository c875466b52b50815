//go:build full

package transport

import (
	"bytes"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"paxos/internal/security/tlsnet"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// flush writes the beginning of a message directly, and the stream's goroutine writes the rest while more messages
// arrive.
func TestPartialWritesArriveCompleteAndInOrder(t *testing.T) {
	t.Parallel()
	near, far := connPair(t)
	testutil.Must(t, near.(*net.TCPConn).SetWriteBuffer(16<<10))
	var lost atomic.Uint64
	q := newSendQueue(&lost)
	p := &stream{Connection: Connection{Conn: near}, queue: q}
	q.attach(tlsnet.DirectWriterOf(near))
	wrote := make(chan error, 1)
	go func() { wrote <- p.write(t.Context()) }()
	const count = 4000
	var body paxos.Value
	body.Commands = []paxos.Command{{Body: bytes.Repeat([]byte("x"), 3000)}}
	go func() {
		for n := range count {
			votes := []paxos.Vote{{Slot: paxos.Slot(n + 1), Value: &body}}
			e := paxos.Envelope{From: "a", To: "b", Message: paxos.Learn{Votes: votes}}
			q.add(newQueuedMessage(e))
			q.flush()
		}
	}()
	testutil.Must(t, far.SetReadDeadline(time.Now().Add(testTimeout)))
	for n := range count {
		message, err := readFrame(far)
		if err != nil {
			t.Fatalf("message %d: %v; writer has ended: %v", n+1, err, len(wrote) > 0)
		}
		e, err := paxos.DecodeEnvelope(message)
		testutil.Must(t, err)
		if got := e.Message.(paxos.Learn).Votes[0].Slot; got != paxos.Slot(n+1) {
			t.Fatalf("got message %d, want %d", got, n+1)
		}
	}
	if lost.Load() > 0 {
		t.Errorf("%d messages were lost", lost.Load())
	}
	testutil.Until(t, "all is written", q.empty)
}
