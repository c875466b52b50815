package sim

import (
	"fmt"
	"math/rand/v2"
	"slices"

	"paxos/internal/kv"
	"paxos/internal/node"
	"paxos/paxos"
)

// drawRestored lets every fifth world begin from the state of a lost cluster. Like drawDiskLimit, it has its own random
// source.
func (s *Scenario) drawRestored() {
	d := rand.New(rand.NewPCG(s.Seed, 0xbac))
	s.Restored = d.IntN(5) == 0
	s.OldBackup = s.Restored && d.IntN(3) == 0
}

// firstSlot is where the log of a restored cluster begins. It is further from slot 1 than any node looks ahead. It is
// so near that a mutant which fills all slots below it is caught before it has used up the memory.
const firstSlot = 1 << 21

// past is the state from which a cluster begins, and the cluster's id.
type past struct {
	state   *kv.View
	cluster paxos.ClusterID
	machine *kv.Machine // of the cluster that is gone
}

// newPast makes a state with keys that the world's users never use.
func newPast(s *Scenario) *past {
	m, version := kv.New(), s.birthVersion()
	if s.OldBackup && (s.Members == nil || !s.Members.Recovered) {
		version = paxos.FirstVersion
	}
	for m.Version() < version {
		mustApply(m, paxos.Command{Body: kv.Encode(kv.Raise{Version: m.Version() + 1})})
	}
	commands := []any{kv.Open{}, kv.Grant{ID: 7, TTL: 3_600_000}}
	for i := range 20 {
		commands = append(commands,
			kv.Txn{Then: []kv.Op{{Put: &kv.Put{Key: fmt.Sprint("before/", i%12), Value: fmt.Sprint(i), Lease: 7}}}})
	}
	for i, c := range commands {
		mustApply(m, paxos.Command{Session: 1, Sequence: paxos.Sequence(i + 1), Admitted: m.Applied(),
			Key: fmt.Sprint("past-", i), Body: kv.Encode(c)})
	}
	p := &past{state: m.View().Successor(firstSlot), machine: m}
	for i := range p.cluster {
		p.cluster[i] = byte(s.Seed>>(i%8*8)) | 1
	}
	return p
}

// mustApply applies a command in a slot of its own, a second after the slot before.
func mustApply(m *kv.Machine, c paxos.Command) {
	value := paxos.Value{Time: m.Time() + 1000, Commands: []paxos.Command{c}}
	outcomes, err := m.Apply(paxos.Entry{Slot: m.Applied(), Value: value})
	if err != nil || outcomes[0].Verdict != paxos.Applied {
		panic(fmt.Sprintf("sim: a command of the past was not applied: %v, %v", outcomes, err))
	}
}

// joinRecovered gives the first acceptors and learners the identities with which paxosctl recover lets them start anew,
// and makes the state name those disks.
func (w *World) joinRecovered() {
	var disks, lost []paxos.StoreOf
	for _, h := range w.hosts[:w.scenario.Acceptors+w.scenario.Proposers+w.scenario.Learners] {
		if h.disk == nil {
			continue
		}
		id := paxos.Identity{Standing: paxos.Member, Cluster: w.past.cluster, Node: h.id,
			Store: paxos.StoreID(w.draw()), Config: h.seeds}
		if h.role == paxos.AcceptorRole {
			id.Standing = paxos.Waiting
			h.wrote(id)
			disks, lost = append(disks, id.Disk()), append(lost, paxos.StoreOf{Acceptor: h.id, Store: 1})
		}
		if err := node.BeginAnew(h.disk, dir, &id); err != nil {
			panic(err) // no fault has begun
		}
	}
	m := w.past.machine
	mustApply(m, paxos.Command{Body: kv.Encode(paxos.Configure{Set: paxos.NewSet(lost, w.config.Learners)})})
	w.past.state = m.View().Recovered(firstSlot, paxos.NewSet(disks, w.config.Learners), []paxos.ClusterID{{2}})
}

// recovering reports whether the cluster is to be a recovered one, and too few learners have its state yet.
func (w *World) recovering() bool {
	m := w.scenario.Members
	return m != nil && m.Recovered && !w.formed && w.holders() < w.snapshots()
}

// holders counts the first learners that have saved the state from which the cluster begins, or a later one.
func (w *World) holders() (n int) {
	for _, id := range w.config.Learners {
		if h := w.byID[id][0]; len(h.processes) > 0 && w.holds(h.processes[0]) {
			n++
		}
	}
	return n
}

func (w *World) holds(p *process) bool {
	return p.learner.Status().Snapshot >= w.past.state.Applied()-1
}

// restore repeats the steps of paxosctl restore: first the learners, and when enough of them hold the state, the
// acceptors. In a recovered cluster, the learners tell the acceptors.
func (w *World) restore() {
	install := paxos.InstallState{Cluster: w.past.cluster, State: w.past.state}
	recovered := w.past.state.Members().Configuration
	if recovered != nil {
		install.Config = recovered.Stamp()
	}
	var acceptors []*process
	for _, h := range w.hosts {
		for _, p := range h.processes {
			switch {
			case h.role == paxos.AcceptorRole && w.config.IsAcceptor(h.id):
				acceptors = append(acceptors, p)
			case !slices.Contains(w.config.Learners, h.id) || w.holds(p):
			case w.dice.IntN(2) == 0: // not all at once; a learner that never gets it fetches it
				w.ask(p, install)
			}
		}
	}
	if recovered == nil && w.holders() >= w.snapshots() && len(acceptors) > 0 {
		w.ask(acceptors[w.dice.IntN(len(acceptors))], paxos.Begin{NewCluster: w.past.cluster, NewConfig: w.config,
			First: w.past.state.Applied(), Time: w.past.state.Time()})
	}
}

// ask gives a process an operator's request, without waiting for the answer.
func (w *World) ask(p *process, m paxos.Message) {
	w.give(p, paxos.Envelope{From: paxos.LocalPrefix + "person", To: p.host.id, Config: w.config.Stamp(), Message: m})
}
