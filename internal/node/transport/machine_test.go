package transport

import (
	"io"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sirupsen/logrus"

	"paxos/paxos"
	"paxos/test/support/testutil"
)

func newMachineHub(t *testing.T, m *Machine, id paxos.NodeID, offer func(paxos.Envelope) bool) *Hub {
	log := logrus.New()
	log.SetOutput(io.Discard)
	h := NewHub(id, paxos.Stamp{}, newFakeResolver(), logrus.NewEntry(log))
	h.Handle(func(paxos.Envelope) error { return nil })
	m.Join(h, offer)
	t.Cleanup(h.Close)
	return h
}

// acceptFrom opens a stream to h from a process, and returns the frames that h writes to it.
func acceptFrom(t *testing.T, h *Hub, peer paxos.NodeID, start string) <-chan paxos.Envelope {
	near, far := net.Pipe()
	frames, opened := make(chan paxos.Envelope, 8), h.Opened.Load()
	go h.Accept(Connection{Conn: near, Socket: near, Buffered: near, Peer: peer, Start: start})
	go func() {
		_, _ = far.Write(appendHeader(nil, markFrame, 0)) // every peer sends this control frame first
	}()
	go func() {
		var head []byte
		for b := make([]byte, 1); !strings.HasSuffix(string(head), "\r\n\r\n"); head = append(head, b[0]) {
			if _, err := far.Read(b); err != nil {
				return
			}
		}
		for {
			message, err := readFrame(far)
			if err != nil {
				return
			}
			if e, err := paxos.DecodeEnvelope(message); err == nil {
				frames <- e
			}
		}
	}()
	testutil.Until(t, "the stream is open", func() bool { return h.Opened.Load() > opened })
	return frames
}

// Two hubs of one process pass messages in memory, and use their stream only if the receiver's inbox is full. A
// duplicate, another process with the same id, gets all messages on its stream.
func TestMachinePassesMessagesInMemoryAndNeverWaits(t *testing.T) {
	var m Machine
	inbox := make(chan paxos.Envelope, 1)
	learner := newMachineHub(t, &m, "m1-learner", func(e paxos.Envelope) bool {
		select {
		case inbox <- e:
			return true
		default:
			return false
		}
	})
	acceptor := newMachineHub(t, &m, "m1-acceptor", nil)
	send := func(question paxos.Number) {
		m := paxos.Survey{Question: question}
		acceptor.Send([]paxos.Envelope{{From: "m1-acceptor", To: "m1-learner", Message: m}})
	}
	if send(1); len(inbox) > 0 {
		t.Fatal("a message passed before a stream had checked the versions")
	}
	own, duplicate := acceptFrom(t, acceptor, "m1-learner", learner.Start()),
		acceptFrom(t, acceptor, "m1-learner", "duplicate")
	send(2)
	send(3) // the inbox is full
	for _, c := range []struct {
		where string
		from  <-chan paxos.Envelope
		want  paxos.Number
	}{{"in memory", inbox, 2}, {"on the own stream", own, 3}, {"at the duplicate", duplicate, 2},
		{"at the duplicate", duplicate, 3}} {
		if got := (<-c.from).Message.(paxos.Survey).Question; got != c.want {
			t.Errorf("%s: got message %d, want %d", c.where, got, c.want)
		}
	}
}

func TestMachineKeepsOnlyItsOwnStreamsOpenWithoutKeepalives(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var m Machine
		learner, acceptor := newMachineHub(t, &m, "m1-learner", nil), newMachineHub(t, &m, "m1-acceptor", nil)
		acceptFrom(t, acceptor, "m1-learner", learner.Start())
		acceptFrom(t, acceptor, "m2-learner", "another process")
		<-time.After(2 * readTimeout)
		if open := acceptor.Streams(); len(open) != 1 || open[0] != "m1-learner" {
			t.Errorf("after a silence, the streams to %v are open", open)
		}
	})
}
