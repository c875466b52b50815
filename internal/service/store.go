package service

import (
	"context"
	"fmt"
	"io"
	"slices"
	"sync"
	"sync/atomic"

	"paxos/client/api"
	"paxos/gossip"
	"paxos/internal/base/metrics"
	"paxos/internal/frontend/rest"
	"paxos/internal/node/assembly"
	"paxos/internal/node/routes"
	"paxos/internal/rsm"
	"paxos/internal/security/auditlog"
	"paxos/internal/security/tlsnet"
	"paxos/internal/security/tokens"
	"paxos/internal/store"
	"paxos/internal/store/learners"
	"paxos/internal/store/slowlog"
	"paxos/internal/store/storeconfig"
	"paxos/paxos"
)

// process holds what the store's nodes in one process share. It implements assembly.Application. A process runs either
// a single node, or a machine: one node of each role.
type process struct {
	Environment
	nodes  []*storeconfig.Settings      // of each node
	reader atomic.Pointer[store.Reader] // answers reads from the learner's state; nil unless a learner runs
	copier atomic.Pointer[copier]       // fetches damaged values from other learners; nil unless a learner runs
}

// storeNode is the store's part of a node, from one start until the next stop. It implements assembly.Service.
type storeNode struct {
	assembly.Node // what every node has: loop, role, gossip, metrics; its Host is nil unless it is part of a machine
	rest.Parts    // what the REST API uses: Shared, Reader, Store, Learners, Logins, Catalog
	Settings      *storeconfig.Settings
	process       *process
	stateMachine  *storeMachine       // nil unless the node is a learner
	served        *metrics.OpenCounts // reads, by the learner that answered
	frontEnds     frontEnds           // etcd's API, Consul's API and DNS
	hasUsers      atomic.Bool         // a learner has told this client service that users are enabled
	missesUsers   atomic.Bool         // the node is known to need users that only an operator can enable

	ancestry atomic.Pointer[ancestry] // nil until a learner or a client service knows its cluster's ancestors
}

func (p *process) settingsOf(role paxos.RoleName) *storeconfig.Settings {
	return p.nodes[slices.IndexFunc(p.nodes, func(s *storeconfig.Settings) bool { return s.Role == role })]
}

// Rules implements assembly.Application. The nodes of a process have the same limits.
func (p *process) Rules() rsm.Rules { return store.Rules(store.LimitsOf(p.nodes[0])) }

// Start implements assembly.Application. It adds the store's parts to a node that assembly has built.
func (p *process) Start(built assembly.Node) (assembly.Service, error) {
	s := p.settingsOf(built.Settings.Role)
	n := &storeNode{Node: built, Settings: s, process: p}
	n.Shared = &store.Shared{Node: built.Node, Settings: s, Cluster: n.cluster, Version: n.Hub.Version,
		Tokens: n.tokens}
	n.Shared.Slow = slowlog.New(s.ID, s.SlowRequest, n.Log)
	n.stateMachine, _ = built.Machine.(*storeMachine)
	if s.AuditLog != "" {
		out, err := openAuditLog(s)
		if err != nil {
			return nil, err
		}
		n.Shared.Audit = auditlog.New(out, s.ID, func(err error) {
			n.Log.WithError(err).Error("the audit log is losing lines")
		})
	}
	if n.stateMachine != nil {
		n.stateMachine.budget = &n.Budget
	}
	n.addMetrics()
	if err := n.start(); err != nil {
		n.Close()
		return nil, err
	}
	return n, nil
}

// cluster returns the id of the node's cluster, or zero while that is unknown.
func (n *storeNode) cluster() paxos.ClusterID { return n.Hub.Dialer.Lineage().Cluster }

// tokens returns the inputs from which the keys that sign users' tokens are derived.
func (n *storeNode) tokens() tokens.Source {
	return tokens.Source{Cluster: n.cluster(), Secrets: n.Gossip.Keys()}
}

func openAuditLog(s *storeconfig.Settings) (io.WriteCloser, error) {
	out, err := auditlog.Open(s.AuditLog)
	if err != nil {
		return nil, fmt.Errorf("%w: --audit-log: %w", ErrUsage, err)
	}
	return out, nil
}

// Frontend returns the routes of the REST API.
func (n *storeNode) Frontend() routes.Frontend { return rest.New(n.Endpoint, n.Role, n.Links, n.Parts) }

// Identity returns the certificate of etcd's port, or nil if that port has none of its own.
func (n *storeNode) Identity() *tlsnet.Identity { return n.frontEnds.identity }

