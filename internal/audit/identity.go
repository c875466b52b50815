package audit

import (
	"slices"

	"paxos/paxos"
)

// An identity is the record that says whose disk this is: its cluster, node, random id (Store) and standing. An
// objection is a report that a rule was violated. Comments give the name of the rule in parentheses. A turn is one
// iteration of the loop of a node: it writes its records, and then sends its messages.

func sameIdentity(a, b *paxos.Identity) bool {
	return a.Standing == b.Standing && a.Cluster == b.Cluster && a.Node == b.Node && a.Store == b.Store &&
		slices.Equal(a.Stores, b.Stores) && configurationSlot(a.Configuration) == configurationSlot(b.Configuration)
}

// useDisk assigns a disk to a process. If the disk's id is new and the process has a blank disk, the blank disk gets
// that id.
func (j *Judge) useDisk(p *process, disk paxos.StoreOf) {
	switch {
	case j.disks[disk] != nil:
	case p.disk != nil && p.disk.identity.Store == 0:
		j.disks[disk] = p.disk
	default:
		j.disks[disk] = newAcceptor(p.node.id)
	}
	p.disk, p.node.acceptor = j.disks[disk], j.disks[disk]
}

// checkWrittenIdentity checks a written identity (identity). A cluster has one id, and a disk keeps its store id. A
// disk first waits, is then a member while it is listed, and finally leaves. It never returns to an earlier standing.
func (j *Judge) checkWrittenIdentity(p *process, id paxos.Identity) {
	if old := p.disk.identity; old.Standing == paxos.Member && old.Store != id.Store {
		j.addObjection(Identity, p, 0, "was a member with the disk %v and writes another identity, %v with the disk %v",
			old.Store, id.Standing, id.Store)
	}
	j.useDisk(p, paxos.StoreOf{Acceptor: p.node.id, Store: id.Store})
	a := p.disk
	old := a.identity
	a.identity, a.standing = id, id.Standing
	a.identities = append(a.identities, id)
	if id.Node != a.id {
		j.addObjection(Identity, p, 0, "writes the identity of %s", id.Node)
	}
	if id.Configuration == nil && id.Standing <= paxos.Member && id.Config.Stamp() != j.seeds.Stamp() {
		j.addObjection(Identity, p, 0, "writes an identity for the acceptors %v", id.Config.Acceptors)
	}
	if standingOrder[id.Standing] < standingOrder[old.Standing] ||
		configurationSlot(id.Configuration) < configurationSlot(old.Configuration) ||
		old.Standing == paxos.Member && id.Standing == paxos.Member && id.Configuration == nil {
		j.addObjection(Identity, p, 0,
			"was %v with the configuration of slot %d, and writes another identity, %v with "+
				"that of slot %d",
			old.Standing, configurationSlot(old.Configuration), id.Standing, configurationSlot(id.Configuration))
	}
	if id.Configuration != nil {
		j.checkConfiguration(p, id.Configuration)
	}
	if id.Standing == paxos.Member {
		j.checkMemberIdentity(p, &id)
	}
}

// standingOrder orders the standings of a disk.
var standingOrder = map[paxos.Standing]int{paxos.Forming: 1, paxos.Waiting: 1, paxos.Member: 2, paxos.Left: 3}

// checkMemberIdentity checks that a member's disk is listed, and that all members agree on the cluster and its disks.
func (j *Judge) checkMemberIdentity(p *process, id *paxos.Identity) {
	c := id.Configuration
	if c == nil {
		c = paxos.First(id.Stores, j.seeds.Learners)
	}
	if id.Store == 0 || !c.Lists(paxos.StoreOf{Acceptor: p.node.id, Store: id.Store}) {
		j.addObjection(Identity, p, 0, "becomes a member with the disk %v, which is not among the members' disks",
			id.Store)
	}
	if j.firstMember == nil {
		j.firstMember = id
	}
	switch first := j.byNumber[0]; {
	case j.firstMember.Cluster != id.Cluster:
		j.addObjection(Identity, p, 0, "becomes a member of cluster %v, but %s belongs to cluster %v",
			id.Cluster, j.firstMember.Node, j.firstMember.Cluster)
	case id.Configuration != nil:
	case first == nil:
		j.registerVoters(p, c)
	case !first.SameVoters(&c.Set):
		j.addObjection(Identity, p, 0, "becomes a member with a list of disks that differs from that of %s",
			j.firstMember.Node)
	}
}

// checkSentIdentity checks the identity that an acceptor reports: it must have been on disk at some moment of the turn
// (identity). An acceptor may always report that it is blank or mute, but must not vote from the next turn on. The
// result is true if the identity matches and the disk was a member.
func (j *Judge) checkSentIdentity(p *process, standing paxos.Standing, matches func(*paxos.Identity) bool) bool {
	a := p.disk
	switch {
	case a == nil:
		j.addObjection(Identity, p, 0, "is not an acceptor but says that it is %v", standing)
		return false
	case standing == paxos.Blank || standing == paxos.Mute:
		a.nextStanding, a.hasNextStanding = standing, true
		return false
	}
	for i := range a.identities {
		if id := &a.identities[i]; id.Standing == standing && matches(id) {
			return a.wasMember()
		}
	}
	j.addObjection(Identity, p, 0,
		"says that it is %v, of a cluster or with disks that are not in its identity "+
			"(%v of cluster %v with the disk %v)",
		standing, a.identity.Standing, a.identity.Cluster, a.identity.Store)
	return false
}

func (j *Judge) checkSurveyed(p *process, cluster paxos.ClusterID, m paxos.Surveyed) {
	member := j.checkSentIdentity(p, m.Standing, func(id *paxos.Identity) bool {
		return id.Cluster == cluster && id.Store == m.Store && slices.Equal(id.Stores, m.Stores) &&
			configurationSlot(id.Configuration) == configurationSlot(m.Configuration)
	})
	if member && m.Standing == paxos.Member {
		a := p.disk
		j.checkSentPromise(p, a, m.Promise)
		j.checkSentFloor(p, a, m.Floor)
		j.checkClaim(p, hintClaim, m.Chosen)
	}
}

func (j *Judge) checkFormed(p *process, m paxos.Formed) {
	j.checkSentIdentity(p, m.Standing,
		func(id *paxos.Identity) bool { return id.Cluster == m.Current && id.Store == m.Store })
}

// checkVoter checks that the sender of a voter's message is a member, and that the message names the disk with which it
// became a member (no-vote). It reports whether both hold. action describes the message in an objection.
func (j *Judge) checkVoter(p *process, store paxos.StoreID, action string) bool {
	a := p.disk
	switch {
	case a == nil:
		j.addObjection(NoVote, p, 0, "%s but is not an acceptor", action)
		return false
	case !a.wasMember():
		j.addObjection(NoVote, p, 0, "%s as an acceptor that is %v", action, a.standing)
		return false
	case a.identity.Store != store:
		j.addObjection(NoVote, p, 0, "%s with the disk %v, but its own is %v", action, store, a.identity.Store)
		return false
	}
	return true
}

// wasMember reports whether the disk was a member at some moment of the turn.
func (a *acceptor) wasMember() bool {
	return a.standing == paxos.Member || a.standing == paxos.Left && a.identities[0].Standing != paxos.Left &&
		slices.ContainsFunc(a.identities, func(id paxos.Identity) bool { return id.Standing == paxos.Member })
}
