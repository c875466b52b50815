package sim

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"

	"paxos/internal/audit"
	"paxos/internal/disk/wal"
	"paxos/internal/node"
	"paxos/internal/rsm"
	"paxos/learner"
	"paxos/paxos"
)

// Members is what a scenario says of changing members.
type Members struct {
	// Acceptors and Learners are spare hosts with ids of their own. Twins are further hosts with the ids of the first
	// acceptors, each with a disk of its own.
	Acceptors int `json:"acceptors"`
	Learners  int `json:"learners"`
	Twins     int `json:"twins"`
	// OwnSeeds gives the spares other seeds than the cluster was made with.
	OwnSeeds  bool `json:"own_seeds"`
	HealTicks int  `json:"heal_ticks"`
	// Tidy deletes the disks of former members as soon as that is allowed.
	Tidy bool `json:"tidy"`
	// LearnerLoss lets one learner lose its disk, or die. There are always two learners then.
	LearnerLoss bool `json:"learner_loss"`
	// Recovered makes a cluster that is Restored as paxosctl recover does: its first configuration is in the state.
	Recovered bool `json:"recovered,omitempty"`
}

// check returns an error if the members of a scenario are invalid.
func (m *Members) check(s *Scenario) error {
	switch {
	case min(m.Acceptors, m.Learners, m.Twins, m.HealTicks) < 0:
		return errors.New("no count and no time of its members may be negative")
	case s.Acceptors+m.Acceptors+m.Twins > audit.MaxAcceptors:
		return fmt.Errorf("at most %d disks are judged, spares and twins included", audit.MaxAcceptors)
	case m.Twins > s.Acceptors:
		return errors.New("it has more twins than acceptors")
	case m.LearnerLoss && s.Learners < 2:
		return errors.New("learner_loss needs two learners")
	case m.Recovered && !s.Restored:
		return errors.New("recovered needs restored")
	}
	return nil
}

// tellTicks is the time between two Configured to a node that knows an older configuration.
const tellTicks = 10

// drawMembers makes the members change. It has its own random source.
func (s *Scenario) drawMembers() {
	d := rand.New(rand.NewPCG(s.Seed, 0xc0f1))
	s.Members = &Members{
		Acceptors: 1 + d.IntN(4), Learners: d.IntN(3), Twins: oneOf(d, 0, 0, 1), OwnSeeds: d.IntN(2) == 0,
		HealTicks: oneOf(d, 0, 10, 10, 40), Tidy: d.IntN(2) == 0,
		LearnerLoss: s.Learners > 1 && d.IntN(2) == 0,
	}
	hosts := s.Acceptors + s.Proposers + s.Learners + s.Clients + s.Members.Acceptors + s.Members.Learners +
		s.Members.Twins
	for i := range s.Faults {
		s.Faults[i].Host, s.Faults[i].Other = d.IntN(hosts), d.IntN(hosts)
	}
	list := []FaultKind{ReplaceMember}
	for _, m := range memberMixture {
		if d.IntN(3) > 0 {
			list = append(list, slices.Repeat([]FaultKind{m.kind}, m.weight)...)
		}
	}
	pause := int64(oneOf(d, 200, 500, 1500)) * 1000
	for at := second; at < s.Safety; at += 1 + d.Int64N(2*pause) {
		s.Faults = append(s.Faults,
			Fault{At: at, Kind: list[d.IntN(len(list))], Host: d.IntN(hosts), Other: d.IntN(hosts),
				For: 1 + d.Int64N(3*second), Dice: d.Uint64()})
	}
	slices.SortStableFunc(s.Faults, func(a, b Fault) int { return cmp.Compare(a.At, b.At) })
	s.Members.Recovered = s.Restored && d.IntN(2) == 0
}

// changes is the world's complete view of its members, which no node has.
type changes struct {
	truth node.Machine // has applied all chosen slots
	// proposed are all changes that anybody proposed. Those with the present At as their base may still take effect.
	proposed    []paxos.Configure
	healing     []paxos.Configure // those of them that no operator asked for
	operator    bool              // an operator is asking now
	learnerLost bool
	rival       bool // a fault of the kind Rival has not struck yet
	// hopeless says that a configuration has lost too many disks. Safety must still hold, but progress is not required.
	hopeless bool
}

func (w *World) healTicks() int {
	if m := w.scenario.Members; m != nil {
		return m.HealTicks
	}
	return 0
}

