package transport

import (
	"bytes"
	"fmt"
	"testing"

	"paxos/paxos"
	"paxos/test/support/testutil"
)

// acceptEnvelopes returns an Accept for three acceptors, with the given number of 300-byte commands.
func acceptEnvelopes(commands int) []paxos.Envelope {
	value := paxos.Value{Time: 1}
	for n := range commands {
		value.Commands = append(value.Commands, paxos.Command{
			Session: 1 << 60, Sequence: paxos.Sequence(n + 1), Client: "client1", Admitted: 9, Body: make([]byte, 300)})
	}
	ballot := paxos.Ballot{Number: 3, Proposer: "proposer1", Start: 7}
	m := paxos.Accept{Ballot: ballot, Proposals: []paxos.Proposal{{Slot: 10, Value: value}}}
	var list []paxos.Envelope
	for n := range 3 {
		list = append(list, paxos.Envelope{From: "proposer1", To: paxos.NodeID(fmt.Sprintf("acceptor%d", n+1)), Message: m})
	}
	return list
}

// BenchmarkSend measures queueing an Accept for three acceptors.
func BenchmarkSend(b *testing.B) {
	for _, commands := range []int{1, 64, 512} {
		b.Run(fmt.Sprintf("commands=%d", commands), func(b *testing.B) {
			h := newHub(b, newFakeResolver())
			list := acceptEnvelopes(commands)
			queues := addLinks(h, list)
			b.ReportAllocs()
			for b.Loop() {
				h.Send(list)
				for _, q := range queues {
					q.writeAll()
				}
			}
		})
	}
}

// testQueue is a sendQueue whose consumer reuses its buffers, as stream.write does.
type testQueue struct {
	*sendQueue
	buf   []byte
	spare []queuedMessage
}

func (q *testQueue) writeAll() int {
	rest, taken := q.take(q.spare)
	n := 0
	q.buf, _ = writeFrames(q.buf, rest, taken, func(b []byte) error { n += len(b); return nil })
	clear(taken)
	q.spare = taken
	return n
}

// addLinks gives the hub a link without a stream to each recipient in list, and returns their queues.
func addLinks(h *Hub, list []paxos.Envelope) (queues []*testQueue) {
	for _, e := range list {
		l := &link{hub: h, to: e.To, queue: newSendQueue(&h.Lost)}
		h.links[e.To] = l
		queues = append(queues, &testQueue{sendQueue: l.queue})
	}
	return queues
}

// BenchmarkReceive measures decoding an Accept from the bytes of a stream into an envelope.
func BenchmarkReceive(b *testing.B) {
	for _, commands := range []int{1, 64, 512} {
		b.Run(fmt.Sprintf("commands=%d", commands), func(b *testing.B) {
			frame := encodeFrame(nil, acceptEnvelopes(commands)[0])
			in := bytes.NewReader(nil)
			b.SetBytes(int64(len(frame)))
			b.ReportAllocs()
			for b.Loop() {
				in.Reset(frame)
				message, err := readFrame(in)
				testutil.Must(b, err)
				_, err = paxos.DecodeEnvelope(message)
				testutil.Must(b, err)
			}
		})
	}
}

func TestLargeBodyIsEncodedOnceForAllPeers(t *testing.T) {
	h := newHub(t, newFakeResolver())
	list := acceptEnvelopes(64)
	queues := addLinks(h, list)
	h.Send(append(list, acceptEnvelopes(1)...))
	first := queues[0].messages[0].shared
	for i, q := range queues {
		if got := q.messages[0].shared; got == nil || got != first {
			t.Errorf("acceptor%d gets a body of its own", i+1)
		}
		if q.messages[1].shared != nil {
			t.Errorf("acceptor%d shares a small body", i+1)
		}
		q.writeAll()
	}
}

// A small message allocates nothing once the buffers have grown. A large message allocates its encoding, once for all
// recipients.
func TestSendAllocations(t *testing.T) {
	for commands, limit := range map[int]float64{1: 0, 64: 3} {
		h := newHub(t, newFakeResolver())
		list := acceptEnvelopes(commands)
		queues := addLinks(h, list)
		got := testing.AllocsPerRun(50, func() {
			h.Send(list)
			for _, q := range queues {
				if q.writeAll() == 0 {
					t.Fatal("nothing was sent")
				}
			}
		})
		if got > limit {
			t.Errorf("an Accept of %d commands for %d acceptors allocates %.0f times", commands, len(list), got)
		}
	}
}
