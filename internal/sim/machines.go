package sim

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"

	"paxos/paxos"
)

// This file groups the hosts of a World (one simulated run) into machines. The draw functions fill in a Scenario at
// random from its seed. Scenario.Safety is the length of the phase in which faults occur.

// machine is a group of four hosts, one of each role, that fail together (docs/operate/machines.md).
type machine struct {
	hosts             []*host
	acceptor, learner *host
	lives             *paxos.Lives // what its nodes have heard since it started; see recordLife
	full              bool         // its learner reports a state that is over the limit
}

// drawMachines turns the nodes of a scenario into three or five machines, and adapts its faults.
func (s *Scenario) drawMachines() {
	d := rand.New(rand.NewPCG(s.Seed, 0x3ac1))
	s.Machines, s.Doomed, s.Users = true, 0, 2+d.IntN(6)
	s.setMachines(oneOf(d, 3, 3, 5))
	s.Members = &Members{HealTicks: oneOf(d, 0, 10, 10, 40), Recovered: s.Restored && d.IntN(2) == 0}
	s.OldVolume = d.IntN(2) == 0
	// Each fault hits four nodes. Drop a third of the faults, or a quorum would seldom work.
	s.Faults = slices.DeleteFunc(s.Faults, func(f Fault) bool { return !f.Kind.hitsMachines() || d.IntN(3) == 0 })
	for range oneOf(d, 0, 2, 6, 12) {
		s.Faults = append(s.Faults, Fault{At: d.Int64N(s.Safety), Kind: EmptyDisk, For: 1 + d.Int64N(3*second)})
	}
	for i := range s.Faults {
		s.Faults[i].Host, s.Faults[i].Other = d.IntN(4*s.Acceptors), d.IntN(4*s.Acceptors)
	}
	if d.IntN(3) == 0 { // the first machine lags behind the writes, and gets late replies to its queries
		s.Readers = 4
		for range 4 {
			s.Faults = append(s.Faults, Fault{At: d.Int64N(s.Safety), Kind: SlowHost, For: 5 * second,
				Dice: uint64(tick + d.Int64N(second))})
		}
	}
	slices.SortStableFunc(s.Faults, func(a, b Fault) int { return cmp.Compare(a.At, b.At) })
}

func (s *Scenario) setMachines(n int) { s.Acceptors, s.Proposers, s.Learners, s.Clients = n, n, n, n }

// checkShape returns an error if the machines or the members do not fit the rest of the scenario.
func (s *Scenario) checkShape() error {
	switch m, n := s.Members, s.Acceptors; {
	case (s.OldVolume || s.Readers != 0) && !s.Machines:
		return errors.New("old_volume and readers need machines")
	case s.Machines && (n < 3 || s.Proposers != n || s.Learners != n || s.Clients != n):
		return errors.New("machines need the same number of nodes of each role, at least three")
	case s.Machines && (m == nil || m.Acceptors+m.Learners+m.Twins > 0 || m.LearnerLoss):
		return errors.New("machines need members without spares, twins and learner_loss")
	case s.Packs != nil && s.Packs.Bytes < 1:
		return errors.New("packs need a positive size")
	case m != nil:
		return m.check(s)
	}
	return nil
}

// ids returns the ids of the first n nodes of a role.
func (s *Scenario) ids(role paxos.RoleName, n int) (list []paxos.NodeID) {
	if !s.Machines {
		return ids(role, n)
	}
	for i := range n {
		list = append(list, paxos.NodeOf(fmt.Sprint("m", i+1), role))
	}
	return list
}

// formMachines groups the hosts, if the scenario has machines.
func (w *World) formMachines() {
	if !w.scenario.Machines {
		return
	}
	for _, a := range w.hosts[:w.scenario.Acceptors] {
		m := &machine{acceptor: a, learner: w.byID[a.id.Neighbour(paxos.LearnerRole)][0], lives: &paxos.Lives{}}
		for _, role := range paxos.Roles() {
			h := w.byID[a.id.Neighbour(role)][0]
			h.machine, m.hosts = m, append(m.hosts, h)
		}
		w.machines = append(w.machines, m)
	}
}

// group returns the hosts that fail together with h, including h.
func (h *host) group() []*host {
	if h.machine != nil {
		return h.machine.hosts
	}
	return []*host{h}
}

// inGroupWith reports whether other is in the group of h.
func (h *host) inGroupWith(other *host) bool {
	return h == other || h.machine != nil && h.machine == other.machine
}