// addSpares adds the hosts that the cluster does not begin with. Twins, and nodes with other seeds, would keep it from
// being made: they come later.
func (w *World) addSpares() {
	s, m := w.scenario, w.scenario.Members
	if m == nil {
		return
	}
	acceptors, learners := ids(paxos.AcceptorRole, s.Acceptors+m.Acceptors),
		ids(paxos.LearnerRole, s.Learners+m.Learners)
	first := len(w.hosts)
	for _, id := range acceptors[s.Acceptors:] {
		w.addHost(id, paxos.AcceptorRole)
	}
	for _, id := range learners[s.Learners:] {
		w.addHost(id, paxos.LearnerRole)
	}
	for _, h := range w.hosts[first:] {
		if m.OwnSeeds {
			h.seeds, h.dormant = paxos.Seeds{Acceptors: acceptors[s.Acceptors:], Learners: learners}, true
		}
	}
	for _, id := range acceptors[:min(m.Twins, s.Acceptors)] {
		w.addHost(id, paxos.AcceptorRole).dormant = true
	}
	if m.Recovered {
		w.joinRecovered()
	}
}

// newTruth returns the machine to which the world applies the chosen log.
func (w *World) newTruth() node.Machine {
	if w.scenario.Program != nil {
		return newCustom(&w.applied, rsm.Options{})
	}
	truth := w.newMachine()
	if w.past != nil {
		_ = truth.Restore(w.past.state) // which is a kv.View
	}
	return truth
}

func (w *World) wakeSpares() {
	if w.members().Configuration == nil {
		return
	}
	for _, h := range w.hosts {
		if h.dormant && !h.lost {
			h.dormant = false
			w.startLater(h, 1)
		}
	}
}

// withMembers lets a learner take part in changes, and lets the world see them.
func (w *World) withMembers(p *process, cfg learner.Config) learner.Config {
	p.members, cfg.HealTicks, cfg.Cluster = map[paxos.StoreOf]int{}, w.healTicks(), p.learning.Cluster()
	if own := p.host.machine; own != nil {
		cfg.Full = func() bool { return own.full }
	}
	cfg.Encode = func(command any) []byte {
		if change, ok := command.(paxos.Configure); ok {
			w.proposed(p, change)
		}
		return rsm.Encode(command)
	}
	return cfg
}

// members returns the members according to the chosen log.
func (w *World) members() paxos.Members {
	truth := w.changes.truth
	for value, chosen := w.judge.Chosen(truth.Applied()); chosen; value, chosen = w.judge.Chosen(truth.Applied()) {
		old := truth.Members().Configuration
		if _, err := truth.Apply(paxos.Entry{Slot: truth.Applied(), Value: value}); err != nil {
			break // learners object to that
		}
		if c := truth.Members().Configuration; c != old && old != nil {
			w.changed(old, c)
		}
	}
	return truth.Members()
}

func (w *World) changed(old, c *paxos.Configuration) {
	if c.Complete() {
		w.counts.Completed++
	}
	if slices.ContainsFunc(w.changes.healing,
		func(h paxos.Configure) bool { return h.Base == old.At && h.Equal(&c.Set) }) {
		w.counts.Healed++
	}
	for _, h := range w.hosts {
		h.served = h.served || old.ListsLearner(h.id)
	}
}

// proposed notes a change that a learner proposes.
func (w *World) proposed(p *process, change paxos.Configure) {
	c := &w.changes
	if !c.operator && change.Base != 0 {
		c.healing = append(c.healing, change)
		w.checkHealing(p, &change)
	}
	if change.Base != 0 && change.Base < w.members().Configuration.At {
		return
	}
	c.proposed = append(c.proposed, change)
	c.hopeless = c.hopeless || !w.canLead(&change.Set, nil)
	if w.calm && !w.over {
		w.addToCore(&change.Set)
	}
}

// sets returns the sets on which the cluster depends, now or after a proposed change.
func (w *World) sets() (list []*paxos.Set) {
	at := paxos.Slot(0)
	if c := w.members().Configuration; c != nil {
		if list, at = append(list, &c.Set), c.At; c.Before != nil {
			list = append(list, &c.Before.Set)
		}
	} else if first := w.judge.Voters(0); first != nil {
		list = append(list, first)
	}
	for i := range w.changes.proposed {
		if change := &w.changes.proposed[i]; change.Base == at {
			list = append(list, &change.Set)
		}
	}
	return list
}

