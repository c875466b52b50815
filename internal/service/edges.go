package service

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"paxos/client/api"
	"paxos/gossip"
	"paxos/internal/base/sleep"
	"paxos/internal/base/tuning"
	"paxos/internal/frontend/consul"
	"paxos/internal/frontend/edge"
	"paxos/internal/frontend/etcd"
	"paxos/internal/node/routes"
	"paxos/internal/security/tlsnet"
	"paxos/paxos"
)

// frontEnds holds a client service's front ends other than REST: etcd's API, Consul's API and DNS.
type frontEnds struct {
	etcd, consul net.Listener // nil if the port is not open
	dnsTCP       net.Listener
	dnsUDP       net.PacketConn                          // open if dnsTCP is
	etcdURL      string                                  // where etcd's clients reach this node, or ""
	identity     *tlsnet.Identity                        // the certificate of etcd's port, if it has its own
	status       atomic.Pointer[edge.Status]             // the cluster, its leader and its members
	statusMu     sync.Mutex                              // held while the next status is built
	leader       paxos.NodeID                            // as the node last saw it; guarded by statusMu
	machines     map[string]bool                         // all machines ever seen as members; guarded by statusMu
	shutdowns    []func(context.Context)                 // each stops one front end
	listeners    []api.Listener                          // the ports, or why they could not be opened, for /health
	tasks        []func(context.Context, *routes.Server) // run beside the loop
}

// listenForFrontEnds opens the ports of the front ends. If a port is taken, perhaps by a real etcd or Consul on this
// host, the node runs without that front end.
func (n *storeNode) listenForFrontEnds() {
	listen := func(name, address string) net.Listener {
		if address == "" {
			return nil
		}
		status := api.Listener{API: name, Address: address}
		var l net.Listener
		var err error
		if name == "dns" {
			l, n.frontEnds.dnsUDP, err = n.Network.ListenBoth(n.Life, address)
		} else {
			l, err = n.Network.Listen(n.Life, address)
		}
		if err != nil {
			status.Error = err.Error()
			n.Log.Warnf("--%s-listen: this node continues without that API: %v", name, err)
		} else {
			status.Address = l.Addr().String()
			n.Log.Infof("%s answers the API of %s on %s", n.Settings.ID, name, status.Address)
		}
		n.frontEnds.listeners = append(n.frontEnds.listeners, status)
		return l
	}
	n.frontEnds.etcd, n.frontEnds.consul = listen("etcd", n.Settings.EtcdListen),
		listen("consul", n.Settings.ConsulListen)
	n.frontEnds.dnsTCP = listen("dns", n.Settings.DNSListen)
	if l := n.frontEnds.etcd; l != nil {
		n.frontEnds.etcdURL = n.Settings.EtcdURL(l.Addr().(*net.TCPAddr))
	}
}

// makeFrontEnds makes a server for each listener.
func (n *storeNode) makeFrontEnds() error {
	// Only Consul and DNS need the catalog's copy and checker.
	if n.frontEnds.consul != nil || n.frontEnds.dnsTCP != nil {
		n.addCatalogTask()
	}
	if n.frontEnds.etcd == nil && n.frontEnds.consul == nil {
		return nil
	}
	n.frontEnds.machines = map[string]bool{}
	n.frontEnds.status.Store(&edge.Status{})
	n.refreshStatus(paxos.ClusterID{})
	parts := &edge.Parts{
		Settings:     n.Settings,
		Store:        n.Store,
		Catalog:      n.Catalog,
		Status:       n.frontEnds.status.Load,
		Identity:     n.Hub.Dialer.Identity,
		Limits:       n.Learners.Limits,
		RemoveMember: n.removeEtcdMember,
		Refuse:       func(q *http.Request) error { return n.Guard.Refuse(q, false) },
		Requests:     n.Measures.Requests,
		Metrics:      n.Metrics.Handler(),
		Log:          n.Faults.Logger(),

		HandshakeFailed: n.Faults.HandshakeFailed,
	}
	serve := func(s edge.FrontEnd, l net.Listener) {
		n.frontEnds.shutdowns = append(n.frontEnds.shutdowns, s.Shutdown)
		n.frontEnds.tasks = append(n.frontEnds.tasks, func(context.Context, *routes.Server) { s.Serve(l) })
	}
	if l := n.frontEnds.etcd; l != nil {
		s, err := n.newEtcd(*parts)
		if err != nil {
			return fmt.Errorf("--etcd-listen: %w", err)
		}
		serve(s, l)
	}
	if l := n.frontEnds.consul; l != nil {
		serve(consul.New(parts), l)
	}
	n.frontEnds.tasks = append(n.frontEnds.tasks, n.followCluster, n.followLeader)
	return nil
}

// newEtcd returns the front end for etcd. It loads that port's own certificates, if they are configured.
func (n *storeNode) newEtcd(parts edge.Parts) (_ *etcd.Server, err error) {
	if files := n.Settings.EtcdTLS; files.Certificate != "" {
		parts.OwnTLS = true
		parts.Identity, err = tlsnet.Open(files, tlsnet.Owner{}, func(err error) {
			n.Log.Warnf("keeping the etcd port's current TLS files, because the new ones cannot be used: %v", err)
		})
		if err != nil {
			return nil, err
		}
		n.frontEnds.identity = parts.Identity
		// Only warn: the other ports work, and a new file needs no restart.
		if time.Now().After(parts.Identity.Expiry()) {
			n.Log.Warnf("--etcd-tls-cert: %s has expired, so etcd's clients cannot connect", files.Certificate)
		}
	}
	if n.Host != nil { // a machine serves the metrics of all its nodes
		parts.Metrics = n.Host.Metrics()
	}
	s, err := etcd.New(&parts)
	if err == nil {
		s.Proposers = proposers{n}
	}
	return s, err
}

