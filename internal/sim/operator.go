package sim

import (
	"math/rand/v2"
	"slices"

	"paxos/internal/audit"
	"paxos/paxos"
)

// This file changes the members in a World (one simulated run); mixture.go describes each kind of fault. To draw is to
// choose at random. coreHealed means that the phase of faults is over. Of a paxos.Configuration, At is the slot of its
// last change, and Since is the slot in which it began (took over), or 0. It is complete once the previous
// configuration, Before, is no longer needed.

// faultMembers applies the faults of membership changes, acting as an operator who is less careful than paxosctl. It
// reports whether f had a target.
func (w *World) faultMembers(f *Fault, effects *faultEffects) bool {
	c := w.members().Configuration
	if c == nil || w.scenario.Members == nil || w.coreHealed || w.recovering() {
		return false
	}
	d := rand.New(rand.NewPCG(f.Dice, 0x09e7))
	switch f.Kind {
	case AddMember, RemoveMember, ReplaceMember, AnyMembers, Resize, OtherLearners:
		return w.askForChange(d, paxos.Configure{Base: c.At, Set: w.drawSet(d, f.Kind, c)})
	case NewcomerDies:
		return w.destroyNewDisk(d, c)
	case LearnerDies:
		h := w.byID[c.Learners[d.IntN(len(c.Learners))]][0]
		if !w.mayLoseDisk(h) {
			return false
		}
		w.kill(h)
		h.diskLost, h.dormant, w.membership.learnerLost = true, true, true
		return true
	case Wipe:
		return w.wipeFormerMembers()
	case LongIsolation:
		w.cutOffTogether(d, c, effects)
		return true
	case RivalCampaign:
		w.membership.rivalPending = true
		return true
	case UnawareLearner:
		effects.blockedLearner, effects.extraTime = w.byID[c.Learners[d.IntN(len(c.Learners))]][0], 3*second
		effects.blockedLearner.blockingFaults++
		// If this change is not made, a later one may trigger the fault.
		w.askForChange(d, paxos.Configure{Base: c.At, Set: w.drawSet(d, f.Kind, c)})
		return true
	}
	return false
}

// startRivalCampaign applies the fault RivalCampaign: it asks another proposer to campaign. Campaigning is always safe,
// and the other proposer may campaign in the previous configuration, with a higher number.
func (w *World) startRivalCampaign(p *process, ballot paxos.Ballot) {
	if !w.membership.rivalPending || w.coreHealed {
		return
	}
	if to := w.hosts[w.scenario.Acceptors+w.rng.IntN(w.scenario.Proposers)]; to != p.host {
		w.membership.rivalPending = false
		w.counts.Faults[RivalCampaign]++
		w.send(p, w.now, p.role.Header().Envelope(to.id, paxos.Handover{Ballot: ballot}))
	}
}

// isMessageBlocked reports whether the fault UnawareLearner keeps the message m from the learner p. That fault blocks
// all messages but the answers to reads, while the learner knows a configuration that has not begun.
func (p *process) isMessageBlocked(m paxos.Message) bool {
	if p.host.blockingFaults == 0 || p.world.coreHealed || m.Kind() == paxos.KindHighestIs {
		return false
	}
	c := p.learner.Known().Configuration
	return c != nil && c.Since == 0
}