// hostOf returns the host on which a disk is intact, or nil.
func (w *World) hostOf(disk paxos.StoreOf) *host {
	for _, h := range w.byID[disk.Acceptor] {
		if !h.lost && h.identity.Store == disk.Store {
			return h
		}
	}
	return nil
}

// canLead reports whether enough disks of a set are intact, not counting the host without.
func (w *World) canLead(set *paxos.Set, without *host) bool {
	return set.Count(func(d paxos.StoreOf) bool { h := w.hostOf(d); return h != nil && h != without }) >= set.Lead()
}

// isDoomed reports whether a host's disk may be lost for good now.
func (w *World) isDoomed(h *host) bool {
	m := w.scenario.Members
	switch {
	case m == nil:
		return h.doomed
	case h.role == paxos.LearnerRole:
		return m.LearnerLoss && !w.changes.learnerLost && !h.dormant
	}
	return h.role == paxos.AcceptorRole && !h.dormant &&
		!slices.ContainsFunc(w.sets(), func(set *paxos.Set) bool { return !w.canLead(set, h) })
}

// serves reports false only for a learner that is not a member.
func (w *World) serves(h *host) bool {
	if h.role != paxos.LearnerRole {
		return true
	}
	if c := w.members().Configuration; c != nil {
		return slices.Contains(c.Learners, h.id) && !h.dormant
	}
	return slices.Contains(w.config.Learners, h.id)
}

// chooseChangingCore draws a proposer, a client service, and enough disks of every set. All learners are in the core.
// A core of machines has only the machines of those disks.
func (w *World) chooseChangingCore() {
	need := map[paxos.RoleName]int{paxos.ProposerRole: 1, paxos.ClientRole: 1, paxos.LearnerRole: len(w.hosts)}
	for _, i := range w.dice.Perm(len(w.hosts)) {
		if h := w.hosts[i]; need[h.role] > 0 && h.machine == nil {
			h.core = true
			need[h.role]--
		}
	}
	for _, set := range w.sets() {
		w.addToCore(set)
	}
}

func (w *World) addToCore(set *paxos.Set) {
	inCore := func(d paxos.StoreOf) bool { h := w.hostOf(d); return h != nil && h.core }
	for _, i := range w.dice.Perm(len(set.Disks)) {
		if h := w.hostOf(set.Disks[i]); h != nil && !h.core && set.Count(inCore) < set.Lead() {
			for _, h := range h.group() {
				h.core = true
				w.space(h, false)
				w.repair(h)
			}
		}
	}
}

// beginBlank does what a node does whose acceptor gives up its disk.
func (w *World) beginBlank(h *host) {
	if !h.lost {
		w.object("healing", h.id, 0, "it gives up a disk to which nothing was done")
	}
	if stored, whole, _ := wal.ReadIdentity(h.disk, dir); whole && stored.Node != h.id {
		w.object("healing", h.id, 0, "it gives up the disk of %s", stored.Node)
	}
	w.killNode(h)
	if node.BeginAnew(h.disk, dir, nil) == nil {
		w.counts.PutAside++
		w.tell(h.id, "puts its files aside", "", nil)
	}
	w.startLater(h, 1)
}

// checkHealing checks that a learner replaces no disk that has answered it as a member within HealTicks.
func (w *World) checkHealing(p *process, change *paxos.Configure) {
	for _, disk := range p.learner.Known().Configuration.Disks {
		if at, heard := p.members[disk]; heard && !change.Has(disk) && p.ticked-at < w.healTicks()-1 {
			w.object("healing", p.host.id, 0, "it replaces %v, which answered as a member %d ticks ago",
				disk, p.ticked-at)
		}
	}
}

// hearsMembers notes which disks in a learner's inbox answer its surveys as members.
func (p *process) hearsMembers() {
	for i := range p.inbox {
		e := &p.inbox[i].Envelope
		if m, ok := e.Message.(paxos.Surveyed); ok && m.Standing == paxos.Member && p.learner.Known().At() > 0 {
			// A late message of an ended process does not count.
			if h := p.world.hostOf(paxos.StoreOf{Acceptor: e.From, Store: m.Store}); h != nil && len(h.processes) > 0 &&
				h.processes[0].acceptor.Status().Life.Run == m.Life.Run {
				p.members[h.identity.Disk()] = p.ticked
			}
		}
	}
}
