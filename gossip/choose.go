package gossip

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"paxos/paxos"
)

// A process with a blank disk has no cluster yet, and must choose one. It contacts its seeds, the gossip addresses in
// its settings, and each answers with its own cluster. Two clusters may use the same node names, so a name that appears
// at an unexpected address counts against a cluster.

// Lineage returns the cluster of this process: the one in Options, the one from the last SetCluster, or else the one
// that the process has chosen to join. It is zero until there is one.
func (g *Gossip) Lineage() paxos.Lineage { return g.table.ownMetadata().Lineage }

// SetCluster publishes the cluster that a node of this process has created or adopted. If the process had another
// cluster, as before a recovery, Lineage.Origin keeps the id of the original one. SetCluster never blocks.
func (g *Gossip) SetCluster(cluster paxos.ClusterID) {
	g.setLineage(func(old paxos.Lineage) paxos.Lineage {
		return paxos.Lineage{Cluster: cluster, Origin: cmp.Or(old.Origin, cluster)}
	})
}

func (g *Gossip) setLineage(change func(old paxos.Lineage) paxos.Lineage) {
	if g.table.updateOwn(func(m *metadata) { m.Lineage = change(m.Lineage) }) {
		g.delegate.sightings.clear() // so that processes of other clusters are logged anew
		wake(g.delegate.rejoin)      // rejoin announces the change, and retries refused seeds
	}
}

// candidate is a cluster that a process without one could join.
type candidate struct {
	cluster paxos.Lineage
	seeds   []string // the addresses that answered with this cluster
	// conflicts are this cluster's live processes whose names this process knows at other addresses.
	conflicts []sighting
}

// clusterChoice holds what a process without a cluster knows after it has contacted its seeds, and picks a cluster from
// that. A sighting is a process of some cluster that it has seen but not admitted.
type clusterChoice struct {
	self           paxos.NodeID
	seeds          []string                 // all seed addresses, even if they did not answer
	answers        map[string]paxos.Lineage // of the seeds that have a cluster
	sightings      []sighting
	knownAddresses map[paxos.NodeID][]string // of this process and the live ones that it has admitted, by name
	seedNames      []paxos.NodeID            // Options.SeedNames
}

// choose returns the cluster to join. If it returns zero, why is the reason, or "" if no cluster is known at all.
//
// The cluster with the most seeds wins. If no seed has a cluster, a cluster that has contacted this process wins: that
// is how nodes with blank disks find the survivors of their cluster.
func (e clusterChoice) choose() (cluster paxos.Lineage, why string) {
	all := e.candidates()
	eligible := slices.DeleteFunc(slices.Clone(all), e.mayBeOtherCluster)
	slices.SortStableFunc(eligible, func(a, b candidate) int { return cmp.Compare(len(b.seeds), len(a.seeds)) })
	if len(eligible) == 1 || len(eligible) > 1 && len(eligible[0].seeds) > len(eligible[1].seeds) {
		return eligible[0].cluster, ""
	}
	reasons := make([]string, len(all))
	for i, c := range all {
		reasons[i] = fmt.Sprintf("cluster %s has called", c.cluster.Cluster)
		if len(c.seeds) > 0 {
			reasons[i] = fmt.Sprintf("cluster %s answers at %s", c.cluster.Cluster, strings.Join(c.seeds, ", "))
		}
		if len(c.conflicts) > 0 {
			reasons[i] += fmt.Sprintf(", but has its own %s at %s", c.conflicts[0].meta.ID, c.conflicts[0].address)
		}
	}
	return paxos.Lineage{}, strings.Join(reasons, "; ")
}

// mayBeOtherCluster reports whether c may be a different cluster that uses the same node names. Enough seeds remove
// that doubt. If c has a process with this process's name, c needs more than half of all seeds. Otherwise c needs only
// as many seeds as it has conflicts, so that one blank process with a member's name cannot keep other processes from
// joining their only live seed.
func (e clusterChoice) mayBeOtherCluster(c candidate) bool {
	if len(c.conflicts) == 0 || 2*len(c.seeds) > len(e.seeds) {
		return false
	}
	return len(c.seeds) < len(c.conflicts) ||
		slices.ContainsFunc(c.conflicts, func(s sighting) bool { return s.meta.ID == e.self })
}

func (e clusterChoice) candidates() (all []candidate) {
	find := func(cluster paxos.Lineage) *candidate {
		at := slices.IndexFunc(all, func(c candidate) bool { return !c.cluster.Excludes(cluster) })
		if at < 0 {
			at, all = len(all), append(all, candidate{cluster: cluster})
		}
		return &all[at]
	}
	for _, seed := range e.seeds {
		if cluster, ok := e.answers[seed]; ok {
			c := find(cluster)
			c.seeds = append(c.seeds, seed)
		}
	}
	for _, s := range e.sightings {
		if len(e.answers) == 0 {
			find(s.meta.Lineage)
		}
		for i := range all {
			if !all[i].cluster.Excludes(s.meta.Lineage) && e.conflicts(s) {
				all[i].conflicts = append(all[i].conflicts, s)
			}
		}
	}
	return all
}

// conflicts reports whether this process knows the name of a sighted process under another address.
func (e clusterChoice) conflicts(s sighting) bool {
	if addresses, ok := e.knownAddresses[s.meta.ID]; ok {
		return !slices.Contains(addresses, s.address)
	}
	// Seeds may be out of date, so their names count only if no seed has answered with a cluster.
	return len(e.answers) == 0 && slices.Contains(e.seedNames, s.meta.ID) && !slices.Contains(e.seeds, s.address)
}

// chooseCluster lets a process without a cluster choose one, from the results of its joins with the seeds. If the
// chosen cluster contacted this process but is not at any seed, chooseCluster returns that cluster's addresses. If it
// chooses none, why is the reason.
func (g *Gossip) chooseCluster(seeds []string, results []joinResult) (members []string, why string) {
	e := clusterChoice{seeds: seeds, answers: map[string]paxos.Lineage{},
		sightings:      g.delegate.sightings.recent(time.Now()),
		knownAddresses: g.table.liveAddresses(), seedNames: g.options.SeedNames, self: g.table.ownMetadata().ID}
	for _, r := range results {
		if !r.cluster.IsZero() {
			e.answers[r.address] = r.cluster
		}
	}
	cluster, why := e.choose()
	if cluster.IsZero() {
		return nil, why
	}
	g.log.infof("gossip: joining cluster %s", cluster.Cluster)
	g.setLineage(func(old paxos.Lineage) paxos.Lineage { return cmp.Or(old, cluster) })
	for _, s := range e.sightings {
		if len(e.answers) == 0 && !cluster.Excludes(s.meta.Lineage) {
			members = append(members, s.address)
		}
	}
	return members, ""
}

// hasMajority reports whether more than half of all seeds have answered with the cluster of the last result. The other
// seeds cannot change the choice then.
func hasMajority(results []joinResult, seeds int) bool {
	last, n := results[len(results)-1].cluster, 0
	for _, r := range results {
		if !r.cluster.IsZero() && r.cluster == last {
			n++
		}
	}
	return 2*n > seeds
}
