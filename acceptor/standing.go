package acceptor

import (
	"fmt"

	"paxos/paxos"
)

// A disk's standing is its state of membership (paxos.Standing), and only a Member votes. A disk can also be barred
// from voting, whatever standing it has stored. There are three causes, and Barred reports whether any of them holds:
//
//   - a.muteReason: at the start, the disk was found to be damaged, or to belong to another node, or to have been
//     created for other initial members (seeds).
//   - a.formation.conflict: the replies of other acceptors contradict the disk's identity.
//   - a.foundCluster: the disk is blank, but a cluster exists already.
//
// paxos.Mute is the standing that the acceptor reports to other nodes in place of the stored one: always for the first
// cause, and for the second if the disk is a Member.

// whyForeign returns why a disk with identity id is not this node's, or "".
func whyForeign(cfg Config, id paxos.Identity) string {
	switch {
	case id.Node != cfg.Node:
		return fmt.Sprintf("the disk belongs to %s, this is %s", id.Node, cfg.Node)
	case id.Standing == paxos.Member && !configurationOf(cfg, id).Lists(id.Disk()):
		// A "store" is the random id of a disk (paxos.StoreID). This disk claims to be a member, but its own list of
		// members does not contain its id.
		return "the identity on the disk contradicts itself: its store is not among the members' stores"
	}
	return whyOtherSeeds(cfg, id)
}

// whyOtherSeeds returns why the disk cannot vote if it was created with seeds other than cfg.Seeds, or else "".
// Seeds are the initial members, as named in a node's settings.
// The seeds stop mattering once the disk holds a configuration or has left the cluster.
func whyOtherSeeds(cfg Config, id paxos.Identity) string {
	// The standings above Member are Mute, Waiting and Left.
	if id.Configuration != nil || id.Standing > paxos.Member || id.Config.Stamp() == cfg.Seeds.Stamp() {
		return ""
	}
	return fmt.Sprintf("the disk was made for the acceptors %v, the configuration says %v", id.Config.Acceptors,
		cfg.Seeds.Acceptors)
}

// configurationOf returns the configuration that id holds or implies, or nil.
func configurationOf(cfg Config, id paxos.Identity) *paxos.Configuration {
	if id.Configuration == nil && (id.Standing == paxos.Member || id.Standing == paxos.Left && len(id.Stores) > 0) {
		return paxos.First(id.Stores, cfg.Seeds.Learners)
	}
	return id.Configuration
}

func (a *Acceptor) updateKnown() {
	if a.muteReason == "" {
		a.known = paxos.Adoption{Cluster: a.identity.Cluster, Configuration: configurationOf(a.cfg, a.identity)}
	}
}

// newIdentity returns the first identity of a blank disk.
func (a *Acceptor) newIdentity(standing paxos.Standing, cluster paxos.ClusterID) paxos.Identity {
	return paxos.Identity{Standing: standing, Cluster: cluster, Node: a.cfg.Node, Store: a.cfg.FreshStore,
		Config: a.cfg.Seeds}
}

// setIdentity changes the disk's identity. The change is durable before any message of this turn is sent.
func (a *Acceptor) setIdentity(id paxos.Identity) {
	a.identity = id
	a.formation.conflict = ""
	a.updateKnown()
	a.persist(paxos.IdentityRecord{Identity: id})
	a.emit(paxos.Event{Kind: paxos.EventStanding})
}

// standing returns the standing that the acceptor reports to other nodes.
func (a *Acceptor) standing() paxos.Standing {
	if a.muteReason != "" || a.formation.conflict != "" && a.identity.Standing == paxos.Member {
		return paxos.Mute
	}
	return a.identity.Standing
}

// WhyNotVoting returns a sentence that explains why the acceptor does not vote, or "" if it does.
func (a *Acceptor) WhyNotVoting() string {
	switch {
	case a.muteReason != "":
		return a.muteReason
	case a.foundCluster():
		return fmt.Sprintf("this disk is blank, and there is a cluster %s: the disk can join once a quorum of "+
			"that cluster answers", a.search.cluster)
	case a.formation.conflict != "":
		return a.formation.conflict
	case a.identity.Standing == paxos.Left && a.known.Done() &&
		paxos.StoreIn(a.known.Configuration.Disks, a.cfg.Node) == a.identity.Store:
		return "this disk has left the cluster for a recovery: keep it until paxosctl recover is done"
	case a.identity.Standing == paxos.Left:
		return "this disk has left the cluster for good: it may be deleted"
	case a.identity.Standing == paxos.Waiting && a.known.Done() && a.known.Configuration.ListsAcceptor(a.cfg.Node):
		return fmt.Sprintf("this disk is new, and waits to replace the old disk of %s: once the last change of "+
			"members is complete, wait for --heal-after or run paxosctl member replace %[1]s", a.cfg.Node)
	case a.identity.Standing == paxos.Waiting:
		return fmt.Sprintf("this disk is new, and waits to be added: run paxosctl member add %s", a.cfg.Node)
	case a.identity.Standing == paxos.Blank:
		return "the disk is blank: waiting for the cluster to be initialised (paxosctl init)"
	case lacksFloor(&a.identity, &a.log):
		return "a crash interrupted the restore of this disk: run paxosctl restore again"
	case a.identity.Standing == paxos.Forming:
		return "the cluster is being formed: waiting for all acceptors of the configuration"
	}
	return ""
}

