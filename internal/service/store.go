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
	"paxos/internal/store/flat"
	"paxos/internal/store/learners"
	"paxos/internal/store/logins"
	"paxos/internal/store/storeconfig"
	"paxos/paxos"
)

// process holds what the store's nodes in one process share. It implements assembly.Application.
type process struct {
	Environment
	nodes  []*storeconfig.Settings
	reader atomic.Pointer[store.Reader] // of the learner, while it runs
	copier atomic.Pointer[copier]       // likewise
}

// storeNode is the store's part of a node, from one start until the next stop. It implements assembly.Service.
type storeNode struct {
	assembly.Node
	rest.Parts
	Settings  *storeconfig.Settings
	process   *process
	machine   *storeMachine       // of a learner
	flat      *flat.Store         // a client service's store for etcd's and Consul's APIs
	served    *metrics.OpenCounts // reads, by the learner that answered
	frontEnds frontEnds
}

func (p *process) settingsOf(role paxos.RoleName) *storeconfig.Settings {
	return p.nodes[slices.IndexFunc(p.nodes, func(s *storeconfig.Settings) bool { return s.Role == role })]
}

func (p *process) Rules() rsm.Rules { return store.Rules(store.LimitsOf(p.nodes[0])) }

func (p *process) Start(built assembly.Node) (assembly.Service, error) {
	s := p.settingsOf(built.Settings.Role)
	n := &storeNode{Node: built, Settings: s, process: p}
	n.Shared = &store.Node{Node: built.Node, Settings: s, Cluster: n.cluster, Version: n.Hub.Version, Tokens: n.tokens}
	n.machine, _ = built.Machine.(*storeMachine)
	if s.AuditLog != "" {
		out, err := openAuditLog(s)
		if err != nil {
			return nil, err
		}
		n.Shared.Audit = auditlog.New(out, s.ID, func(err error) {
			n.Log.WithError(err).Error("the audit log is losing lines")
		})
	}
	if n.machine != nil {
		n.machine.budget = &n.Budget
	}
	n.addMetrics()
	if err := n.start(); err != nil {
		n.Close()
		return nil, err
	}
	return n, nil
}

func (n *storeNode) cluster() paxos.ClusterID { return n.Hub.Dialer.Lineage().Cluster }

func (n *storeNode) tokens() tokens.Source {
	return tokens.Source{Cluster: n.cluster(), Version: n.Hub.Version(), Secrets: n.Gossip.Keys()}
}

func openAuditLog(s *storeconfig.Settings) (io.WriteCloser, error) {
	out, err := auditlog.Open(s.AuditLog)
	if err != nil {
		return nil, fmt.Errorf("%w: --audit-log: %w", ErrUsage, err)
	}
	return out, nil
}

func (n *storeNode) Frontend() routes.Frontend { return rest.New(n.Endpoint, n.Role, n.Links, n.Parts) }

func (n *storeNode) Identity() *tlsnet.Identity { return n.frontEnds.identity }

// start builds the parts that the front ends share: a learner's reader, or a client service's store and its client of
// the learners.
func (n *storeNode) start() (err error) {
	switch n.Settings.Role {
	case paxos.LearnerRole:
		n.Reader = store.NewReader(n.Shared, n.machine.Machine)
		n.Reader.OnQuorumRead, n.Logins = n.Measures.RecordQuorumRead, logins.New(n.Shared, n.Reader)
		n.Reader.Losses = func() api.Losses { return n.machine.losses(n.machine.shelf.Lost()) }
		n.Reader.Supply, n.Shared.ValueAdvice = n.machine.shelf.Supply, n.valueAdvice
		n.guardRights()
		n.process.reader.Store(n.Reader)
		n.process.copier.Store(newCopier(n))
	case paxos.ClientRole:
		n.Learners = learners.New(n.Shared, n.Hub, n.Hub.Dialer, n.served)
		n.Learners.IsDead = n.isDead
		if n.Host != nil {
			n.Learners.Own = n.process.reader.Load
		}
		n.Store, n.Logins = store.New(n.Shared, n.Learners), logins.New(n.Shared, n.Learners)
		n.Store.Pursues = n.Role.Session.IsPending
		n.flat = flat.New(flat.Options{Writes: n.Store, Source: n.Learners, Logins: n.Logins,
			OpenState: n.Learners.OpenState, Warn: n.Log.Warnf})
		if n.Catalog, err = n.newCatalog(); err != nil {
			return err
		}
	}
	n.Describe = n.addHealth
	n.logConnectionLimit()
	n.findInjectedFaults()
	n.listenForFrontEnds()
	return n.makeFrontEnds()
}

func (n *storeNode) addHealth(h *api.Health) {
	if n.Catalog != nil {
		if err := n.Catalog.Problem(); err != nil {
			h.Discovery = err.Error()
		}
	}
	if h.Listeners, h.Crowded = n.frontEnds.listeners, n.crowdedShares(); n.flat != nil {
		h.RefusedReads = n.flat.RefusedReads()
	}
	h.Limits = &api.Limits{KeyBytes: paxos.Number(n.Settings.MaxKeyBytes),
		ValueBytes: paxos.Number(n.Settings.MaxValueBytes)}
	if n.Reader != nil {
		h.Users = n.Reader.UsersState()
	}
	if n.machine != nil && h.Disk != nil {
		n.machine.lost.Load().describe(h.Disk)
		if volume := n.machine.volume.Load(); volume != nil {
			h.Disk.Volume = *volume
		}
		limit := &n.machine.limit
		h.Disk.State, h.Disk.StateFull = paxos.Number(limit.stored.Load()), limit.why()
		h.Limits.StateBytes, h.Limits.UsedBytes = paxos.Number(limit.limitBytes.Load()), paxos.Number(limit.used.Load())
		h.Limits.DiskBytes = paxos.Number(limit.diskLimit.Load())
		h.Limits.DiskUsedBytes = paxos.Number(limit.diskUsed.Load())
		h.Limits.OwnStateBytes = paxos.Number(limit.ownMemory.Load())
		h.Limits.OwnDiskBytes = paxos.Number(limit.ownDisk.Load())
	}
}

func (n *storeNode) Run(ctx context.Context, server *routes.Server) {
	var running sync.WaitGroup
	defer running.Wait()
	for _, run := range n.frontEnds.tasks {
		running.Go(func() { run(ctx, server) })
	}
	if n.machine != nil {
		running.Go(func() { n.watchVolume(ctx) })
		running.Go(func() { n.countLearnersOnVolume(ctx, server) })
		running.Go(func() { n.repairValues(ctx) })
	}
	if n.Store != nil {
		running.Go(func() { n.enforceClosedClusters(ctx) })
	}
	if n.Host == nil {
		running.Go(func() { n.process.reportToSystemd(ctx, server, n.Log) })
	}
	n.followFaults(ctx)
}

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
