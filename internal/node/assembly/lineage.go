package assembly

import (
	"cmp"
	"context"
	"fmt"

	"golang.org/x/sync/errgroup"

	"paxos/gossip"
	"paxos/internal/disk/wal"
	"paxos/internal/node/config"
	"paxos/paxos"
)

// A lineage is a cluster's id together with its origin, the id that it had before any recovery. A process learns its
// lineage from its directories, or else from its seeds, the gossip addresses that it was started with. A process is
// "among strangers" if its directories belong to one cluster and its seeds to another.

// clusterOnDisk returns the cluster of a node's directory. It returns zero if the directory is blank, damaged or
// another node's; the node reports that when it opens the directory.
func (e Environment) clusterOnDisk(s *config.Settings) paxos.ClusterID {
	stored, _, err := wal.ReadIdentity(e.Disk, s.Data)
	if err != nil || stored.Node != s.ID || stored.Standing == paxos.Forming {
		return paxos.ClusterID{}
	}
	return stored.Cluster
}

// withDirectories adds what the nodes' directories remember to the gossip options: their cluster, the addresses of its
// members, and whether they were last used at another address. If the directories belong to different clusters, it adds
// no cluster and no addresses, so the seeds decide.
func (o Options) withDirectories(ctx context.Context, opts gossip.Options, nodes []*config.Settings) gossip.Options {
	for _, s := range nodes {
		if !s.HasDisk() {
			continue
		}
		cluster, addresses, moved := o.readHints(ctx, s)
		opts.Moved = opts.Moved || moved
		if opts.Lineage.Excludes(cluster) {
			o.Log.Warnf("%s belongs to cluster %s, but this machine's other directory to cluster %s", s.Data,
				cluster.Cluster, opts.Lineage.Cluster)
			opts.Lineage, opts.Remembered = paxos.Lineage{}, nil
			break
		}
		opts.Lineage, opts.Remembered = cmp.Or(opts.Lineage, cluster), append(opts.Remembered, addresses...)
	}
	return opts
}

// gossipOptions returns the options of a process with one node. A node that restarts within its process keeps its
// lineage, even if its directory has been reset.
func (r *instance) gossipOptions(ctx context.Context) gossip.Options {
	s := r.settings
	o := r.withDirectories(ctx, gossip.Options{Node: s.ID, Role: s.Role, REST: s.Advertise}, []*config.Settings{s})
	if r.previousGossip == nil {
		return o
	}
	before := r.previousGossip.Lineage()
	o.Lineage.Cluster = cmp.Or(o.Lineage.Cluster, before.Cluster)
	o.Lineage.Origin = cmp.Or(before.Origin, o.Lineage.Origin)
	return o
}

// machineGossipOptions returns the options of a machine.
func (o Options) machineGossipOptions(ctx context.Context, s *config.Machine) gossip.Options {
	opts := gossip.Options{Node: paxos.NodeID(s.Name), REST: s.Host, Ports: s.Ports}
	for _, id := range s.Common.Acceptors {
		if name := paxos.NodeID(id).Machine(); name != "" {
			opts.SeedNames = append(opts.SeedNames, paxos.NodeID(name))
		}
	}
	return o.withDirectories(ctx, opts, s.Nodes)
}

// lineage returns the cluster that this node names in its requests, and expects in incoming requests. That is the
// node's own cluster, or else the cluster that its process has joined. Any goroutine may call it.
func (r *instance) lineage() paxos.Lineage {
	var l paxos.Lineage
	if g := r.addresses.gossip.Load(); g != nil {
		l = g.Lineage()
	}
	if own := r.cluster.Load(); own != nil {
		l = paxos.Lineage{Cluster: *own, Origin: cmp.Or(l.Origin, *own)}
	}
	return l
}

// roleCluster returns the cluster that the role has adopted or has on its disk, or zero. It must be called in the
// loop, or before the loop runs.
func (r *instance) roleCluster() paxos.ClusterID {
	if a := r.role.Acceptor; a != nil {
		// A disk that is forming, or that is mute, has no cluster that others could rely on.
		if known := a.Known(); !known.Done() && a.Status().Standing != paxos.Waiting {
			return paxos.ClusterID{}
		}
	}
	if id := r.role.Core().Header().Cluster; !id.IsZero() || r.learner == nil {
		return id
	}
	return r.learner.disk.Cluster()
}

// recordCluster records the cluster that the node's disk belongs to. It must be called before the loop runs.
func (r *instance) recordCluster() {
	id := r.roleCluster()
	if id.IsZero() {
		return
	}
	r.cluster.Store(&id)
	// At the first start, withDirectories has already set the cluster, from all directories of the process.
	if r.previousGossip != nil {
		r.gossip.SetCluster(id)
	}
}

// publishCluster passes each cluster that the role adopts to gossip, and stores it for lineage, until ctx ends.
func (r *instance) publishCluster(ctx context.Context) {
	for {
		var id paxos.ClusterID
		last := r.cluster.Load()
		changed := func() bool {
			id = r.roleCluster()
			return !id.IsZero() && (last == nil || id != *last)
		}
		if r.loop.Await(ctx, changed) != nil {
			return
		}
		r.cluster.Store(&id)
		r.gossip.SetCluster(id)
	}
}

// withStrangerCheck wraps admit, so that a process among another cluster's processes accepts no remote messages.
// Otherwise the cluster of its directory could still reach it, and would get the writes that users mean for the other
// cluster.
func (r *instance) withStrangerCheck(admit func(paxos.Envelope) error) func(paxos.Envelope) error {
	return func(e paxos.Envelope) error {
		if e.From != "" && !e.From.IsLocal() && r.gossip.AmongStrangers() {
			return &paxos.HeaderError{Field: "cluster", Got: e.Cluster.String(),
				Want: r.gossip.Around().Cluster.String()}
		}
		return admit(e)
	}
}

// whyMisplaced returns why a learner's directory seems to be another cluster's, or "". The learner then answers no
// read, because the users at this address expect the data of the seeds' cluster.
func (r *instance) whyMisplaced() string {
	if r.learner == nil {
		return ""
	}
	id := r.learner.disk.Cluster()
	if id.IsZero() {
		return ""
	}
	around := r.gossip.Around()
	if !around.Excludes(paxos.Lineage{Cluster: id, Origin: id}) {
		return ""
	}
	return fmt.Sprintf("the directory of %s belongs to cluster %s, but its seeds belong to cluster %s: check --data, "+
		"--machines and --join", r.settings.ID, id, around.Cluster)
}

// trackCluster starts the goroutines that publish the node's cluster and its claim to lead, and that write to its
// directory what it must remember about the other nodes.
func (r *instance) trackCluster(ctx context.Context, group *errgroup.Group) {
	group.Go(func() error { r.publishCluster(ctx); return nil })
	if r.role.Proposer != nil {
		group.Go(func() error { r.publishLeader(ctx); return nil })
	}
	if r.settings.HasDisk() {
		group.Go(func() error { r.rememberPeers(ctx); return nil })
	}
	if r.lives != nil {
		group.Go(func() error { r.rememberLives(ctx); return nil })
	}
}