// leaderPollInterval is how often the front ends' leader is updated while there is a leader. Without a leader, it is
// updated at every tick.
const leaderPollInterval = 100 * time.Millisecond

// followLeader keeps the leader in the front ends' status up to date. It asks server.Judge, which also decides whether
// the cluster can serve writes.
func (n *storeNode) followLeader(ctx context.Context, server *routes.Server) {
	var members *paxos.Configuration
	for pause := n.Settings.Tick; sleep.For(ctx, tuning.UntilNext(pause)); {
		leader := server.Judge(ctx).Leader
		if pause = leaderPollInterval; leader == "" {
			pause = n.Settings.Tick
		}
		n.frontEnds.statusMu.Lock()
		changed := leader != n.frontEnds.leader || members != n.Loop.Configuration()
		n.frontEnds.leader, members = leader, n.Loop.Configuration()
		n.frontEnds.statusMu.Unlock()
		if changed {
			n.refreshStatus(paxos.ClusterID{})
		}
	}
}

// followCluster keeps the front ends' status up to date, and announces the etcd port by gossip once the cluster is
// known.
func (n *storeNode) followCluster(ctx context.Context, _ *routes.Server) {
	var cluster paxos.ClusterID
	ticker := time.NewTicker(leaderPollInterval)
	defer ticker.Stop()
	for poll := ticker.C; ; {
		changed := n.Gossip.Changed()
		if poll != nil {
			found := make(chan paxos.ClusterID, 1)
			if n.Loop.Inspect(ctx, func() { found <- n.Session.Header().Cluster }) != nil {
				return
			}
			if cluster = <-found; !cluster.IsZero() {
				if poll = nil; n.Gossip.SetEtcd(n.frontEnds.etcdURL) != nil {
					n.Log.Warnf("other etcd members will not list this node: "+
						"%q is too long for gossip", n.frontEnds.etcdURL)
				}
			}
		}
		n.refreshStatus(cluster)
		select {
		case <-changed:
		case <-poll:
		case <-ctx.Done():
			return
		}
	}
}

// removeEtcdMember removes a member, and returns once the front ends' status no longer lists it.
func (n *storeNode) removeEtcdMember(id paxos.NodeID) {
	n.Gossip.RemoveEtcdMember(id)
	n.refreshStatus(paxos.ClusterID{})
}

// refreshStatus rebuilds the front ends' status. If cluster is zero, it keeps the cluster that is already known.
func (n *storeNode) refreshStatus(cluster paxos.ClusterID) {
	n.frontEnds.statusMu.Lock()
	defer n.frontEnds.statusMu.Unlock()
	old := n.frontEnds.status.Load()
	now := &edge.Status{Cluster: cmp.Or(cluster, old.Cluster), Ballot: max(n.Gossip.Leader().Ballot.Number, old.Ballot)}
	if id := n.frontEnds.leader; id != "" {
		now.Leader = append(n.Hub.Addresses(id), string(id))[0] // an unreachable leader may have no known address
		now.Proposers = []edge.Proposer{{ID: id, Address: now.Leader}}
	}
	if n.frontEnds.etcd != nil {
		now.Members = append(now.Members, edge.Member{ID: n.Settings.ID, URL: n.frontEnds.etcdURL})
	}
	left := n.frontEnds.formerMachines(n.Loop.Configuration())
	for _, m := range n.Gossip.EtcdMembers() {
		// An etcd member whose processes are all down (Away) stays listed, unless its machine was removed from the
		// cluster.
		if m.Away && slices.Contains(left, m.ID.Machine()) {
			n.Gossip.RemoveEtcdMember(m.ID)
		} else if m.ID != n.Settings.ID {
			now.Members = append(now.Members, edge.Member(m))
		}
	}
	for _, m := range n.Gossip.Members() {
		live := m.State == gossip.Alive || m.State == gossip.Suspect
		if live && m.Role == paxos.ProposerRole && m.ID != n.frontEnds.leader {
			now.Proposers = append(now.Proposers, edge.Proposer{ID: m.ID, Address: m.REST})
		}
	}
	slices.SortFunc(now.Members, func(a, b edge.Member) int { return cmp.Compare(a.ID, b.ID) })
	slices.SortFunc(now.Proposers, func(a, b edge.Proposer) int { return cmp.Compare(a.ID, b.ID) })
	n.frontEnds.status.Store(now)
}

// formerMachines returns the machines that were members, and are not in c. The caller must hold e.statusMu.
func (e *frontEnds) formerMachines(c *paxos.Configuration) (left []string) {
	if c == nil {
		return nil
	}
	ids := slices.Concat(c.Acceptors(), c.Learners)
	present := len(ids)
	if c.Before != nil {
		ids = slices.Concat(ids, c.Before.Acceptors(), c.Before.Learners)
	}
	for _, id := range ids {
		e.machines[id.Machine()] = true
	}
	for machine := range e.machines {
		if machine != "" && !slices.ContainsFunc(ids[:present], func(id paxos.NodeID) bool {
			return id.Machine() == machine
		}) {
			left = append(left, machine)
		}
	}
	return left
}

// Shutdown begins to stop the front ends for etcd and Consul, and the catalog's tasks. wait blocks until they have
// stopped.
func (n *storeNode) Shutdown(ctx context.Context) (wait func()) {
	var stopping sync.WaitGroup
	for _, shutdown := range n.frontEnds.shutdowns {
		stopping.Go(func() { shutdown(ctx) })
	}
	return stopping.Wait
}

func (e *frontEnds) close() {
	for _, l := range []io.Closer{e.etcd, e.consul, e.dnsTCP, e.dnsUDP} {
		if l != nil {
			_ = l.Close() // its server has usually closed it already
		}
	}
}