// start builds the parts that the front ends share, and then the front ends. A learner gets a reader of its state. A
// client service gets a store, which reads through a client of the learners.
func (n *storeNode) start() (err error) {
	switch n.Settings.Role {
	case paxos.LearnerRole:
		n.Reader = store.NewReader(n.Shared, n.stateMachine.Machine)
		n.Reader.OnQuorumRead, n.Logins = n.Measures.RecordQuorumRead, store.NewLoginCache(n.Shared, n.Reader)
		// A value is lost if it is damaged in this learner's packs, and no other learner has sent a copy. An operator
		// can list the lost values (Losses) and send one in (Supply). ValueAdvice is the hint on how to do that.
		n.Reader.Losses = func() api.Losses { return n.stateMachine.losses(n.stateMachine.packs.Lost()) }
		n.Reader.Supply, n.Shared.ValueAdvice = n.stateMachine.packs.Supply, n.valueAdvice
		n.Reader.OwnLimit = n.stateMachine.limit.ownLimit
		n.guardRights() // after a restart, serve only operators until revoked rights are revoked again
		n.Loop.AfterTurns(n.observeAncestors)
		n.process.reader.Store(n.Reader)
		n.process.copier.Store(newCopier(n))
	case paxos.ClientRole:
		n.Learners = learners.New(n.Shared, n.Hub, n.Hub.Dialer, n.served)
		n.Learners.IsDead = n.isDead
		if n.Host != nil { // in a machine, reads reach the learner of this process by a function call
			n.Learners.Own = n.process.reader.Load
		}
		n.Store = store.New(n.Shared, n.Learners, n.Learners)
		n.Logins, n.Store.Warn = n.Store.Logins, n.Log.Warnf
		n.Store.IsPending, n.Store.Applied = n.Role.Session.IsPending, n.Role.Session.Applied
		if n.Catalog, err = n.newCatalog(); err != nil {
			return err
		}
	}
	n.Describe = n.addHealth // adds the store's fields to /health
	n.CheckUsers = n.checkUsers
	n.logConnectionLimit()
	n.findInjectedFaults() // only in a cluster of paxosctl local, which can simulate network cuts
	n.listenForFrontEnds()
	return n.makeFrontEnds()
}

// addHealth adds the store's fields to the answer of /health.
func (n *storeNode) addHealth(h *api.Health) {
	if n.Catalog != nil {
		if err := n.Catalog.Problem(); err != nil {
			h.Discovery = err.Error()
		}
	}
	// Crowded lists the resources, such as memory, that are in short supply.
	if h.Listeners, h.Crowded = n.frontEnds.listeners, n.crowdedShares(); n.Store != nil {
		h.RefusedReads = n.Store.RefusedReads()
	}
	h.Limits = &api.Limits{KeyBytes: paxos.Number(n.Settings.MaxKeyBytes),
		ValueBytes: paxos.Number(n.Settings.MaxValueBytes)}
	if n.Reader != nil {
		h.Users, h.Revision = n.Reader.UsersState(), paxos.Number(n.Reader.Revision())
	}
	n.addMissingUsers(h)
	n.addAncestors(h)
	if n.stateMachine != nil && h.Disk != nil {
		n.stateMachine.lost.Load().describe(h.Disk)
		if volume := n.stateMachine.volume.Load(); volume != nil {
			h.Disk.Volume = *volume
		}
		limit := &n.stateMachine.limit
		h.Quotas = n.stateMachine.quotaAlerts.get()
		// StateFull says why the state is over its limit, or is "".
		h.Disk.State, h.Disk.StateFull = paxos.Number(limit.stored.Load()), limit.why()
		h.Limits.StateBytes, h.Limits.UsedBytes = paxos.Number(limit.limitBytes.Load()), paxos.Number(limit.used.Load())
		h.Limits.DiskBytes = paxos.Number(limit.diskLimit.Load())
		h.Limits.DiskUsedBytes = paxos.Number(limit.diskUsed.Load())
		// The limits above are the cluster's, which are the lowest of all learners. These two are this learner's own.
		h.Limits.OwnStateBytes = paxos.Number(limit.ownMemory.Load())
		h.Limits.OwnDiskBytes = paxos.Number(limit.ownDisk.Load())
	}
}

// Run runs the node's background tasks beside its loop, until ctx ends.
func (n *storeNode) Run(ctx context.Context, server *routes.Server) {
	var running sync.WaitGroup
	defer running.Wait()
	for _, run := range n.frontEnds.tasks {
		running.Go(func() { run(ctx, server) })
	}
	if n.stateMachine != nil {
		running.Go(func() { n.watchVolume(ctx) })
		running.Go(func() { n.countLearnersOnVolume(ctx, server) })
		running.Go(func() { n.repairValues(ctx) })
	}
	if n.Store != nil {
		running.Go(func() { n.awaitUsers(ctx) })
		running.Go(func() { n.fetchAncestors(ctx, server) })
	}
	if n.Host == nil { // a machine reports once for all its nodes, in RunMachine
		running.Go(func() { n.process.reportToSystemd(ctx, server, n.Log) })
	}
	n.followFaults(ctx) // applies the simulated network cuts of paxosctl local; elsewhere it returns at once
}

// Close releases what Start has built. It clears the process's reader and copier only if they are this node's.
func (n *storeNode) Close() {
	n.process.reader.CompareAndSwap(n.Reader, nil)
	if c := n.process.copier.Load(); c != nil && c.node == n {
		n.process.copier.Store(nil)
		c.transport.CloseIdleConnections()
	}
	n.frontEnds.close()
	if n.Learners != nil {
		n.Learners.Close()
	}
	if err := n.Shared.Audit.Close(); err != nil {
		n.Log.WithError(err).Warn("closing the audit log")
	}
}

// isDead reports whether gossip considers a node dead.
func (n *storeNode) isDead(id paxos.NodeID) bool {
	return slices.ContainsFunc(n.Gossip.Members(), func(m gossip.Member) bool {
		return m.ID == id && m.State == gossip.Dead
	})
}
