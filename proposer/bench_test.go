package proposer_test

import (
	"testing"

	"paxos/paxos"
	"paxos/proposer"
)

// BenchmarkASlot measures a leader's work for a slot of 64 commands, from the Propose messages of
// two client services to the replies.
func BenchmarkASlot(b *testing.B) {
	f := newFixture(b)
	cfg := configOf("p1", 7)
	cfg.MaxBatch, cfg.MaxBatchBytes, cfg.MaxWaiting = 1000, 1<<20, 1000
	f.p = proposer.New(cfg)
	f.elect()
	var messages [2]paxos.Propose
	clients := []paxos.NodeID{"c1", "c2"}
	for i := range messages {
		messages[i].Commands = make([]paxos.Command, 32)
		for n := range messages[i].Commands {
			messages[i].Commands[n] = paxos.Command{Session: paxos.SessionID(i + 1), Sequence: paxos.Sequence(n + 1), Client: clients[i], Body: make([]byte, 320)}
		}
	}
	step := func(from paxos.NodeID, m paxos.Message) {
		f.p.Step(paxos.Envelope{From: from, To: "p1", Cluster: cluster, Config: config.Stamp(), Message: m})
	}
	life := paxos.Life{Starts: 1, Run: 1, Position: 1}
	b.ReportAllocs()
	for b.Loop() {
		slot := f.p.Status().Next
		for i := range messages {
			messages[i].Attempt++
			step(clients[i], messages[i])
		}
		f.p.Flush()
		for _, s := range stores[:2] {
			step(s.Acceptor, paxos.Accepted{Ballot: f.ballot, Store: s.Store, Life: life, Slots: []paxos.Slot{slot}})
		}
		f.p.Flush()
		if s := f.p.Status(); s.Chosen != slot+1 {
			b.Fatalf("slot %d is not chosen: %+v", slot, s)
		}
	}
}
