package transport

import (
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sirupsen/logrus"

	"paxos/paxos"
	"paxos/test/support/testutil"
)

func hubOn(t *testing.T, m *Machine, id paxos.NodeID, n Neighbour) *Hub {
	log := logrus.New()
	log.SetOutput(io.Discard)
	h := NewHub(id, paxos.Stamp{}, newTable(), logrus.NewEntry(log))
	h.Handle(func(paxos.Envelope) error { return nil })
	m.Join(h, n)
	t.Cleanup(h.Close)
	return h
}

// acceptFrom opens a stream to h from a process, and returns the frames that h writes to it.
func acceptFrom(t *testing.T, h *Hub, peer paxos.NodeID, start string) <-chan paxos.Envelope {
	near, far := net.Pipe()
	frames, opened := make(chan paxos.Envelope, 8), h.Opened.Load()
	go h.Accept(Connection{Conn: near, Socket: near, Buffered: near, Peer: peer, Start: start})
	go func() {
		_, _ = far.Write(appendHeader(nil, markFrame, 0)) // as every peer does first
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

func TestMachinePassesMessagesInMemoryAndNeverWaits(t *testing.T) {
	var m Machine
	inbox := make(chan paxos.Envelope, 1)
	learner := hubOn(t, &m, "m1-learner", Neighbour{Offer: func(e paxos.Envelope) bool {
		select {
		case inbox <- e:
			return true
		default:
			return false
		}
	}})
	acceptor := hubOn(t, &m, "m1-acceptor", Neighbour{})
	send := func(question paxos.Number) {
		m := paxos.Survey{Question: question}
		acceptor.Send([]paxos.Envelope{{From: "m1-acceptor", To: "m1-learner", Message: m}})
	}
	if send(1); len(inbox) > 0 {
		t.Fatal("a message passed before a stream had checked the versions")
	}
	own, twin := acceptFrom(t, acceptor, "m1-learner", learner.Start()), acceptFrom(t, acceptor, "m1-learner", "twin")
	send(2)
	send(3) // the inbox is full
	for _, c := range []struct {
		where string
		from  <-chan paxos.Envelope
		want  paxos.Number
	}{{"in memory", inbox, 2}, {"on the own stream", own, 3}, {"at the twin", twin, 2}, {"at the twin", twin, 3}} {
		if got := (<-c.from).Message.(paxos.Survey).Question; got != c.want {
			t.Errorf("%s came message %d, want %d", c.where, got, c.want)
		}
	}
}

func TestMachineKeepsOnlyItsOwnStreamsOpenWithoutKeepalives(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var m Machine
		learner, acceptor := hubOn(t, &m, "m1-learner", Neighbour{}), hubOn(t, &m, "m1-acceptor", Neighbour{})
		acceptFrom(t, acceptor, "m1-learner", learner.Start())
		acceptFrom(t, acceptor, "m2-learner", "another process")
		<-time.After(2 * readTimeout)
		if open := acceptor.Streams(); len(open) != 1 || open[0] != "m1-learner" {
			t.Errorf("after a silence, the streams to %v are open", open)
		}
	})
}

func TestMachineTellsWhatItHeardOfAnotherMachinesDisk(t *testing.T) {
	var m1, m2 Machine
	var told []paxos.Remembered
	teller := hubOn(t, &m2, "m2-acceptor", Neighbour{})
	hearer := hubOn(t, &m1, "m1-proposer", Neighbour{Remember: func(r paxos.Remembered) error {
		told = append(told, r)
		return nil
	}})
	disk, life := paxos.StoreOf{Acceptor: "m1-acceptor", Store: 7}, paxos.Life{Starts: 2, Run: 9, Position: 40}
	c := paxos.First([]paxos.StoreOf{disk}, nil)
	m2.Hear(paxos.Envelope{From: disk.Acceptor, Message: paxos.Learn{Store: 7, Life: life}}, c)
	m2.Hear(paxos.Envelope{From: disk.Acceptor, Message: paxos.Learn{Store: 8, Life: life}}, c) // not listed
	header := http.Header{}
	teller.tellLives("m1-proposer", header)
	testutil.Must(t, hearer.HearLives("m2-client", header), hearer.HearLives("m2-acceptor", header))
	if len(told) != 1 || told[0] != (paxos.Remembered{Disk: disk, Life: life}) {
		t.Errorf("the proposer was told %+v", told)
	}
	header.Set(HeaderLife, strings.Replace(header.Get(HeaderLife), "m1-", "m3-", 1))
	if hearer.HearLives("m2-acceptor", header) == nil {
		t.Error("a header about a third machine was accepted")
	}
}