// Barred reports whether the disk must not vote, for one of the three causes at the top of this file. A disk with
// standing Waiting is not barred.
func (a *Acceptor) Barred() bool {
	return a.muteReason != "" || a.formation.conflict != "" || a.foundCluster()
}

// Status describes an acceptor for /view-logs and /health.
type Status struct {
	Standing paxos.Standing  `json:"standing"`
	Why      string          `json:"why"` // see WhyNotVoting
	Cluster  paxos.ClusterID `json:"cluster"`
	Store    paxos.StoreID   `json:"store"` // the id of the disk
	Life     paxos.Life      `json:"life"`  // identifies this start, and how much was written
	Promise  paxos.Ballot    `json:"promise"`
	Accepted int             `json:"accepted"` // how many slots hold a vote
	Highest  paxos.Slot      `json:"highest"`
	Chosen   paxos.Slot      `json:"chosen_watermark"` // all slots below it are chosen
	Floor    paxos.Slot      `json:"floor"`            // all slots below it are truncated
	Led      paxos.Ballot    `json:"led"`              // the ballot of the last leader or candidate heard from
	Silent   uint32          `json:"silent_ticks"`     // ticks since that proposer was heard from
	// Damaged is true if the disk must not vote because it is damaged. The acceptor may then restart with a blank disk.
	Damaged bool `json:"damaged,omitempty"`
	// Configuration is the newest configuration on the disk, or nil.
	Configuration *paxos.Configuration `json:"configuration,omitempty"`
	// History is the end of the history that the acceptor keeps, or nil.
	History *paxos.History `json:"history,omitempty"`
}

// Status returns the current status.
func (a *Acceptor) Status() Status {
	return Status{
		Standing: a.standing(), Why: a.WhyNotVoting(), Cluster: a.identity.Cluster, Store: a.identity.Store,
		Life:    a.life(),
		Promise: a.voter.Promise, Accepted: len(a.log.slots), Highest: a.log.highest, Chosen: a.log.chosen,
		Floor: a.log.floor, Led: a.leader.ballot, Silent: a.leader.silentTicks, Configuration: a.known.Configuration,
		Damaged: a.cfg.Damaged, History: a.history.stored.Recent(),
	}
}

// Known returns the acceptor's cluster and configuration.
func (a *Acceptor) Known() *paxos.Adoption { return &a.known }

// Outside reports whether the cluster does not need this acceptor. That is the case if the disk's standing is Waiting
// or Left, and the configuration lists no acceptor with this node id.
func (a *Acceptor) Outside() bool {
	s := a.standing()
	return (s == paxos.Waiting || s == paxos.Left) && a.known.Done() && !a.known.Configuration.ListsAcceptor(a.cfg.Node)
}

// NeededButNotVoting reports whether this acceptor does not vote although, as far as it knows, a cluster needs it.
func (a *Acceptor) NeededButNotVoting() bool {
	// The standings above Mute are Waiting and Left.
	return a.Barred() || a.identity.Standing > paxos.Mute && !a.Outside()
}

// Joining reports whether the change of members that admits this disk is incomplete. Until it completes, a new leader
// also needs a quorum of the previous disks, so this disk does not yet replace the lost disk.
func (a *Acceptor) Joining() bool {
	c := a.known.Configuration
	return a.identity.Standing == paxos.Member && c != nil && !c.Complete() &&
		paxos.StoreIn(c.Before.Disks, a.cfg.Node) != a.identity.Store
}

// Discardable reports whether a recovery may move this disk aside. A damaged disk may always be moved. An undamaged
// disk must stay if it is a member, or if it has a muteReason, for example because it is another node's disk.
func (a *Acceptor) Discardable() bool {
	return a.cfg.Damaged || a.muteReason == "" && a.identity.Standing != paxos.Member
}

// Vote returns the ballot under which a slot was last accepted, or the zero ballot.
func (a *Acceptor) Vote(slot paxos.Slot) paxos.Ballot { return a.log.Last(slot).Ballot }

// Peek returns the vote in a slot, and whether there is one whose value is in memory or small enough to read quickly.
func (a *Acceptor) Peek(slot paxos.Slot) (paxos.Entry, bool) { return a.log.peek(slot) }
