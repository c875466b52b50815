package sim

import (
	"math/rand/v2"
	"slices"

	"paxos/internal/audit"
	"paxos/paxos"
)

// faultMembers acts as an operator who is less careful than paxosctl, and applies the faults that occur during changes.
func (w *World) faultMembers(f *Fault, done *deed) bool {
	c := w.members().Configuration
	if c == nil || w.scenario.Members == nil || w.calm || w.recovering() {
		return false
	}
	d := rand.New(rand.NewPCG(f.Dice, 0x09e7))
	switch f.Kind {
	case AddMember, RemoveMember, ReplaceMember, AnyMembers, Resize, OtherLearners:
		return w.askForChange(d, paxos.Configure{Base: c.At, Set: w.drawSet(d, f.Kind, c)})
	case NewcomerDies:
		return w.newcomerDies(d, c)
	case LearnerDies:
		h := w.byID[c.Learners[d.IntN(len(c.Learners))]][0]
		if !w.isDoomed(h) {
			return false
		}
		w.kill(h)
		h.lost, h.dormant, w.changes.learnerLost = true, true, true
		return true
	case Wipe:
		return w.wipeLeavers()
	case LongAgo:
		w.cutOffTogether(d, c, done)
		return true
	case Rival:
		w.changes.rival = true
		return true
	case Unaware:
		done.unaware, done.longer = w.byID[c.Learners[d.IntN(len(c.Learners))]][0], 3*second
		done.unaware.unaware++
		w.askForChange(d, paxos.Configure{Base: c.At, Set: w.drawSet(d, f.Kind, c)}) // may fail: another may come
		return true
	}
	return false
}

// callRival applies the fault Rival. Campaigning is always safe, and the other proposer may campaign in the previous
// configuration, with a higher number.
func (w *World) callRival(p *process, ballot paxos.Ballot) {
	if !w.changes.rival || w.calm {
		return
	}
	if to := w.hosts[w.scenario.Acceptors+w.dice.IntN(w.scenario.Proposers)]; to != p.host {
		w.changes.rival = false
		w.counts.Faults[Rival]++
		w.post(p, w.now, p.role.Header().Envelope(to.id, paxos.Handover{Ballot: ballot}))
	}
}

// misses reports whether a message is kept from a learner by the fault Unaware.
func (p *process) misses(m paxos.Message) bool {
	if p.host.unaware == 0 || p.world.calm || m.Kind() == paxos.KindHighestIs {
		return false
	}
	c := p.learner.Known().Configuration
	return c != nil && c.Since == 0
}

// drawSet draws the members that follow the present ones.
func (w *World) drawSet(d *rand.Rand, kind FaultKind, c *paxos.Configuration) paxos.Set {
	disks, learners, waiting := shuffled(d, c.Disks), shuffled(d, c.Learners), shuffled(d, w.waitingDisks())
	leave, come := 0, 0
	switch kind {
	case AddMember:
		come = 1 + d.IntN(2)
	case RemoveMember:
		leave = 1 + d.IntN(2)
	case ReplaceMember:
		leave, come = 1, 1
	case Unaware: // the old disks know nothing of what the new ones choose
		leave, come = len(disks), len(waiting)
	case AnyMembers:
		leave, come = d.IntN(len(disks)+1), d.IntN(len(waiting)+1)
	}
	disks = disks[min(leave, len(disks)):]
	for _, disk := range waiting[:min(come, len(waiting))] {
		disks = append(slices.DeleteFunc(disks, func(o paxos.StoreOf) bool { return o.Acceptor == disk.Acceptor }),
			disk)
	}
	if kind == OtherLearners || kind == AnyMembers && d.IntN(2) == 0 {
		learners = w.drawLearners(d, learners)
	}
	set := paxos.NewSet(disks, learners)
	switch n := len(disks); {
	case kind == OtherLearners:
		set.Read, set.Write = c.Read, c.Write
	case n > 0 && (kind == Resize || kind == AnyMembers && d.IntN(4) == 0):
		set.Write = uint32(1 + d.IntN(n))
		set.Read = uint32(n+1) - set.Write
	}
	return set
}

func (w *World) drawLearners(d *rand.Rand, learners []paxos.NodeID) []paxos.NodeID {
	learners = learners[d.IntN(min(len(learners), 2)+1):]
	for _, h := range w.hosts {
		if h.role == paxos.LearnerRole && !h.dormant && !slices.Contains(learners, h.id) && d.IntN(2) == 0 {
			learners = append(learners, h.id)
		}
	}
	return learners
}

