package node_test

import (
	"slices"
	"testing"

	"paxos/paxos"
	"paxos/test/support/testutil"
)

// CatchUp and Prepare ask for a page of the log. If a later request of the same sender replaces one that is still
// queued, the loop drops the earlier request.
func TestRepeatedPageRequestsAreHandledOnlyOnce(t *testing.T) {
	from := func(sender paxos.NodeID, m paxos.Message) paxos.Envelope {
		e := envelope(m)
		e.From = sender
		return e
	}
	ballot := paxos.Ballot{Number: 1}
	want := []paxos.Envelope{
		from("l2", paxos.CatchUp{First: 1}),
		from("p1", paxos.Prepare{Ballot: ballot, First: 7}),
		heartbeat(1),
		from("p1", paxos.Prepare{Ballot: ballot, First: 1}),
		from("l1", paxos.CatchUp{First: 9}),
		heartbeat(1),
	}
	superseded := []paxos.Envelope{want[3], from("l1", paxos.CatchUp{First: 1}), want[4], want[0]}
	var got []paxos.Envelope
	l := newLoop(&fakeRole{step: func(e paxos.Envelope) paxos.Effects {
		got = append(got, e)
		return paxos.Effects{}
	}}, &fakeIO{})
	for _, e := range slices.Concat(superseded, want) {
		testutil.Must(t, l.Submit(testContext(t), e))
	}
	stop, ended := startLoop(t, l)
	testutil.Must(t, l.Inspect(testContext(t), func() {}))
	stop()
	testutil.Must(t, receive(t, ended, "the loop's end"))
	if !slices.Equal(got, want) {
		t.Errorf("the role got %+v, want %+v", got, want)
	}
}
