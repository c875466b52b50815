package audit

import (
	"slices"

	"paxos/paxos"
)

func sameIdentity(a, b *paxos.Identity) bool {
	return a.Standing == b.Standing && a.Cluster == b.Cluster && a.Node == b.Node && a.Store == b.Store &&
		slices.Equal(a.Stores, b.Stores) && atOf(a.Configuration) == atOf(b.Configuration)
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

// wroteIdentity checks a written identity (identity). A cluster has one id, and a disk keeps its store id. A disk first
// waits, is then a member while it is listed, and finally leaves. It never returns to an earlier standing.
func (j *Judge) wroteIdentity(p *process, id paxos.Identity) {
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
	if id.Configuration == nil && id.Standing <= paxos.Member && id.Config.Stamp() != j.config.Stamp() {
		j.addObjection(Identity, p, 0, "writes an identity for the acceptors %v", id.Config.Acceptors)
	}
	if standingOrder[id.Standing] < standingOrder[old.Standing] || atOf(id.Configuration) < atOf(old.Configuration) ||
		old.Standing == paxos.Member && id.Standing == paxos.Member && id.Configuration == nil {
		j.addObjection(Identity, p, 0,
			"was %v with the configuration of slot %d, and writes another identity, %v with "+
				"that of slot %d",
			old.Standing, atOf(old.Configuration), id.Standing, atOf(id.Configuration))
	}
	if id.Configuration != nil {
		j.stated(p, id.Configuration)
	}
	if id.Standing == paxos.Member {
		j.wroteMember(p, &id)
	}
}

// standingOrder orders the standings of a disk.
var standingOrder = map[paxos.Standing]int{paxos.Forming: 1, paxos.Waiting: 1, paxos.Member: 2, paxos.Left: 3}

func (j *Judge) wroteMember(p *process, id *paxos.Identity) {
	c := id.Configuration
	if c == nil {
		c = paxos.First(id.Stores, j.config.Learners)
	}
	if id.Store == 0 || !c.Lists(paxos.StoreOf{Acceptor: p.node.id, Store: id.Store}) {
		j.addObjection(Identity, p, 0, "becomes a member with the disk %v, which is not among the members' disks",
			id.Store)
	}
	if j.member == nil {
		j.member = id
	}
	switch first := j.byNumber[0]; {
	case j.member.Cluster != id.Cluster:
		j.addObjection(Identity, p, 0, "becomes a member of cluster %v, but %s belongs to cluster %v",
			id.Cluster, j.member.Node, j.member.Cluster)
	case id.Configuration != nil:
	case first == nil:
		j.list(p, c)
	case !first.SameVoters(&c.Set):
		j.addObjection(Identity, p, 0, "becomes a member with a list of disks that differs from that of %s",
			j.member.Node)
	}
}

// claimed checks the identity that an acceptor reports: it must have been on disk at some moment of the turn
// (identity). An acceptor may always report that it is blank or mute, but must not vote from the next turn on.
func (j *Judge) claimed(p *process, standing paxos.Standing, is func(*paxos.Identity) bool) bool {
	a := p.disk
	switch {
	case a == nil:
		j.addObjection(Identity, p, 0, "is not an acceptor but says that it is %v", standing)
		return false
	case standing == paxos.Blank || standing == paxos.Mute:
		a.lowered, a.lowers = standing, true
		return false
	}
	for i := range a.identities {
		if id := &a.identities[i]; id.Standing == standing && is(id) {
			return a.votes()
		}
	}
	j.addObjection(Identity, p, 0,
		"says that it is %v, of a cluster or with disks that are not in its identity "+
			"(%v of cluster %v with the disk %v)",
		standing, a.identity.Standing, a.identity.Cluster, a.identity.Store)
	return false
}

func (j *Judge) saidSurveyed(p *process, cluster paxos.ClusterID, m paxos.Surveyed) {
	member := j.claimed(p, m.Standing, func(id *paxos.Identity) bool {
		return id.Cluster == cluster && id.Store == m.Store && slices.Equal(id.Stores, m.Stores) &&
			atOf(id.Configuration) == atOf(m.Configuration)
	})
	if member && m.Standing == paxos.Member {
		a := p.disk
		j.promised(p, a, m.Promise)
		j.saidFloor(p, a, m.Floor)
		j.claim(p, hintClaim, m.Chosen)
	}
}

func (j *Judge) saidFormed(p *process, m paxos.Formed) {
	j.claimed(p, m.Standing, func(id *paxos.Identity) bool { return id.Cluster == m.Current && id.Store == m.Store })
}

// speaks checks that the sender of a voter's message is a member, and names the disk with which it became a member
// (no-vote).
func (j *Judge) speaks(p *process, store paxos.StoreID, does string) bool {
	a := p.disk
	switch {
	case a == nil:
		j.addObjection(NoVote, p, 0, "%s but is not an acceptor", does)
		return false
	case !a.votes():
		j.addObjection(NoVote, p, 0, "%s as an acceptor that is %v", does, a.standing)
		return false
	case a.identity.Store != store:
		j.addObjection(NoVote, p, 0, "%s with the disk %v, but its own is %v", does, store, a.identity.Store)
		return false
	}
	return true
}

// votes reports whether the disk was a member at some moment of the turn.
func (a *acceptor) votes() bool {
	return a.standing == paxos.Member || a.standing == paxos.Left && a.identities[0].Standing != paxos.Left &&
		slices.ContainsFunc(a.identities, func(id paxos.Identity) bool { return id.Standing == paxos.Member })
}