func shuffled[T any](d *rand.Rand, list []T) []T {
	list = slices.Clone(list)
	d.Shuffle(len(list), func(i, j int) { list[i], list[j] = list[j], list[i] })
	return list
}

// waitingDisks returns the disks that wait, are not listed, and know that, as Learner.Plan requires.
func (w *World) waitingDisks() (list []paxos.StoreOf) {
	c := w.members().Configuration
	for _, h := range w.hosts {
		id := &h.identity
		knows := id.Configuration != nil && id.Configuration.At >= c.Since
		if !h.lost && id.Standing == paxos.Waiting && knows && !c.Lists(id.Disk()) {
			list = append(list, id.Disk())
		}
	}
	return list
}

// askForChange has some learner propose a change that the cluster can survive.
func (w *World) askForChange(d *rand.Rand, change paxos.Configure) bool {
	var learners []*process
	for _, p := range w.processes {
		if !p.ended && p.learner != nil && w.now >= p.busy && p.learner.Known().Done() && !p.learner.Outside() {
			learners = append(learners, p)
		}
	}
	const roomForHealing = 24 // of the disks that the judge can tell apart
	if len(learners) == 0 || change.Check() != nil || !w.canLead(&change.Set, nil) ||
		w.scenario.Members.LearnerLoss && len(change.Learners) < 2 || len(w.bits) > audit.MaxAcceptors-roomForHealing {
		return false
	}
	p := learners[d.IntN(len(learners))]
	w.tellf(p.host.id, "is asked for %+v", change)
	w.changes.operator = true
	p.learner.Change(change)
	w.changes.operator = false
	w.turn(p, 0)
	w.wakeLater(p)
	return true
}

// newcomerDies destroys a disk that only the newest configuration has, even if that configuration needs it.
func (w *World) newcomerDies(d *rand.Rand, c *paxos.Configuration) bool {
	for _, disk := range shuffled(d, c.Disks) {
		if h := w.hostOf(disk); h != nil && c.Before != nil && !c.Before.Has(disk) {
			w.changes.hopeless = w.changes.hopeless || !w.isDoomed(h)
			w.wipe(h)
			return true
		}
	}
	return false
}

func (w *World) tidySoon() {
	if m := w.scenario.Members; m != nil && m.Tidy {
		w.agenda.plan(w.now+1, leaversGo, 0)
	}
}

// wipeLeavers empties the disks of former members, if paxosctl would allow their deletion: the configuration is
// complete on a Write quorum of its disks.
func (w *World) wipeLeavers() (any bool) {
	c := w.members().Configuration
	if c == nil || !c.Complete() || w.calm || c.Count(func(d paxos.StoreOf) bool {
		h := w.hostOf(d)
		return h != nil && h.identity.Configuration != nil && h.identity.Configuration.At == c.At
	}) < int(c.Write) {
		return false
	}
	for _, h := range w.hosts {
		if h.member && !c.Has(h.identity.Disk()) || h.served && !h.dormant && !c.ListsLearner(h.id) {
			w.wipe(h)
			any = true
		}
	}
	return any
}

func (w *World) wipe(h *host) {
	w.tell(h.id, "gets an empty disk", "", nil)
	w.kill(h)
	h.disk, h.identity, h.member, h.served = newDisk(), paxos.Identity{}, false, false
	w.startLater(h, 1+w.dice.Int64N(second))
}

// cutOffTogether isolates an acceptor, a proposer and a learner together, for so long that the members have changed
// when they return.
func (w *World) cutOffTogether(d *rand.Rand, c *paxos.Configuration, done *deed) {
	group := []*host{w.byID[c.Disks[d.IntN(len(c.Disks))].Acceptor][0], w.byID[c.Learners[d.IntN(len(c.Learners))]][0],
		w.hosts[w.scenario.Acceptors+d.IntN(w.scenario.Proposers)]}
	for _, in := range group {
		for _, out := range w.hosts {
			if !slices.Contains(group, out) {
				done.links = append(done.links, &w.links[in.number][out.number], &w.links[out.number][in.number])
			}
		}
	}
	for _, l := range done.links {
		l.cuts++
	}
	done.longer = 10 * second
}
