package node

import (
	"testing"

	"paxos/paxos"
)

func TestProposeIsAnsweredAfterAllItsCommands(t *testing.T) {
	command := func(n paxos.Sequence) paxos.Command { return paxos.Command{Session: 1, Sequence: n} }
	names := func(list ...paxos.Sequence) (names []paxos.CommandName) {
		for _, n := range list {
			names = append(names, command(n).Name())
		}
		return names
	}
	placed := func(n paxos.Sequence) paxos.Placed { return paxos.Placed{Session: 1, Sequence: n, Slot: 7} }
	for _, c := range []struct {
		what     string
		answers  []paxos.Message
		complete []bool // after each answer
		want     paxos.Message
	}{
		{"in two slots", []paxos.Message{paxos.Proposed{Placed: []paxos.Placed{placed(1)}}, paxos.Proposed{Placed: []paxos.Placed{placed(2)}}}, []bool{false, true},
			paxos.Proposed{Placed: []paxos.Placed{placed(1), placed(2)}}},
		{"refused at once", []paxos.Message{paxos.Refused{Commands: names(1, 2), Reason: paxos.NotLeading}}, []bool{true},
			paxos.Refused{Commands: names(1, 2), Reason: paxos.NotLeading}},
		{"one chosen, then refused", []paxos.Message{paxos.Proposed{Placed: []paxos.Placed{placed(1)}}, paxos.Refused{Commands: names(2), Reason: paxos.NoQuorum}},
			[]bool{false, true}, paxos.Refused{Commands: names(2), Reason: paxos.NoQuorum, Uncertain: true}},
		{"one refused, the other still pending",
			[]paxos.Message{paxos.Refused{Commands: names(2), Reason: paxos.NoQuorum}},
			[]bool{true}, paxos.Refused{Commands: names(2), Reason: paxos.NoQuorum, Uncertain: true}},
	} {
		a := &pendingQuestion{}
		a.expect(paxos.Propose{Commands: []paxos.Command{command(1), command(2), command(2)}})
		for i, m := range c.answers {
			got, complete := a.merge(paxos.Envelope{Message: m})
			if complete != c.complete[i] {
				t.Errorf("%s: after %d answers complete = %v, want %v", c.what, i+1, complete, c.complete[i])
			}
			if complete && !equal(got.Message, c.want) {
				t.Errorf("%s: merged answer = %+v, want %+v", c.what, got.Message, c.want)
			}
		}
	}
}

func equal(a, b paxos.Message) bool {
	envelope := func(m paxos.Message) string { return string(paxos.AppendEnvelope(nil, paxos.Envelope{Message: m})) }
	return envelope(a) == envelope(b)
}
