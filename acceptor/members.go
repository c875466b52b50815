package acceptor

import (
	"maps"
	"slices"

	"paxos/paxos"
)

// A disk comes and goes by the configurations that it is told (docs/membership.md, Acceptors). A blank one beside a
// cluster draws a store id and waits. It is a member from when it is listed, and has left when it is listed no more.

// A word of a cluster keeps a blank disk from init for so many times TellTicks. It ends, so that one can empty all
// disks of a cluster while its nodes run.
const clusterMemory = 5

// search is how an acceptor without a usable disk finds its cluster.
type search struct {
	found []paxos.NodeID // the acceptors that discovery shows
	// learners are those that discovery shows, each with the tick until which init waits for its word.
	learners map[paxos.NodeID]int
	cluster  paxos.ClusterID // of which it was told last
	until    int             // the tick until which that counts
	poll     paxos.Adoption  // the answers to the last survey
	// answeredSince is the tick since which enough other disks have answered each survey, 0 if they have not.
	answeredSince int
}

// fellows are the other acceptors of the configuration, or of the seeds while there is none.
func (a *Acceptor) fellows() []paxos.NodeID {
	if !a.known.Done() {
		return a.others()
	}
	return slices.DeleteFunc(a.known.Configuration.Acceptors(), func(id paxos.NodeID) bool { return id == a.cfg.Node })
}

// learnerPatience is for how many times TellTicks init waits for the word of a learner. One that has a cluster says so
// within that time, and one that has none surveys.
const learnerPatience = 3

func (a *Acceptor) discovered(d paxos.Directory) {
	s, before := &a.search, a.search.learners
	s.found, s.learners = d.Acceptors, map[paxos.NodeID]int{}
	for _, id := range d.Learners {
		until, known := before[id]
		if !known {
			until = a.tick + learnerPatience*a.cfg.TellTicks
		}
		s.learners[id] = until
	}
}

// heardLearner ends the wait for a learner, if that is who surveys.
func (a *Acceptor) heardLearner(id paxos.NodeID) {
	if a.tick < a.search.learners[id] {
		if a.search.learners[id] = 0; a.identity.Standing == paxos.Blank {
			a.advance()
		}
	}
}

// unheardLearners are those for whose word a blank disk still waits.
func (a *Acceptor) unheardLearners() (ids []paxos.NodeID) {
	for _, id := range slices.Sorted(maps.Keys(a.search.learners)) {
		if a.identity.Standing == paxos.Blank && a.tick < a.search.learners[id] {
			ids = append(ids, id)
		}
	}
	return ids
}

// bystanders are the acceptors that discovery shows to a blank disk, and the seeds do not name. No cluster is made
// before they have said that they belong to none.
func (a *Acceptor) bystanders() []paxos.NodeID {
	if a.identity.Standing != paxos.Blank {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(a.search.found), func(id paxos.NodeID) bool {
		return id == a.cfg.Node || a.cfg.Seeds.IsAcceptor(id)
	})
}

// configured takes a configuration. A newer one is durable before this turn says anything.
func (a *Acceptor) configured(cluster paxos.ClusterID, c *paxos.Configuration) {
	id := a.identity
	switch {
	case id.Standing == paxos.Blank:
		a.hearOfCluster(cluster)
		return
	case cluster != id.Cluster:
		if c.Replaces(id.Cluster) {
			a.leave()
		}
		return
	case a.mute != "" && (a.cfg.Mute != "" || a.mute != whyOtherSeeds(a.cfg, id)):
		return
	case c.At <= a.known.At() || a.init.lost != "" && id.Standing == paxos.Member:
		return
	}
	switch listed := c.Lists(id.Disk()); {
	case id.Standing == paxos.Left:
	case listed && id.Standing != paxos.Member:
		id.Standing, a.silent = paxos.Member, 0 // no leader had a reason to speak to it before
	case !listed && id.Standing != paxos.Waiting:
		id.Standing = paxos.Left
	}
	id.Configuration, id.Stores = c, nil
	a.mute = ""
	a.become(id)
	clear(a.kept) // the learners may be others now; the reports come again
	a.event(paxos.Event{Kind: paxos.EventConfigured, Slot: c.At, Count: int(c.Number)})
}

