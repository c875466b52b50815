package paxos

import "slices"

// Adoption tracks which cluster a node belongs to, and the members of that cluster (docs/design/membership.md, "Who
// knows what"). A node adopts a cluster once a quorum of acceptors report that their disks belong to that cluster.
// After that, the node never changes its cluster, and only replaces its configuration with a newer one.
type Adoption struct {
	Cluster ClusterID
	// Configuration is nil until a cluster is adopted.
	Configuration *Configuration
	// ReplacedBy is the cluster that replaced this one in a recovery, if any is known.
	ReplacedBy ClusterID

	reports      map[NodeID]acceptorReport // each acceptor's latest report, until a cluster is adopted
	lastSentTick map[NodeID]int            // the tick of the last Configured to each node
}

// acceptorReport is an acceptor's survey reply about its own cluster, disk and configuration. member is true if the
// disk's standing is Member.
type acceptorReport struct {
	cluster       ClusterID
	disk          StoreOf
	member        bool
	configuration *Configuration
}

// maxTracked bounds the sizes of Adoption's maps.
const maxTracked = 4 * MaxMembers

// Done reports whether a cluster was adopted.
func (a *Adoption) Done() bool { return a.Configuration != nil }

// At returns the slot in which the configuration last changed, or 0 if no configuration from the log is known.
func (a *Adoption) At() Slot {
	if a.Configuration == nil {
		return 0
	}
	return a.Configuration.At
}

// IsVoter reports whether a disk's votes count. They do if the disk is in the current configuration or, during a
// change of members, in the previous one.
func (a *Adoption) IsVoter(from NodeID, store StoreID) bool {
	return a.Done() && a.Configuration.Lists(StoreOf{from, store})
}

// Hear processes an acceptor's survey reply, and reports whether the configuration changed.
//
// A node without a configuration surveys its seeds (the acceptors in its settings) and the acceptors that gossip finds.
// It adopts the newest reported configuration once enough of its disks confirm the cluster (see hasQuorum). During a
// change of members, the disks of the previous configuration may confirm it instead.
func (a *Adoption) Hear(seeds Seeds, from NodeID, cluster ClusterID, m Surveyed) bool {
	if a.Done() {
		return m.Configuration != nil && a.Take(cluster, m.Configuration)
	}
	report := acceptorReport{cluster, StoreOf{from, m.Store}, m.Standing == Member, m.Configuration}
	// Until a configuration is in the log, a member reports only the disks that formed the cluster (m.Stores). Build
	// the first configuration from them.
	if report.configuration == nil && report.member && hasDiskOfEach(m.Stores, seeds.Acceptors) {
		report.configuration, report.disk.Store = First(m.Stores, seeds.Learners), StoreIn(m.Stores, from)
	}
	if cluster.IsZero() || report.configuration == nil || len(a.reports) >= maxTracked {
		return false
	}
	if a.reports == nil {
		a.reports = map[NodeID]acceptorReport{}
	}
	if old := a.reports[from]; report.member || !old.member { // of two processes with one id, prefer the member
		a.reports[from] = report
	}
	newest := report.configuration
	for _, other := range a.reports {
		if other.cluster == cluster && other.configuration.At > newest.At {
			newest = other.configuration
		}
	}
	if !a.hasQuorum(cluster, newest) && (newest.Before == nil || !a.hasQuorum(cluster, newest.Before)) {
		return false
	}
	a.Cluster, a.Configuration, a.reports = cluster, newest, nil
	return true
}

// hasDiskOfEach reports whether stores has exactly one disk for each of the acceptors.
func hasDiskOfEach(stores []StoreOf, acceptors []NodeID) bool {
	return len(stores) == len(acceptors) &&
		!slices.ContainsFunc(acceptors, func(id NodeID) bool { return StoreIn(stores, id) == 0 })
}

// hasQuorum reports whether enough disks of c, as many as the larger of its two quorums, are members of cluster. If c
// is not from the log, a disk counts only if it has reported the same voters.
func (a *Adoption) hasQuorum(cluster ClusterID, c *Configuration) bool {
	return c.Count(func(d StoreOf) bool {
		report := a.reports[d.Acceptor]
		return report.member && report.disk == d && report.cluster == cluster &&
			(c.At > 0 || c.SameVoters(&report.configuration.Set))
	}) >= c.Lead()
}

// Take adopts c if it is a newer configuration of the adopted cluster, and reports whether it did. If c belongs to a
// cluster that has replaced the adopted one, Take only sets ReplacedBy.
func (a *Adoption) Take(cluster ClusterID, c *Configuration) bool {
	switch {
	case !a.Done():
		return false
	case cluster != a.Cluster:
		if c.Replaces(a.Cluster) {
			a.ReplacedBy = cluster
		}
		return false
	case c.At <= a.At():
		return false
	}
	a.Configuration, a.lastSentTick = c, nil
	return true
}

// Candidates returns the acceptors to survey until a cluster is adopted: the seeds, those found by
// gossip, and the acceptors named in their replies.
func (a *Adoption) Candidates(seeds Seeds, found []NodeID) []NodeID {
	var named []NodeID
	for _, report := range a.reports {
		named = append(named, report.configuration.ListedAcceptors()...)
	}
	slices.Sort(named)
	return Union(seeds.Acceptors, found, named)
}

// Tell returns a Configured message for the sender of e, if that node is in our cluster and knows an older
// configuration. It returns at most one message per node in interval ticks.
func (a *Adoption) Tell(e *Envelope, tick, interval int) (Configured, bool) {
	if e.At >= a.At() || e.Cluster != a.Cluster || e.From == "" || e.From.IsLocal() {
		return Configured{}, false
	}
	if last, wasSent := a.lastSentTick[e.From]; wasSent && tick-last < interval {
		return Configured{}, false
	}
	if a.lastSentTick == nil || len(a.lastSentTick) >= maxTracked {
		a.lastSentTick = map[NodeID]int{}
	}
	a.lastSentTick[e.From] = tick
	return Configured{a.Configuration}, true
}
