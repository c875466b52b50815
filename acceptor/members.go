package acceptor

import (
	"maps"
	"slices"

	"paxos/paxos"
)

// A blank disk that finds a running cluster takes a random id and waits. It becomes a member when a configuration lists
// it, and leaves when a later configuration omits it (docs/design/membership.md, Acceptors).
//
// Init is the operator's request to create a cluster. The seeds are the acceptors that the settings name, and other
// nodes are discovered by gossip. A disk finds its cluster by sending a Survey to both kinds of acceptors.

// These times are in multiples of Config.TellTicks, the interval between two surveys.
const (
	// initRefusalPeriod is how long a blank disk refuses Init after it hears of a cluster. The refusal expires so that
	// an operator can empty all disks of a cluster while its nodes run.
	initRefusalPeriod = 5
	// learnerTimeout is how long Init waits to hear from a learner. Within that time a learner sends Configured
	// if it has a cluster, and Survey if it has none.
	learnerTimeout = 3
)

// search looks for the cluster of an acceptor that has no usable disk: a disk that is blank, or damaged.
type search struct {
	tellTicks int // ticks between two surveys; see Config.TellTicks

	discovered      []paxos.NodeID       // the acceptors that gossip has found
	learners        map[paxos.NodeID]int // discovered learners, with the tick until which Init waits for each
	cluster         paxos.ClusterID      // the cluster last heard of
	refuseInitUntil int                  // the tick until which that cluster blocks Init
	replies         paxos.Adoption       // the replies to the last survey
	answeredSince   int                  // the tick since which enough disks have answered every survey, or 0
}

// recordDirectory stores the nodes that gossip has discovered. Init waits up to learnerTimeout for each new learner.
func (s *search) recordDirectory(d paxos.Directory, now int) {
	before := s.learners
	s.discovered, s.learners = d.Acceptors, map[paxos.NodeID]int{}
	for _, id := range d.Learners {
		until, known := before[id]
		if !known {
			until = now + learnerTimeout*s.tellTicks
		}
		s.learners[id] = until
	}
}

// recordLearner ends Init's wait for a discovered learner, and reports whether there was such a wait.
func (s *search) recordLearner(id paxos.NodeID, now int) bool {
	if now >= s.learners[id] {
		return false
	}
	s.learners[id] = 0
	return true
}

// unheardLearners returns the learners for which Init is still waiting.
func (s *search) unheardLearners(now int) []paxos.NodeID {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.learners)), func(id paxos.NodeID) bool {
		return now >= s.learners[id]
	})
}

// recordCluster notes that a cluster exists, so that the blank disk refuses Init for initRefusalPeriod.
func (s *search) recordCluster(cluster paxos.ClusterID, now int) {
	s.cluster, s.refuseInitUntil = cluster, now+initRefusalPeriod*max(1, s.tellTicks)
}

// evaluateReplies notes whether the last survey showed that the cluster works without this disk: a quorum has answered,
// no change of members is incomplete, and the cluster is own. own is the disk's cluster, or zero if that is unknown.
func (s *search) evaluateReplies(own paxos.ClusterID, now int) {
	if !s.replies.Done() || !s.replies.Configuration.Complete() || !own.IsZero() && own != s.replies.Cluster {
		s.answeredSince = 0
	} else if s.answeredSince == 0 {
		s.answeredSince = now
	}
}

// peers returns the other acceptors of the configuration, or of the seeds if there is no configuration.
func (a *Acceptor) peers() []paxos.NodeID {
	if !a.known.Done() {
		return a.formation.otherSeeds()
	}
	return without(a.known.Configuration.Acceptors(), a.cfg.Node)
}

// nonSeeds returns the acceptors that a blank disk has discovered and that are not seeds.
// Init waits until each of them has replied that it has no cluster.
func (a *Acceptor) nonSeeds() []paxos.NodeID {
	if a.identity.Standing != paxos.Blank {
		return nil
	}
	return slices.DeleteFunc(without(a.search.discovered, a.cfg.Node), a.cfg.Seeds.IsAcceptor)
}

