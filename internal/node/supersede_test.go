package node_test

import (
	"slices"
	"testing"

	"paxos/paxos"
	"paxos/test/support/testutil"
)

func TestRepeatedPageRequestsAreHandledOnlyOnce(t *testing.T) {
	from := func(sender paxos.NodeID, m paxos.Message) paxos.Envelope {
		e := to(m)
		e.From = sender
		return e
	}
	ballot := paxos.Ballot{Number: 1}
	want := []paxos.Envelope{
		from("l2", paxos.CatchUp{First: 1}),
		from("p1", paxos.Prepare{Ballot: ballot, First: 7}),
		beat(1),
		from("p1", paxos.Prepare{Ballot: ballot, First: 1}),
		from("l1", paxos.CatchUp{First: 9}),
		beat(1),
	}
	superseded := []paxos.Envelope{want[3], from("l1", paxos.CatchUp{First: 1}), want[4], want[0]}
	var got []paxos.Envelope
	l := newLoop(&puppet{step: func(e paxos.Envelope) paxos.Effects {
		got = append(got, e)
		return paxos.Effects{}
	}}, &world{})
	for _, e := range slices.Concat(superseded, want) {
		testutil.Must(t, l.Submit(within(t), e))
	}
	stop, ended := run(t, l)
	testutil.Must(t, l.Inspect(within(t), func() {}))
	stop()
	testutil.Must(t, wait(t, ended, "the loop's end"))
	if !slices.Equal(got, want) {
		t.Errorf("the role got %+v, want %+v", got, want)
	}
}
