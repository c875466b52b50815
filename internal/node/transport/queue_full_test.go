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

// One part is written directly, and the stream's goroutine writes the rest while more messages arrive.
func TestPartialWritesArriveCompleteAndInOrder(t *testing.T) {
	t.Parallel()
	near, far := pair(t)
	testutil.Must(t, near.(*net.TCPConn).SetWriteBuffer(16<<10))
	var lost atomic.Uint64
	o := newSendQueue(&lost)
	p := &stream{Connection: Connection{Conn: near}, queue: o}
	o.attach(tlsnet.DirectWriterOf(near))
	wrote := make(chan error, 1)
	go func() { wrote <- p.write(t.Context()) }()
	const count = 4000
	var body paxos.Value
	body.Commands = []paxos.Command{{Body: bytes.Repeat([]byte("x"), 3000)}}
	go func() {
		for n := range count {
			votes := []paxos.Vote{{Slot: paxos.Slot(n + 1), Value: &body}}
			e := paxos.Envelope{From: "a", To: "b", Message: paxos.Learn{Votes: votes}}
			o.add(sized(e))
			o.flush()
		}
	}()
	testutil.Must(t, far.SetReadDeadline(time.Now().Add(patience)))
	for n := range count {
		message, err := readFrame(far)
		if err != nil {
			t.Fatalf("message %d: %v; the writing: %v", n+1, err, len(wrote) > 0)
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
	testutil.Until(t, "all is written", o.empty)
}
