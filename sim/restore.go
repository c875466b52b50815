package sim

import (
	"fmt"
	"math/rand/v2"
	"slices"

	"paxos/kv"
	"paxos/learner"
	"paxos/paxos"
)

// drawRestored lets every fifth world begin from the state of a cluster that is gone.
// It has dice of its own, as drawDiskLimit has.
func (s *Scenario) drawRestored() {
	s.Restored = rand.New(rand.NewPCG(s.Seed, 0xbac)).IntN(5) == 0
}

// firstSlot is where the log of a restored cluster begins. It is further from slot 1 than any node looks ahead. It is
// so near that a mutant which fills all slots below it is caught before it has used up the memory.
const firstSlot = 1 << 21

// past is the state from which a cluster begins, and the cluster's id.
type past struct {
	state   *kv.View
	cluster paxos.ClusterID
}

// newPast makes a state of keys that no user of the world calls for.
func newPast(seed uint64) *past {
	m := kv.New()
	commands := []any{kv.Grant{ID: 7, TTL: 3_600_000}}
	for i := range 20 {
		commands = append(commands,
			kv.Txn{Then: []kv.Op{{Put: &kv.Put{Key: fmt.Sprint("before/", i%12), Value: fmt.Sprint(i), Lease: 7}}}})
	}
	for i, c := range commands {
		value := paxos.Value{Time: paxos.LogTime(1000 * i), Commands: []paxos.Command{{Session: 1,
			Sequence: paxos.Sequence(i), Key: fmt.Sprint("past-", i), Body: kv.Encode(c)}}}
		if _, err := m.Apply(paxos.Entry{Slot: m.Applied(), Value: value}); err != nil {
			panic(err) // these commands are known
		}
	}
	p := &past{state: m.View().Successor(firstSlot)}
	for i := range p.cluster {
		p.cluster[i] = byte(seed>>(i%8*8)) | 1
	}
	return p
}

// restore is what paxosctl restore does, again and again: learners first, and when
// enough of them hold the state, the acceptors.
func (w *World) restore() {
	holders := 0
	var acceptors []*process
	for _, h := range w.hosts {
		for _, p := range h.processes {
			l, is := p.role.(*learner.Learner)
			switch {
			case h.role == paxos.AcceptorRole && w.config.IsAcceptor(h.id):
				acceptors = append(acceptors, p)
			case !is || !slices.Contains(w.config.Learners, h.id):
			case l.Status().Snapshot == w.past.state.Applied()-1:
				holders++
			case w.dice.IntN(2) == 0: // not all at once: who never gets it fetches it
				w.ask(p, paxos.InstallState{Cluster: w.past.cluster, State: w.past.state})
			}
		}
	}
	if holders >= w.snapshots() && len(acceptors) > 0 {
		w.ask(acceptors[w.dice.IntN(len(acceptors))], paxos.Begin{NewCluster: w.past.cluster, NewConfig: w.config,
			First: w.past.state.Applied(), Time: w.past.state.Time()})
	}
}

// ask gives a process what a person asks for, who does not wait for the answer.
func (w *World) ask(p *process, m paxos.Message) {
	w.give(p, paxos.Envelope{From: paxos.LocalPrefix + "person", To: p.host.id, Config: w.config.Stamp(), Message: m})
}