// linksBetween returns the links from one group to another. No fault affects the links within a group.
func (w *World) linksBetween(from, to *host) (list []*link) {
	if from.inGroupWith(to) {
		return nil
	}
	for _, x := range from.group() {
		for _, y := range to.group() {
			list = append(list, &w.links[x.number][y.number])
		}
	}
	return list
}

// localNetwork is how messages travel within a machine.
var localNetwork = Network{Least: 5, Most: 20}

// targets returns the hosts to which a fault that names h is applied. One host is enough for a fault that ends a
// process, cuts a link or empties a disk, because such faults act on the host's whole group.
func (h *host) targets(kind FaultKind) []*host {
	if h.machine != nil {
		switch kind {
		case Pause, ClockJump, NoSpace, AlmostFull, AfterSync, HandOver:
			return h.machine.hosts
		case EmptyDisk, BitFlip, OtherDisk, Stall:
			return []*host{h.machine.acceptor}
		}
	}
	return []*host{h}
}

// machineFaults names the faults of whole machines. A run counts them, and Sums.Enough fails a run of many seeds in
// which one of them never happened.
var machineFaults = [...]struct {
	name  string
	kinds []FaultKind
}{
	{"machines crashed", []FaultKind{Kill, Power, Blackout, MidWrite, AfterSync}},
	{"machines paused", []FaultKind{Pause}},
	{"machines cut off", []FaultKind{CutOneWay, CutBoth, Isolate, Split, Bridge}},
	{"machines with a full disk", []FaultKind{NoSpace, AlmostFull}},
	{"machines that lost their disks", []FaultKind{EmptyDisk}},
}

// countMachineFaults fills in MachineFaults at the end of one world. c.SeedsWithMachines is then 1 if the world has
// machines, and 0 otherwise.
func (c *Counts) countMachineFaults() {
	for i, f := range machineFaults {
		for _, kind := range f.kinds {
			c.MachineFaults[i] += c.SeedsWithMachines * c.Faults[kind]
		}
	}
}

// machineCounts returns, by name, the counts of the things that happen only in worlds of machines.
func (c *Counts) machineCounts() map[string]int64 {
	named := map[string]int64{
		"machines with an old volume": c.OldVolumes,
		"conditional puts in bundles": c.ConditionalPuts,
		"ticks put off by a rest":     c.TicksPostponed,
	}
	for i, f := range machineFaults {
		named[f.name] = c.MachineFaults[i]
	}
	return named
}

// recordLife is called for each message that a node of a machine receives (node.Options.Admit). Like
// transport.LifeStore.Hear, it records the life in a message from an acceptor that the configuration lists. A life is
// the acceptor's count of its starts and records, by which others notice that its disk was rolled back.
func (p *process) recordLife(e paxos.Envelope) error {
	store, life := paxos.LifeIn(e.Message)
	if c := p.loop.Configuration(); c != nil && c.Lists(paxos.StoreOf{Acceptor: e.From, Store: store}) {
		p.lives.Hear(e.From, store, life)
	}
	return nil
}

// openStream tells a proposer or a learner which lives an acceptor's machine remembers, as transport.HeaderLife does.
// It does so before the acceptor's first message, and sometimes again, because a stream may be reopened.
func (w *World) openStream(from, to *process) {
	if from.lives == nil || from.acceptor == nil || to.proposer == nil && to.learner == nil ||
		to.streams[from] && w.rng.IntN(256) > 0 {
		return
	}
	to.streams[from] = true
	for _, m := range from.lives.All() {
		w.traceEvent(to.host.id, "←", from.host.id, m)
		w.enqueue(to, paxos.Envelope{To: to.host.id, Message: m})
	}
}

// restAfter is how many ticks without an event make the loop of a machine rest, that is, postpone its ticks. A real
// node waits longer, but no world is quiet for that long.
const restAfter = 3

// postponesTick reports whether p postpones a tick, as a loop with node.Options.RestTicks does.
func (w *World) postponesTick(p *process) bool {
	if p.idleTicks++; p.host.machine == nil || p.idleTicks <= restAfter || len(p.inbox) > 0 ||
		p.missedTicks+1 >= w.scenario.HeartbeatTicks {
		return false
	}
	p.missedTicks++
	w.counts.TicksPostponed++
	return true
}

// takeMissedTicks gives p the ticks that it has postponed. Call it before p gets a message.
func (w *World) takeMissedTicks(p *process) {
	if p.missedTicks > 0 && w.now >= p.busyUntil {
		w.turn(p, 0)
	}
}
