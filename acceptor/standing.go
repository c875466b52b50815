package acceptor

import (
	"fmt"

	"paxos/paxos"
)

// whyForeign says why a disk with this identity is not this node's, "" if it is.
func whyForeign(cfg Config, id paxos.Identity) string {
	switch {
	case id.Node != cfg.Node:
		return fmt.Sprintf("the disk belongs to %s, this is %s", id.Node, cfg.Node)
	case id.Standing == paxos.Member && !configurationOf(cfg, id).Lists(id.Disk()):
		return "the identity on the disk contradicts itself: its store is not among the members' stores"
	}
	return whyOtherSeeds(cfg, id)
}

// whyOtherSeeds says that a disk was made for other acceptors than the seeds name, "" if it was not or if that is no
// matter any more.
func whyOtherSeeds(cfg Config, id paxos.Identity) string {
	if id.Configuration != nil || id.Standing > paxos.Member || id.Config.Stamp() == cfg.Seeds.Stamp() {
		return ""
	}
	return fmt.Sprintf("the disk was made for the acceptors %v, the configuration says %v", id.Config.Acceptors,
		cfg.Seeds.Acceptors)
}

// configurationOf gives the configuration that an identity knows, nil for none.
func configurationOf(cfg Config, id paxos.Identity) *paxos.Configuration {
	if id.Configuration == nil && (id.Standing == paxos.Member || id.Standing == paxos.Left && len(id.Stores) > 0) {
		return paxos.First(id.Stores, cfg.Seeds.Learners)
	}
	return id.Configuration
}

// knowIdentity makes known what the identity says. A mute disk knows nothing.
func (a *Acceptor) knowIdentity() {
	if a.mute == "" {
		a.known = paxos.Adoption{Cluster: a.identity.Cluster, Configuration: configurationOf(a.cfg, a.identity)}
	}
}

// become changes the identity; the record is durable before anything that
// this turn says.
func (a *Acceptor) become(id paxos.Identity) {
	a.identity = id
	a.init.lost = ""
	a.knowIdentity()
	a.persist(paxos.IdentityRecord{Identity: id})
	a.event(paxos.Event{Kind: paxos.EventStanding})
}

// standing is what this acceptor tells others of its disk.
func (a *Acceptor) standing() paxos.Standing {
	if a.mute != "" || a.init.lost != "" && a.identity.Standing == paxos.Member {
		return paxos.Mute
	}
	return a.identity.Standing
}

// Why says in a sentence why this acceptor does not vote, "" if it does.
func (a *Acceptor) Why() string {
	switch {
	case a.mute != "":
		return a.mute
	case a.besideCluster():
		return fmt.Sprintf("this disk is blank, and there is a cluster %s: it waits to be taken in, as soon as a "+
			"quorum "+
			"of that one answers", a.search.cluster)
	case a.init.lost != "":
		return a.init.lost
	case a.identity.Standing == paxos.Left && a.known.Done() &&
		paxos.StoreIn(a.known.Configuration.Disks, a.cfg.Node) == a.identity.Store:
		return "this disk has left the cluster for a recovery: keep it until paxosctl recover is done"
	case a.identity.Standing == paxos.Left:
		return "this disk has left the cluster for good: it may be deleted"
	case a.identity.Standing == paxos.Waiting && a.known.Done() && a.known.Configuration.ListsAcceptor(a.cfg.Node):
		return fmt.Sprintf("this disk is new, and waits to take the place of the one that %s had: that happens by "+
			"itself after --heal-after, or now by paxosctl member replace %[1]s, once the last change of members is "+
			"complete", a.cfg.Node)
	case a.identity.Standing == paxos.Waiting:
		return fmt.Sprintf("this disk is new, and waits to be made a member: paxosctl member add %s", a.cfg.Node)
	case a.identity.Standing == paxos.Blank:
		return "the disk is blank: waiting for the cluster to be initialised (paxosctl init)"
	case a.lacksFloor():
		return "the cluster is being restored, and a crash came before this disk knew where its log begins: paxosctl " +
			"restore goes on with it"
	case a.identity.Standing == paxos.Forming:
		return "the cluster is being formed: waiting for all acceptors of the configuration"
	}
	return ""
}

// Silenced reports whether this acceptor may not vote with this disk, which is
// damaged, foreign or lost. One that waits to become a member is not silenced.
func (a *Acceptor) Silenced() bool { return a.mute != "" || a.init.lost != "" || a.besideCluster() }

// Status is an acceptor's inner state, for /view-logs and /health.
type Status struct {
	Standing paxos.Standing  `json:"standing"`
	Why      string          `json:"why"`
	Cluster  paxos.ClusterID `json:"cluster"`
	Store    paxos.StoreID   `json:"store"`
	Life     paxos.Life      `json:"life"`
	Promise  paxos.Ballot    `json:"promise"`
	Accepted int             `json:"accepted"`
	Highest  paxos.Slot      `json:"highest"`
	Chosen   paxos.Slot      `json:"chosen_watermark"`
	Floor    paxos.Slot      `json:"floor"`
	Led      paxos.Ballot    `json:"led"`
	Silent   uint32          `json:"silent_ticks"`
	// Damaged says that a mute disk is not whole, so that it may be given up.
	Damaged bool `json:"damaged,omitempty"`
	// Configuration is the newest that the disk was told of, nil for none.
	Configuration *paxos.Configuration `json:"configuration,omitempty"`
}

// Status gives the inner state.
func (a *Acceptor) Status() Status {
	return Status{
		Standing: a.standing(), Why: a.Why(), Cluster: a.identity.Cluster, Store: a.identity.Store, Life: a.life(),
		Promise: a.promise, Accepted: len(a.accepted), Highest: a.highest, Chosen: a.chosen, Floor: a.floor,
		Led: a.led, Silent: a.silent, Configuration: a.known.Configuration, Damaged: a.cfg.Damaged,
	}
}

// Known is what the acceptor knows of its cluster.
func (a *Acceptor) Known() *paxos.Adoption { return &a.known }

// Outside reports whether the cluster does without this acceptor: its disk waits or has left, and no other disk of its
// id is listed.
func (a *Acceptor) Outside() bool {
	s := a.standing()
	return (s == paxos.Waiting || s == paxos.Left) && a.known.Done() && !a.known.Configuration.ListsAcceptor(a.cfg.Node)
}

// Missed reports whether a cluster lacks this acceptor's vote, as far as it can tell.
func (a *Acceptor) Missed() bool {
	return a.Silenced() || a.identity.Standing > paxos.Mute && !a.Outside()
}

// Discardable reports whether a recovery may put this disk aside: it is no member of any cluster, or it is damaged.
func (a *Acceptor) Discardable() bool {
	return a.cfg.Damaged || a.mute == "" && a.identity.Standing != paxos.Member
}
