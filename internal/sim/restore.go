package sim

import (
	"fmt"
	"math/rand/v2"
	"slices"

	"paxos/internal/kv"
	"paxos/internal/node"
	"paxos/paxos"
)

// This file lets a World (one simulated run) begin from a backup. A restored cluster is formed anew around the backup's
// state. A recovered cluster begins as after paxosctl recover: the state already has its first configuration.

// drawRestored lets a fifth of the scenarios begin from the state of a lost cluster. It has its own random source, so
// that it does not change the seed's other choices.
func (s *Scenario) drawRestored() {
	d := rand.New(rand.NewPCG(s.Seed, 0xbac))
	s.Restored = d.IntN(5) == 0
	s.OldBackup = s.Restored && d.IntN(3) == 0
}

// firstSlot is where the log of a restored cluster begins. It is further from slot 1 than any node looks ahead. Yet it
// is small enough that a planted bug which fills all lower slots is caught before it runs out of memory.
const firstSlot = 1 << 21

// backup is the state from which a restored cluster begins, and that cluster's id.
type backup struct {
	state   *kv.View
	cluster paxos.ClusterID
	machine *kv.Machine // of the lost cluster
}

// newBackup makes a state with keys that the world's users never use.
func newBackup(s *Scenario) *backup {
	m, version := kv.New(), s.initialVersion()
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
	p := &backup{state: m.View().Successor(firstSlot), machine: m}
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
		panic(fmt.Sprintf("sim: a command for the backup was not applied: %v, %v", outcomes, err))
	}
}

// joinRecovered writes the identities that paxosctl recover would give the initial acceptors and learners, and makes
// the backup's configuration list those disks.
func (w *World) joinRecovered() {
	var disks, lost []paxos.StoreOf
	for _, h := range w.hosts[:w.scenario.Acceptors+w.scenario.Proposers+w.scenario.Learners] {
		if h.disk == nil {
			continue
		}
		id := paxos.Identity{Standing: paxos.Member, Cluster: w.backup.cluster, Node: h.id,
			Store: paxos.StoreID(w.randomID()), Config: h.seeds}
		if h.role == paxos.AcceptorRole {
			id.Standing = paxos.Waiting
			h.recordIdentity(id)
			disks, lost = append(disks, id.Disk()), append(lost, paxos.StoreOf{Acceptor: h.id, Store: 1})
		}
		if err := node.BeginAnew(h.disk, dir, &id); err != nil {
			panic(err) // no fault has begun
		}
	}
	m := w.backup.machine
	mustApply(m, paxos.Command{Body: kv.Encode(paxos.Configure{Set: paxos.NewSet(lost, w.config.Learners)})})
	w.backup.state = m.View().Recovered(firstSlot, paxos.NewSet(disks, w.config.Learners), []paxos.ClusterID{{2}})
}

// recovering reports whether the scenario recovers a cluster, and too few learners have saved its state yet.
func (w *World) recovering() bool {
	m := w.scenario.Members
	return m != nil && m.Recovered && !w.formed && w.countBackupHolders() < w.requiredHolders()
}

// countBackupHolders counts the initial learners that have saved the backup's state, or a later state.
func (w *World) countBackupHolders() (n int) {
	for _, id := range w.config.Learners {
		if h := w.byID[id][0]; len(h.processes) > 0 && w.holdsBackup(h.processes[0]) {
			n++
		}
	}
	return n
}

func (w *World) holdsBackup(p *process) bool {
	return p.learner.Status().Snapshot >= w.backup.state.Applied()-1
}

// restore takes the next steps of paxosctl restore, and is called repeatedly. It first sends the backup's state to the
// learners. When enough of them hold it, it asks an acceptor to form the cluster. A recovered cluster needs no second
// step, because its learners tell the acceptors.
func (w *World) restore() {
	install := paxos.InstallState{Cluster: w.backup.cluster, State: w.backup.state}
	recovered := w.backup.state.Members().Configuration
	if recovered != nil {
		install.Config = recovered.Stamp()
	}
	var acceptors []*process
	for _, h := range w.hosts {
		for _, p := range h.processes {
			switch {
			case h.role == paxos.AcceptorRole && w.config.IsAcceptor(h.id):
				acceptors = append(acceptors, p)
			case !slices.Contains(w.config.Learners, h.id) || w.holdsBackup(p):
			case w.rng.IntN(2) == 0: // not all at once; a learner that is never asked fetches the state
				w.sendOperatorRequest(p, install)
			}
		}
	}
	if recovered == nil && w.countBackupHolders() >= w.requiredHolders() && len(acceptors) > 0 {
		w.sendOperatorRequest(acceptors[w.rng.IntN(len(acceptors))],
			paxos.Begin{NewCluster: w.backup.cluster, NewConfig: w.config,
				First: w.backup.state.Applied(), Time: w.backup.state.Time()})
	}
}

// sendOperatorRequest gives a process an operator's request, without waiting for the answer.
func (w *World) sendOperatorRequest(p *process, m paxos.Message) {
	w.enqueue(p, paxos.Envelope{From: paxos.LocalPrefix + "person", To: p.host.id, Config: w.config.Stamp(),
		Message: m})
}
