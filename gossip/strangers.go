package gossip

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"

	"paxos/paxos"
)

// A stranger is a process of another cluster. Gossip keeps strangers out at two points. The function admits keeps them
// out of memberlist, so that nothing links the clusters after a wrong address is corrected. processTable.sorted hides a
// stranger that was admitted while it, or this process, had no cluster yet.

const (
	// strangerRetention is how long a stranger stays listed: three default rejoin intervals.
	strangerRetention = 30 * time.Second
	maxStrangers      = 64

	// refusalPrefix begins the error with which the delegate refuses a process or a member list. The cluster of the
	// list follows, as text, because memberlist's Join does not wrap the errors of its delegates.
	refusalPrefix = "not of this process's cluster: "
)

// Stranger is a process of another cluster. Within the last 30 s, this process has met it, or found it in another
// process's member list.
type Stranger struct {
	// Name is the id of its node, or the name of its machine.
	Name    paxos.NodeID    `json:"name"`
	Cluster paxos.ClusterID `json:"cluster"`
	// Gossip is its gossip host:port.
	Gossip string `json:"gossip"`
	// Seed reports whether this process tries to join that address.
	Seed bool `json:"seed,omitempty"`
}

// sighting records a live process of a cluster to which this process does not belong, or not yet.
type sighting struct {
	meta    metadata
	address string
	at      time.Time
}

// sightings holds the recent sightings, by process name.
type sightings struct {
	mu     sync.Mutex
	byName map[string]sighting
}

// add stores a sighting, and reports whether the process is new.
func (s *sightings) add(name string, seen sighting) (isNew bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.expireLocked(seen.at)
	_, known := s.byName[name]
	if !known && len(s.byName) >= maxStrangers {
		return false
	}
	if s.byName == nil {
		s.byName = map[string]sighting{}
	}
	s.byName[name] = seen
	return !known
}

func (s *sightings) remove(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.byName, name)
}

func (s *sightings) clear() {
	s.mu.Lock()
	defer s.mu.Unlock()
	clear(s.byName)
}

func (s *sightings) expireLocked(now time.Time) {
	maps.DeleteFunc(s.byName, func(_ string, seen sighting) bool { return now.Sub(seen.at) > strangerRetention })
}

// recent returns the sightings by address. Of several processes at one address, the newest comes first.
func (s *sightings) recent(now time.Time) []sighting {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.expireLocked(now)
	return slices.SortedFunc(maps.Values(s.byName), func(a, b sighting) int {
		return cmp.Or(cmp.Compare(a.address, b.address), cmp.Compare(b.meta.Started, a.meta.Started))
	})
}

// admits reports whether a process with metadata own lets a new process into its member list. A process without a
// cluster is admitted only by other processes without one. It must choose a cluster first, or it could join two.
func admits(own, other metadata) bool {
	return own.Lineage.IsZero() == other.Lineage.IsZero() && !own.Lineage.Excludes(other.Lineage)
}

// inspect returns a live process's metadata and whether admits allows it. It records a sighting if not.
func (d *delegate) inspect(n *memberlist.Node) (m metadata, admitted bool) {
	m, err := decodeMetadata(n.Meta)
	if err != nil || n.Name == d.table.self {
		return m, true // record reports unreadable metadata
	}
	own := d.table.ownMetadata()
	admitted = admits(own, m)
	if admitted || m.Lineage.IsZero() {
		d.sightings.remove(n.Name)
		return m, admitted
	}
	switch isNew := d.sightings.add(n.Name, sighting{m, n.Address(), time.Now()}); {
	case isNew && own.Lineage.IsZero():
		wake(d.rejoin)
	case isNew:
		d.log.warnf("gossip: ignoring the stranger %s at %s: it belongs to cluster %s, this process to cluster %s; "+
			"check --machines, --join and --data on both sides", m.ID, n.Address(), m.Lineage.Cluster,
			own.Lineage.Cluster)
	}
	return m, false
}

// NotifyAlive refuses a new process unless admits allows it. A known process may always change its metadata, so that
// the table learns which cluster it has chosen.
func (d *delegate) NotifyAlive(n *memberlist.Node) error {
	if _, admitted := d.inspect(n); admitted || d.table.hasAll([]string{n.Name}) {
		return nil
	}
	return errors.New(refusalPrefix)
}

// checkMemberList refuses the member list of another cluster as a whole. A process without a cluster refuses every list
// that has a cluster.
func (d *delegate) checkMemberList(nodes []*memberlist.Node) error {
	own := d.table.ownMetadata().Lineage
	var other paxos.Lineage
	hasOwn, hasAdmitted := false, false
	for _, n := range nodes {
		if !stateByMemberlist[n.State].live() {
			d.sightings.remove(n.Name)
			continue
		}
		m, admitted := d.inspect(n)
		if admitted {
			hasAdmitted, hasOwn = true, hasOwn || !m.Lineage.IsZero()
		} else {
			other = cmp.Or(other, m.Lineage)
		}
	}
	// Accept a list with a process of our own cluster, or one with an admitted process and no other cluster.
	if hasOwn && !own.IsZero() || hasAdmitted && other.IsZero() {
		return nil
	}
	return errors.New(refusalPrefix + other.String())
}

// refusedCluster returns the cluster that checkMemberList named in the error of a join.
func refusedCluster(err error) (cluster paxos.Lineage, refused bool) {
	_, text, refused := strings.Cut(err.Error(), refusalPrefix)
	cluster, _ = paxos.ParseLineage(strings.TrimSpace(text))
	return cluster, refused
}

// hasMetCluster reports whether this process has ever met another process of its cluster. If the data directory has
// moved (Options.Moved), only a process at a seed's address counts: the directory may belong to another cluster whose
// processes happen to know this address.
func (g *Gossip) hasMetCluster() bool {
	if !g.metCluster.Load() && !g.table.isAlone() &&
		(!g.options.Moved || slices.ContainsFunc(g.seeds.resolved(), g.table.needsNoJoin)) {
		g.metCluster.Store(true)
	}
	return g.metCluster.Load()
}

// AmongStrangers reports whether this process has found only another cluster at its seeds (see Around). It takes no
// lock once the process has met its own cluster, or if it has no seeds.
func (g *Gossip) AmongStrangers() bool {
	return len(g.seeds.resolved()) > 0 && !g.hasMetCluster() && g.Lineage().Excludes(g.Around())
}

// Around returns the cluster of the processes around this one. That is normally its own cluster. If it has not met its
// own cluster yet, and a stranger answers at one of its seeds, it is the stranger's cluster.
func (g *Gossip) Around() paxos.Lineage {
	own := g.Lineage()
	if g.hasMetCluster() {
		return own
	}
	seeds := g.seeds.resolved()
	for _, s := range g.delegate.sightings.recent(time.Now()) {
		if slices.Contains(seeds, s.address) && (own.IsZero() || own.Excludes(s.meta.Lineage)) {
			return s.meta.Lineage
		}
	}
	return own
}

// Strangers returns the processes of other clusters that this process has met lately, sorted by address. While this
// process has no cluster, every process that has one is a stranger.
func (g *Gossip) Strangers() []Stranger {
	own, seeds := g.Lineage(), g.seeds.resolved()
	var list []Stranger
	for _, s := range g.delegate.sightings.recent(time.Now()) {
		if own.IsZero() || own.Excludes(s.meta.Lineage) {
			list = append(list, Stranger{Name: s.meta.ID, Cluster: s.meta.Lineage.Cluster, Gossip: s.address,
				Seed: slices.Contains(seeds, s.address)})
		}
	}
	return slices.Compact(list)
}