// leave ends the membership of a disk whose cluster is being replaced.
func (a *Acceptor) leave() {
	if id := a.identity; a.mute == "" && id.Standing != paxos.Blank && id.Standing != paxos.Left {
		id.Standing = paxos.Left
		a.become(id)
	}
}

// hearOfCluster notes that a node beside this blank disk belongs to a cluster.
func (a *Acceptor) hearOfCluster(cluster paxos.ClusterID) {
	first := !a.besideCluster()
	a.search.cluster, a.search.until = cluster, a.tick+clusterMemory*max(1, a.cfg.TellTicks)
	if first && a.mute == "" {
		a.answerInit(paxos.Initialised{Progress: paxos.InitRefused, Why: a.Why()})
		a.surveyOthers()
	}
}

// besideCluster reports whether the disk is blank, and there is a cluster. No other one may be made then: the first
// acceptors, replaced and started anew, would become a second and empty cluster.
func (a *Acceptor) besideCluster() bool {
	return a.identity.Standing == paxos.Blank && a.tick < a.search.until
}

func (a *Acceptor) mayHeal() bool {
	return a.cfg.Damaged && a.cfg.HealTicks > 0 && a.identity.Standing != paxos.Left &&
		(a.identity.Node == "" || a.identity.Node == a.cfg.Node)
}

func (a *Acceptor) tickSearch() {
	if a.tick%max(1, a.cfg.TellTicks) != 0 || !a.mayHeal() && (a.mute != "" || !a.besideCluster()) {
		return
	}
	if s := &a.search; a.mayHeal() {
		switch {
		case !a.othersSuffice():
			s.answeredSince = 0
		case s.answeredSince == 0:
			s.answeredSince = a.tick
		}
	}
	a.surveyOthers()
	if a.mayHeal() {
		a.search.poll = paxos.Adoption{}
	}
}

func (a *Acceptor) surveyOthers() {
	for _, id := range a.search.poll.Candidates(a.cfg.Seeds, a.search.found) {
		if id != a.cfg.Node {
			a.send(id, paxos.Survey{})
		}
	}
}

// surveyed takes what another acceptor says. A blank disk draws its store id when enough of them speak for one cluster.
func (a *Acceptor) surveyed(from paxos.NodeID, cluster paxos.ClusterID, m paxos.Surveyed) {
	poll := &a.search.poll
	if m.Configuration == nil || from == a.cfg.Node {
		return // the cluster has no configuration in its log, and takes nobody in
	}
	poll.Hear(a.cfg.Seeds, from, cluster, m)
	if poll.Done() && a.mute == "" && a.identity.Standing == paxos.Blank {
		a.become(paxos.Identity{Standing: paxos.Waiting, Cluster: poll.Cluster, Node: a.cfg.Node,
			Store:  a.cfg.FreshStore,
			Config: a.cfg.Seeds, Configuration: poll.Configuration})
	}
}

// othersSuffice reports whether the last survey found this disk's cluster able to do without it.
func (a *Acceptor) othersSuffice() bool {
	poll := &a.search.poll
	return poll.Done() && poll.Configuration.Complete() &&
		(a.identity.Cluster.IsZero() || a.identity.Cluster == poll.Cluster)
}

// MayBeginBlank reports whether this damaged disk may be given up, because the others have done without it for
// HealTicks. Its node then puts the files aside and starts anew. A disk that is whole is never given up.
func (a *Acceptor) MayBeginBlank() bool {
	return a.search.answeredSince > 0 && a.tick-a.search.answeredSince >= a.cfg.HealTicks
}