// handleConfigured persists c if it is a newer configuration of this disk's cluster, and updates the disk's standing.
func (a *Acceptor) handleConfigured(cluster paxos.ClusterID, c *paxos.Configuration) {
	id := a.identity
	switch {
	case id.Standing == paxos.Blank:
		a.noteCluster(cluster)
		return
	case cluster != id.Cluster:
		if c.Replaces(id.Cluster) {
			a.leave()
		}
		return
	// A mute disk ignores c, unless its only fault is that its seeds differ from the settings. Seeds no longer matter
	// once the disk holds a configuration.
	case a.muteReason != "" && (a.cfg.Mute != "" || a.muteReason != whyOtherSeeds(a.cfg, id)):
		return
	case c.At <= a.known.At() || a.formation.conflict != "" && id.Standing == paxos.Member:
		return
	}
	switch listed := c.Lists(id.Disk()); {
	case id.Standing == paxos.Left:
	case listed && id.Standing != paxos.Member:
		id.Standing, a.leader.silentTicks = paxos.Member, 0 // leaders did not contact this disk until now
	case !listed && id.Standing != paxos.Waiting:
		id.Standing = paxos.Left
	}
	id.Configuration, id.Stores = c, nil
	a.muteReason = ""
	a.setIdentity(id)
	a.truncation.forgetReports()
	a.emit(paxos.Event{Kind: paxos.EventConfigured, Slot: c.At, Count: int(c.Number)})
}

// leave ends the membership of a disk whose cluster is being replaced.
func (a *Acceptor) leave() {
	if id := a.identity; a.muteReason == "" && id.Standing != paxos.Blank && id.Standing != paxos.Left {
		id.Standing = paxos.Left
		a.setIdentity(id)
	}
}

// noteCluster records that a blank disk has heard of an existing cluster. The first time, it refuses any waiting Init
// and surveys the other acceptors.
func (a *Acceptor) noteCluster(cluster paxos.ClusterID) {
	first := !a.foundCluster()
	a.search.recordCluster(cluster, a.tick)
	if first && a.muteReason == "" {
		a.answerInit(paxos.Initialised{Progress: paxos.InitRefused, Why: a.WhyNotVoting()})
		a.surveyOthers()
	}
}

// foundCluster reports whether the disk is blank and has recently heard of a cluster. Init is then refused.
// The refusal matters after the seed acceptors have been replaced. If they later restart with blank disks, they must
// not form a second, empty cluster.
func (a *Acceptor) foundCluster() bool {
	return a.identity.Standing == paxos.Blank && a.tick < a.search.refuseInitUntil
}

// mayHeal reports whether the disk may be replaced by a blank one: healing is on, and the disk is damaged, has not
// left, and is not another node's.
func (a *Acceptor) mayHeal() bool {
	return a.cfg.Damaged && a.cfg.HealTicks > 0 && a.identity.Standing != paxos.Left &&
		(a.identity.Node == "" || a.identity.Node == a.cfg.Node)
}

// tickSearch surveys the other acceptors every TellTicks, if the disk may be healed, or is blank and knows of a
// cluster.
func (a *Acceptor) tickSearch() {
	if a.tick%max(1, a.cfg.TellTicks) != 0 || !a.mayHeal() && (a.muteReason != "" || !a.foundCluster()) {
		return
	}
	a.surveyOthers()
	if a.mayHeal() {
		a.search.evaluateReplies(a.identity.Cluster, a.tick)
		a.search.replies = paxos.Adoption{}
	}
}

func (a *Acceptor) surveyOthers() {
	for _, id := range without(a.search.replies.Candidates(a.cfg.Seeds, a.search.discovered), a.cfg.Node) {
		a.send(id, paxos.Survey{})
	}
}

// handleSurveyed records a reply to a survey. Once enough members report the same cluster, a blank disk takes the
// standing Waiting.
func (a *Acceptor) handleSurveyed(from paxos.NodeID, cluster paxos.ClusterID, m paxos.Surveyed) {
	replies := &a.search.replies
	if m.Configuration == nil || from == a.cfg.Node {
		return // a cluster cannot add disks before its configuration is in the log
	}
	replies.Hear(a.cfg.Seeds, from, cluster, m)
	if replies.Done() && a.muteReason == "" && a.identity.Standing == paxos.Blank {
		id := a.newIdentity(paxos.Waiting, replies.Cluster)
		id.Configuration = replies.Configuration
		a.setIdentity(id)
	}
}

// MayBeginBlank reports whether the disk is damaged and the cluster has worked without it for HealTicks.
// The node may then move its files aside and restart blank. An intact disk never restarts blank.
func (a *Acceptor) MayBeginBlank() bool {
	return a.search.answeredSince > 0 && a.tick-a.search.answeredSince >= a.cfg.HealTicks
}
