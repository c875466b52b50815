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

// This file tracks and checks membership changes in a World (one simulated run). The draw functions fill in a Scenario
// at random from its seed. The core is a quorum of hosts that is repaired first, and must then make progress. The judge
// (package audit) knows the chosen log. World.object records a violation, which ends the run.

// Members is the part of a scenario that configures membership changes.
type Members struct {
	// Acceptors and Learners count the spare hosts, which have their own ids. Twins counts further hosts that duplicate
	// the ids of the first acceptors, but have their own disks.
	Acceptors int `json:"acceptors"`
	Learners  int `json:"learners"`
	Twins     int `json:"twins"`
	// OwnSeeds gives the spares different seed nodes from those that the cluster was created with.
	OwnSeeds bool `json:"own_seeds"`
	// HealTicks is how long a lost disk stays a member before it is replaced automatically; 0 disables that.
	HealTicks int `json:"heal_ticks"`
	// Tidy deletes the disks of former members as soon as that is allowed.
	Tidy bool `json:"tidy"`
	// LearnerLoss lets one learner lose its disk, or die. It requires at least two learners.
	LearnerLoss bool `json:"learner_loss"`
	// Recovered makes a Restored cluster start as after paxosctl recover: its first configuration is in the state.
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

// tellTicks is the interval at which a node that knows an older configuration is sent the current one.
const tellTicks = 10

// drawMembers adds spare hosts and membership changes to the scenario. It has its own random source.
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
	for _, m := range memberFaultWeights {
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

// membership is the world's complete view of the cluster's members, which no node has.
type membership struct {
	reference node.Machine // has applied all chosen slots
	// proposed lists all proposed changes. A change may still take effect if it is based on the current configuration:
	// its Base equals the configuration's At, the slot of its last change.
	proposed   []paxos.Configure
	healing    []paxos.Configure // the proposed changes that no operator asked for
	byOperator bool              // true while an operator asks for a change
	// learnerLost is set once a learner has lost its disk or died, which only one may do (Members.LearnerLoss).
	learnerLost  bool
	rivalPending bool // a RivalCampaign fault has not taken effect yet
	// quorumLost is set when a configuration has lost too many disks. Safety must still hold, but progress is not
	// required.
	quorumLost bool
}

func (w *World) healTicks() int {
	if m := w.scenario.Members; m != nil {
		return m.HealTicks
	}
	return 0
}

// addSpares adds the hosts that the cluster does not begin with. Twins, and nodes with other seeds, would keep the
// cluster from forming, so they stay dormant at first.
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

// newReference returns the state machine to which the world applies the chosen log.
func (w *World) newReference() node.Machine {
	if w.scenario.Program != nil {
		return newCustom(&w.applied, rsm.Options{})
	}
	reference := w.newMachine()
	if w.backup != nil {
		_ = reference.Restore(w.backup.state) // cannot fail: the state is a kv.View
	}
	return reference
}

// startSpares starts the dormant hosts, once the log has a configuration.
func (w *World) startSpares() {
	if w.members().Configuration == nil {
		return
	}
	for _, h := range w.hosts {
		if h.dormant && !h.diskLost {
			h.dormant = false
			w.startLater(h, 1)
		}
	}
}

// withMembers extends a learner's configuration, so that the learner takes part in membership changes and the world
// records the changes that it proposes.
func (w *World) withMembers(p *process, cfg learner.Config) learner.Config {
	p.memberAnsweredAt, cfg.HealTicks, cfg.Cluster = map[paxos.StoreOf]int{}, w.healTicks(), p.learnerDisk.Cluster()
	if m := p.host.machine; m != nil {
		cfg.Full = func() bool { return m.full }
	}
	cfg.Encode = func(command any) []byte {
		if change, ok := command.(paxos.Configure); ok {
			w.recordProposal(p, change)
		}
		return rsm.Encode(command)
	}
	return cfg
}

// members returns the members according to the chosen log.
func (w *World) members() paxos.Members {
	state := w.membership.reference
	for value, chosen := w.judge.Chosen(state.Applied()); chosen; value, chosen = w.judge.Chosen(state.Applied()) {
		old := state.Members().Configuration
		if _, err := state.Apply(paxos.Entry{Slot: state.Applied(), Value: value}); err != nil {
			break // the learners report this error
		}
		if c := state.Members().Configuration; c != old && old != nil {
			w.recordChange(old, c)
		}
	}
	return state.Members()
}

// recordChange updates the counts and the hosts when configuration c replaces old.
func (w *World) recordChange(old, c *paxos.Configuration) {
	if c.Complete() {
		w.counts.CompletedChanges++
	}
	if slices.ContainsFunc(w.membership.healing,
		func(h paxos.Configure) bool { return h.Base == old.At && h.Equal(&c.Set) }) {
		w.counts.DisksHealed++
	}
	for _, h := range w.hosts {
		h.wasListed = h.wasListed || old.ListsLearner(h.id)
	}
}

// recordProposal records a change that a learner proposes.
func (w *World) recordProposal(p *process, change paxos.Configure) {
	c := &w.membership
	if !c.byOperator && change.Base != 0 {
		c.healing = append(c.healing, change)
		w.checkHealing(p, &change)
	}
	if change.Base != 0 && change.Base < w.members().Configuration.At {
		return
	}
	c.proposed = append(c.proposed, change)
	c.quorumLost = c.quorumLost || !w.canLead(&change.Set, nil)
	if w.coreHealed && !w.allHealed {
		w.addToCore(&change.Set)
	}
}

// neededSets returns the sets of members on which the cluster depends: the current one, the previous one while a change
// is incomplete, and that of each proposed change that may still take effect.
func (w *World) neededSets() (list []*paxos.Set) {
	at := paxos.Slot(0)
	if c := w.members().Configuration; c != nil {
		if list, at = append(list, &c.Set), c.At; c.Before != nil {
			list = append(list, &c.Before.Set)
		}
	} else if first := w.judge.Voters(0); first != nil {
		list = append(list, first)
	}
	for i := range w.membership.proposed {
		if change := &w.membership.proposed[i]; change.Base == at {
			list = append(list, &change.Set)
		}
	}
	return list
}

// hostOf returns the host on which a disk is intact, or nil.
func (w *World) hostOf(disk paxos.StoreOf) *host {
	for _, h := range w.byID[disk.Acceptor] {
		if !h.diskLost && h.identity.Store == disk.Store {
			return h
		}
	}
	return nil
}

// canLead reports whether enough disks of a set are intact for a leader, which needs set.Lead(), the larger of the two
// quorum sizes. The disk of the host "without" does not count.
func (w *World) canLead(set *paxos.Set, without *host) bool {
	return set.Count(func(d paxos.StoreOf) bool { h := w.hostOf(d); return h != nil && h != without }) >= set.Lead()
}

// mayLoseDisk reports whether a fault may destroy a host's disk now, because the cluster can spare it.
func (w *World) mayLoseDisk(h *host) bool {
	m := w.scenario.Members
	switch {
	case m == nil:
		return h.doomed
	case h.role == paxos.LearnerRole:
		return m.LearnerLoss && !w.membership.learnerLost && !h.dormant
	}
	return h.role == paxos.AcceptorRole && !h.dormant &&
		!slices.ContainsFunc(w.neededSets(), func(set *paxos.Set) bool { return !w.canLead(set, h) })
}

// isServing reports false only for a learner that is not a member.
func (w *World) isServing(h *host) bool {
	if h.role != paxos.LearnerRole {
		return true
	}
	if c := w.members().Configuration; c != nil {
		return slices.Contains(c.Learners, h.id) && !h.dormant
	}
	return slices.Contains(w.config.Learners, h.id)
}

// chooseChangingCore chooses the core of a world whose members change: a proposer, a client service, all learners, and
// enough disks of every needed set. In a world of machines, the core is only the machines of those disks.
func (w *World) chooseChangingCore() {
	need := map[paxos.RoleName]int{paxos.ProposerRole: 1, paxos.ClientRole: 1, paxos.LearnerRole: len(w.hosts)}
	for _, i := range w.rng.Perm(len(w.hosts)) {
		if h := w.hosts[i]; need[h.role] > 0 && h.machine == nil {
			h.core = true
			need[h.role]--
		}
	}
	for _, set := range w.neededSets() {
		w.addToCore(set)
	}
}

// addToCore adds hosts to the core and repairs them, until the core has enough disks of set for a leader.
func (w *World) addToCore(set *paxos.Set) {
	inCore := func(d paxos.StoreOf) bool { h := w.hostOf(d); return h != nil && h.core }
	for _, i := range w.rng.Perm(len(set.Disks)) {
		if h := w.hostOf(set.Disks[i]); h != nil && !h.core && set.Count(inCore) < set.Lead() {
			for _, h := range h.group() {
				h.core = true
				w.setDiskFull(h, false)
				w.repair(h)
			}
		}
	}
}

// restartBlank sets a damaged disk's files aside and restarts the host, as a node does when its acceptor gives up the
// disk.
func (w *World) restartBlank(h *host) {
	if !h.diskLost {
		w.object("healing", h.id, 0, "it gives up a disk to which nothing was done")
	}
	if stored, intact, _ := wal.ReadIdentity(h.disk, dir); intact && stored.Node != h.id {
		w.object("healing", h.id, 0, "it gives up the disk of %s", stored.Node)
	}
	w.killNode(h)
	if node.BeginAnew(h.disk, dir, nil) == nil {
		w.counts.DisksPutAside++
		w.traceEvent(h.id, "puts its files aside", "", nil)
	}
	w.startLater(h, 1)
}

// checkHealing checks that a learner replaces no disk that has answered it as a member within HealTicks.
func (w *World) checkHealing(p *process, change *paxos.Configure) {
	for _, disk := range p.learner.Known().Configuration.Disks {
		if at, heard := p.memberAnsweredAt[disk]; heard && !change.Has(disk) && p.tickCount-at < w.healTicks()-1 {
			w.object("healing", p.host.id, 0, "it replaces %v, which answered as a member %d ticks ago",
				disk, p.tickCount-at)
		}
	}
}

// recordMemberAnswers scans a learner's inbox, and records which disks answer its surveys as members.
func (p *process) recordMemberAnswers() {
	for i := range p.inbox {
		e := &p.inbox[i].Envelope
		if m, ok := e.Message.(paxos.Surveyed); ok && m.Standing == paxos.Member && p.learner.Known().At() > 0 {
			// A late message of an ended process does not count.
			if h := p.world.hostOf(paxos.StoreOf{Acceptor: e.From, Store: m.Store}); h != nil && len(h.processes) > 0 &&
				h.processes[0].acceptor.Status().Life.Run == m.Life.Run {
				p.memberAnsweredAt[h.identity.Disk()] = p.tickCount
			}
		}
	}
}
