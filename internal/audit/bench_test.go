package audit

import (
	"testing"

	"paxos/paxos"
)

// BenchmarkTurns measures how fast the judge checks a correct cluster. A leader, three acceptors and two learners
// choose and apply one slot after another.
func BenchmarkTurns(b *testing.B) {
	j := NewWith(testSeeds(), Options{Live: true})
	for _, id := range testSeeds().Acceptors {
		j.Wrote(id, 1, []paxos.Record{paxos.IdentityRecord{Identity: memberIdentity(id)}})
	}
	ballot := paxos.Ballot{Number: 1, Proposer: "proposer1", Start: 1}
	for _, id := range testSeeds().Acceptors {
		j.Wrote(id, 1, []paxos.Record{paxos.PromisedRecord{Ballot: ballot}})
		j.Sent(id, 1, nil)
	}
	b.ReportAllocs()
	turns := 0
	for slot := paxos.Slot(1); b.Loop(); slot++ {
		v := commandValue(1, int(slot))
		a := accept(ballot, max(slot, 10)-9, slot, v)
		envelope := func(id paxos.NodeID, m paxos.Message) paxos.Envelope {
			return paxos.Envelope{From: id, Message: m}
		}
		j.Sent("proposer1", 1, []paxos.Envelope{envelope("proposer1", a), envelope("proposer1", a),
			envelope("proposer1", a)})
		records := []paxos.Record{paxos.AcceptedRecord(a)}
		votes := learnMessage("acceptor1", ballot, slot, v).Votes
		for _, id := range testSeeds().Acceptors {
			l := paxos.Learn{Store: storeOf(id), Votes: votes}
			j.Turned(id, 1, records, []paxos.Envelope{envelope(id, paxos.Accepted{Ballot: ballot, Store: storeOf(id),
				Slots: []paxos.Slot{slot}}), envelope(id, l), envelope(id, l)})
		}
		results := outcomes(slot, v)
		for _, id := range []paxos.NodeID{"learner1", "learner2"} {
			j.Applied(id, 0, paxos.Entry{Slot: slot, Ballot: ballot, Value: v}, results)
			j.Sent(id, 0, []paxos.Envelope{envelope(id, paxos.Notify{Applied: slot + 1, Outcomes: results})})
		}
		turns += 6
	}
	if len(j.Objections()) > 0 {
		b.Fatal(j.Objections()[0])
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(turns), "ns/turn")
}
