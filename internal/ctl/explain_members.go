package ctl

import (
	"fmt"
	"slices"

	"paxos/paxos"
)

// findConfiguration takes the newest configuration that is in the log, as far as any node knows of one, and marks the
// nodes that it does without. It reports whether there is one: then the lists that nodes were started with are no
// matter.
func (e *explanation) findConfiguration() bool {
	for _, x := range slices.Concat(e.Proposers, e.Acceptors, e.Learners, e.Clients) {
		// A mute acceptor may know the configuration of another cluster.
		if h := x.Health; h != nil && h.Status != "mute" && h.Configuration != nil && h.Configuration.At > 0 {
			e.Configuration = newer(e.Configuration, x.Health.Configuration)
		}
	}
	c := e.Configuration
	if c == nil {
		return false
	}
	e.voters = e.inForce().Acceptors()
	for i, x := range e.Acceptors {
		e.Acceptors[i].extra = !c.ListsAcceptor(x.ID)
	}
	for i, x := range e.Learners {
		e.Learners[i].extra = !c.ListsLearner(x.ID)
	}
	gone := func(x explained) bool { return x.extra && x.Health == nil }
	e.Acceptors, e.Learners = slices.DeleteFunc(e.Acceptors, gone), slices.DeleteFunc(e.Learners, gone)
	return true
}

// inForce is the configuration under which values are chosen now.
func (e *explanation) inForce() *paxos.Configuration {
	if c := e.Configuration; c.Since == 0 {
		return c.Before
	}
	return e.Configuration
}

// readQuorum is how many acceptors a linearizable read needs.
func (e *explanation) readQuorum() int {
	if e.Configuration == nil {
		return e.Quorum.Needed
	}
	return int(e.inForce().Read)
}

// aboutLost says what a lost disk means, and what can be done about it.
func (e *explanation) aboutLost(p *place, x explained) restoration {
	disk := "its own disk"
	if p.kube != nil {
		disk = fmt.Sprintf("the volume that its PersistentVolumeClaim %s had", x.ID)
	}
	lost := fmt.Sprintf("%s has lost its disk, and may have promised or accepted what it cannot know any more", x.ID)
	switch {
	case e.Configuration != nil && e.Quorum.Voting >= e.inForce().Lead():
		return restoration{"paxosctl member replace " + string(x.ID),
			lost + ". This takes its new disk in now; after --heal-after that happens by itself"}
	case e.Configuration == nil && e.Quorum.Voting >= e.Quorum.Needed:
		return restoration{"", lost + ". Its new disk is taken in by itself once the cluster has version 2" +
			e.withoutIt()}
	}
	return restoration{"", fmt.Sprintf("%s. Put back %s, the very same and no older copy of it%s",
		lost, disk, e.withoutIt())}
}

// suggestRecovery names the last resort if the disks that are whole, or may be, cannot elect a leader.
func (e *explanation) suggestRecovery() {
	needed, whole := e.Quorum.Needed, 0
	if e.Configuration != nil {
		needed = e.inForce().Lead()
	}
	for _, x := range e.Acceptors {
		if slices.Contains(e.Quorum.Configured, x.ID) && (x.Health == nil || x.votes() || x.misled) {
			whole++
		}
	}
	switch {
	case slices.ContainsFunc(e.Learners,
		func(x explained) bool { return x.Health != nil && x.Health.Status == "left" }):
		e.add("paxosctl recover", "a recovery was begun, and has not ended")
	case whole < needed && !e.Quorum.Guessed && (e.formed.lost || e.formed.sentence == ""):
		e.add("paxosctl recover",
			"if the disks are gone for good: shows how a new cluster is made of what the learners have")
	}
}
