package paxos

import "slices"

// Adoption is what a node knows of its cluster and of the members (docs/membership.md, Who knows what). A node adopts
// the cluster for which enough disks speak. From then on the cluster stays, and the configuration only gets newer.
type Adoption struct {
	Cluster ClusterID
	// Configuration is nil until a cluster is adopted.
	Configuration *Configuration
	// ReplacedBy is the cluster that took this one's place by a recovery, zero if none is known to.
	ReplacedBy ClusterID

	stated map[NodeID]statement // the last of each acceptor, until a cluster is adopted
	told   map[NodeID]int       // the tick at which a node was last told the configuration
}

// statement is what an acceptor says of itself.
type statement struct {
	cluster       ClusterID
	disk          StoreOf
	member        bool
	configuration *Configuration
}

// maxStatements bounds the acceptors whose statements are kept, and the nodes of which it is kept that they were told.
const maxStatements = 4 * MaxMembers

// Done reports whether a cluster was adopted.
func (a *Adoption) Done() bool { return a.Configuration != nil }

// At is that of the configuration, 0 if there is none in the log as far as is known.
func (a *Adoption) At() Slot {
	if a.Configuration == nil {
		return 0
	}
	return a.Configuration.At
}

// IsVoter reports whether a disk is listed: only then do its votes count.
func (a *Adoption) IsVoter(from NodeID, store StoreID) bool {
	return a.Done() && a.Configuration.Lists(StoreOf{from, store})
}

// Hear takes what an acceptor stated in the given cluster. It reports whether the configuration has changed by that.
func (a *Adoption) Hear(seeds Seeds, from NodeID, cluster ClusterID, m Surveyed) bool {
	if a.Done() {
		return m.Configuration != nil && a.Take(cluster, m.Configuration)
	}
	s := statement{cluster, StoreOf{from, m.Store}, m.Standing == Member, m.Configuration}
	if s.configuration == nil && s.member && namesAll(m.Stores, seeds.Acceptors) {
		s.configuration, s.disk.Store = First(m.Stores, seeds.Learners), StoreIn(m.Stores, from)
	}
	if cluster.IsZero() || s.configuration == nil || len(a.stated) >= maxStatements {
		return false
	}
	if a.stated == nil {
		a.stated = map[NodeID]statement{}
	}
	if old := a.stated[from]; s.member || !old.member { // of two processes under one id, the one that votes
		a.stated[from] = s
	}
	newest := s.configuration
	for _, other := range a.stated {
		if other.cluster == cluster && other.configuration.At > newest.At {
			newest = other.configuration
		}
	}
	if !a.speakFor(cluster, newest) && (newest.Before == nil || !a.speakFor(cluster, newest.Before)) {
		return false
	}
	a.Cluster, a.Configuration, a.stated = cluster, newest, nil
	return true
}

func namesAll(stores []StoreOf, acceptors []NodeID) bool {
	return len(stores) == len(acceptors) &&
		!slices.ContainsFunc(acceptors, func(id NodeID) bool { return StoreIn(stores, id) == 0 })
}

// speakFor reports whether enough disks of a configuration said that they are members of the cluster.
func (a *Adoption) speakFor(cluster ClusterID, c *Configuration) bool {
	return c.Count(func(d StoreOf) bool {
		s := a.stated[d.Acceptor]
		return s.member && s.disk == d && s.cluster == cluster && (c.At > 0 || c.SameVoters(&s.configuration.Set))
	}) >= c.Lead()
}

// Take takes a configuration of a cluster if it is the adopted one, and reports whether the configuration is newer.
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
	a.Configuration, a.told = c, nil
	return true
}

// Candidates are the acceptors to ask until a cluster is adopted: the seeds, those that discovery has found, and those
// that any of them named.
func (a *Adoption) Candidates(seeds Seeds, found []NodeID) []NodeID {
	var named []NodeID
	for _, s := range a.stated {
		named = append(named, s.configuration.ListedAcceptors()...)
	}
	slices.Sort(named)
	return Union(seeds.Acceptors, found, named)
}

// Tell gives the answer to a node of this cluster that knows an older configuration. It gives one at once, and then one
// in so many ticks.
func (a *Adoption) Tell(e *Envelope, tick, every int) (Configured, bool) {
	if e.At >= a.At() || e.Cluster != a.Cluster || e.From == "" || e.From.IsLocal() {
		return Configured{}, false
	}
	if last, told := a.told[e.From]; told && tick-last < every {
		return Configured{}, false
	}
	if a.told == nil || len(a.told) >= maxStatements {
		a.told = map[NodeID]int{}
	}
	a.told[e.From] = tick
	return Configured{a.Configuration}, true
}
