package transport

import (
	"net/http"
	"slices"
	"testing"

	"paxos/paxos"
	"paxos/test/support/testutil"
)

// A life is a disk's counts of starts and records. An acceptor's handshake passes the lives that it has seen to a
// proposer, which accepts them only from an acceptor.
func TestAcceptorReportsItsViewOfAllDisks(t *testing.T) {
	acceptor, proposer := newMachineHub(t, new(Machine), "m2-acceptor", nil),
		newMachineHub(t, new(Machine), "m1-proposer", nil)
	var received []paxos.Remembered
	acceptor.Memory, proposer.Remember = new(LifeStore), func(r paxos.Remembered) error {
		received = append(received, r)
		return nil
	}
	sameMachine, third := paxos.StoreOf{Acceptor: "m1-acceptor", Store: 7},
		paxos.StoreOf{Acceptor: "m3-acceptor", Store: 5}
	c, life := paxos.First([]paxos.StoreOf{sameMachine, third}, nil), paxos.Life{Starts: 2, Run: 9, Position: 40}
	// The configuration does not list the last disk.
	for _, disk := range []paxos.StoreOf{sameMachine, third, {Acceptor: sameMachine.Acceptor, Store: 8}} {
		acceptor.Memory.Hear(paxos.Envelope{From: disk.Acceptor, Message: paxos.Learn{Store: disk.Store, Life: life}},
			c)
	}
	header := http.Header{}
	acceptor.setLifeHeaders(header)
	testutil.Must(t, proposer.ReceiveLives(paxos.ClientRole, header), proposer.ReceiveLives(paxos.AcceptorRole, header))
	if !slices.Equal(received, []paxos.Remembered{{Disk: sameMachine, Life: life}, {Disk: third, Life: life}}) {
		t.Errorf("the proposer received %+v, want the two listed disks", received)
	}
	if header.Set(HeaderOtherLives, "{"); proposer.ReceiveLives("", header) == nil {
		t.Error("a damaged header was accepted")
	}
}
