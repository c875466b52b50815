package transport

import (
	"bytes"
	"fmt"
	"testing"

	"paxos/paxos"
	"paxos/test/support/testutil"
)

// batched returns an Accept for three acceptors, with the given number of 300-byte commands.
func batched(commands int) []paxos.Envelope {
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
			h := newHub(b, newTable())
			list := batched(commands)
			queues := linkedTo(h, list)
			b.ReportAllocs()
			for b.Loop() {
				h.Send(list)
				for _, o := range queues {
					o.writeAll()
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

func (o *testQueue) writeAll() int {
	rest, taken := o.take(o.spare)
	n := 0
	o.buf, _ = writeFrames(o.buf, rest, taken, func(b []byte) error { n += len(b); return nil })
	clear(taken)
	o.spare = taken
	return n
}

// linkedTo gives the hub an unopened stream to each recipient in list.
func linkedTo(h *Hub, list []paxos.Envelope) (queues []*testQueue) {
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
			frame := framed(nil, batched(commands)[0])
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
	h := newHub(t, newTable())
	list := batched(64)
	queues := linkedTo(h, list)
	h.Send(append(list, batched(1)...))
	first := queues[0].messages[0].shared
	for i, o := range queues {
		if got := o.messages[0].shared; got == nil || got != first {
			t.Errorf("acceptor%d gets a body of its own", i+1)
		}
		if o.messages[1].shared != nil {
			t.Errorf("acceptor%d shares a small body", i+1)
		}
		o.writeAll()
	}
}

// A small message allocates nothing once the buffers have grown. A large message allocates its encoding, once for all
// recipients.
func TestSendAllocations(t *testing.T) {
	for commands, most := range map[int]float64{1: 0, 64: 3} {
		h := newHub(t, newTable())
		list := batched(commands)
		queues := linkedTo(h, list)
		got := testing.AllocsPerRun(50, func() {
			h.Send(list)
			for _, o := range queues {
				if o.writeAll() == 0 {
					t.Fatal("nothing was sent")
				}
			}
		})
		if got > most {
			t.Errorf("an Accept of %d commands for %d acceptors allocates %.0f times", commands, len(list), got)
		}
	}
}