// drawSet draws the members that replace those of c. Unless the fault changes the sizes of the quorums or only the
// learners, the quorums have their default sizes. Drawn sizes add up to one more than the number of disks, so that
// every two quorums of different phases overlap.
func (w *World) drawSet(d *rand.Rand, kind FaultKind, c *paxos.Configuration) paxos.Set {
	disks, learners, waiting := shuffled(d, c.Disks), shuffled(d, c.Learners), shuffled(d, w.waitingDisks())
	leave, join := 0, 0
	switch kind {
	case AddMember:
		join = 1 + d.IntN(2)
	case RemoveMember:
		leave = 1 + d.IntN(2)
	case ReplaceMember:
		leave, join = 1, 1
	case UnawareLearner: // the old disks never see the values that the new disks choose
		leave, join = len(disks), len(waiting)
	case AnyMembers:
		leave, join = d.IntN(len(disks)+1), d.IntN(len(waiting)+1)
	}
	disks = disks[min(leave, len(disks)):]
	for _, disk := range waiting[:min(join, len(waiting))] {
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

// drawLearners removes up to two learners from the list, and adds random others.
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

// waitingDisks returns the disks that may join, by the rules of Learner.Plan: they are waiting, are not listed, and
// know that they are not listed.
func (w *World) waitingDisks() (list []paxos.StoreOf) {
	c := w.members().Configuration
	for _, h := range w.hosts {
		id := &h.identity
		knows := id.Configuration != nil && id.Configuration.At >= c.Since
		if !h.diskLost && id.Standing == paxos.Waiting && knows && !c.Lists(id.Disk()) {
			list = append(list, id.Disk())
		}
	}
	return list
}

// askForChange asks a random learner to propose a change, if the cluster can survive it. It reports whether it asked.
func (w *World) askForChange(d *rand.Rand, change paxos.Configure) bool {
	var learners []*process
	for _, p := range w.processes {
		if !p.ended && p.learner != nil && w.now >= p.busyUntil && p.learner.Known().Done() && !p.learner.Outside() {
			learners = append(learners, p)
		}
	}
	const roomForHealing = 24 // disks reserved for healing; the checker can tell only audit.MaxAcceptors disks apart
	if len(learners) == 0 || change.Check() != nil || !w.canLead(&change.Set, nil) ||
		w.scenario.Members.LearnerLoss && len(change.Learners) < 2 ||
		len(w.diskBits) > audit.MaxAcceptors-roomForHealing {
		return false
	}
	p := learners[d.IntN(len(learners))]
	w.tracef(p.host.id, "is asked for %+v", change)
	w.membership.byOperator = true
	p.learner.Change(change)
	w.membership.byOperator = false
	w.turn(p, 0)
	w.wakeLater(p)
	return true
}

// destroyNewDisk destroys a disk that only the newest configuration has, even if that configuration needs it.
func (w *World) destroyNewDisk(d *rand.Rand, c *paxos.Configuration) bool {
	for _, disk := range shuffled(d, c.Disks) {
		if h := w.hostOf(disk); h != nil && c.Before != nil && !c.Before.Has(disk) {
			w.membership.quorumLost = w.membership.quorumLost || !w.mayLoseDisk(h)
			w.wipe(h)
			return true
		}
	}
	return false
}

// scheduleWipe schedules wipeFormerMembers, if the scenario deletes the disks of former members.
func (w *World) scheduleWipe() {
	if m := w.scenario.Members; m != nil && m.Tidy {
		w.events.schedule(w.now+1, wipeDue, 0)
	}
}

// wipeFormerMembers empties the disks of former members, if paxosctl would allow their deletion: the configuration is
// complete on a Write quorum of its disks.
func (w *World) wipeFormerMembers() (wiped bool) {
	c := w.members().Configuration
	if c == nil || !c.Complete() || w.coreHealed || c.Count(func(d paxos.StoreOf) bool {
		h := w.hostOf(d)
		return h != nil && h.identity.Configuration != nil && h.identity.Configuration.At == c.At
	}) < int(c.Write) {
		return false
	}
	for _, h := range w.hosts {
		if h.wasMember && !c.Has(h.identity.Disk()) || h.wasListed && !h.dormant && !c.ListsLearner(h.id) {
			w.wipe(h)
			wiped = true
		}
	}
	return wiped
}

// wipe restarts a host with an empty disk.
func (w *World) wipe(h *host) {
	w.traceEvent(h.id, "gets an empty disk", "", nil)
	w.kill(h)
	h.disk, h.identity, h.wasMember, h.wasListed = newDisk(), paxos.Identity{}, false, false
	w.startLater(h, 1+w.rng.Int64N(second))
}

// cutOffTogether isolates an acceptor, a proposer and a learner together, for so long that the members have changed
// when they return.
func (w *World) cutOffTogether(d *rand.Rand, c *paxos.Configuration, effects *faultEffects) {
	group := []*host{w.byID[c.Disks[d.IntN(len(c.Disks))].Acceptor][0], w.byID[c.Learners[d.IntN(len(c.Learners))]][0],
		w.hosts[w.scenario.Acceptors+d.IntN(w.scenario.Proposers)]}
	for _, in := range group {
		for _, out := range w.hosts {
			if !slices.Contains(group, out) {
				effects.links = append(effects.links, &w.links[in.number][out.number], &w.links[out.number][in.number])
			}
		}
	}
	for _, l := range effects.links {
		l.cuts++
	}
	effects.extraTime = 10 * second
}
