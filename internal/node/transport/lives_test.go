package transport

import (
	"net/http"
	"slices"
	"testing"

	"paxos/paxos"
	"paxos/test/support/testutil"
)

func TestAcceptorReportsItsViewOfAllDisks(t *testing.T) {
	acceptor, proposer := newMachineHub(t, new(Machine), "m2-acceptor", nil),
		newMachineHub(t, new(Machine), "m1-proposer", nil)
	var received []paxos.Remembered
	acceptor.Memory, proposer.Remember = new(Memory), func(r paxos.Remembered) error {
		received = append(received, r)
		return nil
	}
	own, third := paxos.StoreOf{Acceptor: "m1-acceptor", Store: 7}, paxos.StoreOf{Acceptor: "m3-acceptor", Store: 5}
	c, life := paxos.First([]paxos.StoreOf{own, third}, nil), paxos.Life{Starts: 2, Run: 9, Position: 40}
	for _, disk := range []paxos.StoreOf{own, third, {Acceptor: own.Acceptor, Store: 8}} { // the last is not listed
		acceptor.Memory.Hear(paxos.Envelope{From: disk.Acceptor, Message: paxos.Learn{Store: disk.Store, Life: life}},
			c)
	}
	header := http.Header{}
	acceptor.setLifeHeaders("m1-proposer", header)
	testutil.Must(t, proposer.HearLives(paxos.ClientRole, header), proposer.HearLives(paxos.AcceptorRole, header))
	if !slices.Equal(received, []paxos.Remembered{{Disk: own, Life: life}, {Disk: third, Life: life}}) {
		t.Errorf("the proposer was told %+v", received)
	}
	if got := header.Values(HeaderLife); len(got) != 1 {
		t.Errorf("the last release refuses a third machine in %s: %q", HeaderLife, got)
	}
	if header.Set(HeaderOtherLives, "{"); proposer.HearLives("", header) == nil {
		t.Error("a damaged header was accepted")
	}
}
