package assembly

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"paxos/gossip"
	"paxos/internal/audit"
	"paxos/internal/base/budget"
	"paxos/internal/disk/wal"
	"paxos/internal/node"
	"paxos/internal/node/config"
	"paxos/internal/node/routes"
	"paxos/internal/node/transport"
	"paxos/learner"
	"paxos/paxos"
)

// These are the time limits for the stages of stopping a node. A leader has drainLimit to finish its open proposals.
// After that, the users' open requests have requestsLimit to end.
const (
	drainLimit    = time.Second
	requestsLimit = 2 * time.Second
)

// instance is one run of a node, from its start until it stops or restarts.
type instance struct {
	Options
	settings       *config.Settings
	machine        *Machine // nil if the process has one node
	service        Service
	lock           wal.Unlocker
	disk           *node.Disk
	lives          *node.LivesFile // of an acceptor
	learner        *learnerParts
	space          spaceState
	isolated       atomic.Bool // peers answer its pings, but no stream opens; see isIsolated
	role           routes.Role
	hub            *transport.Hub
	loop           *node.Loop
	meter          *nodeMeter
	gossip         *gossip.Gossip
	previousGossip *gossip.Gossip                  // of the node's previous instance; nil in the first
	cluster        atomic.Pointer[paxos.ClusterID] // the role's; nil until it has one
	addresses      *addressBook
	listener       net.Listener
	trace          *audit.Writer      // nil unless a test asks for it
	restarts       chan *restartError // requests to restart the node; capacity 1
}

func newInstance(s *config.Settings, o Options) *instance {
	return &instance{Options: o, settings: s, restarts: make(chan *restartError, 1)}
}

// Run runs a single node. It returns nil when ctx ends, or an error if the node cannot continue. When Run returns, the
// node's ports and files are closed.
func Run(ctx context.Context, s *config.Settings, o Options) error {
	defer o.Network.EndLookups()
	if err := o.checkExposure(s); err != nil {
		return err
	}
	if err := o.awaitOwnNames(ctx, s); err != nil || ctx.Err() != nil {
		return err
	}
	if err := o.sharePolicy(s); err != nil {
		return err
	}
	o.budget = budget.New(o.Limits, s.Role == paxos.LearnerRole)
	o.serving = new(atomic.Pointer[routes.Server])
	stop, err := o.startProcessTasks(s, routes.Probes{Node: o.serving.Load})
	if err != nil {
		return err
	}
	defer stop()
	if err := o.checkSingleNode(ctx, s); err != nil {
		return err
	}
	return runNode(ctx, s, o, nil)
}

// runNode runs a node. It restarts the node on request, and after a write has failed because the disk is full.
func runNode(ctx context.Context, s *config.Settings, o Options, m *Machine) error {
	var previousGossip *gossip.Gossip
	for {
		r := newInstance(s, o)
		r.machine, r.previousGossip = m, previousGossip
		err := r.run(ctx)
		previousGossip = cmp.Or(r.gossip, previousGossip)
		if o.waitsForRoom(err) {
			o.awaitRoom(ctx, s, err)
		} else if _, isRestart := errors.AsType[*restartError](err); !isRestart {
			return o.withCause(err, s.Data)
		}
		if ctx.Err() != nil {
			return nil
		}
	}
}

// run starts the instance, and serves until it stops. A *restartError asks for a new instance.
func (r *instance) run(ctx context.Context) (err error) {
	s := r.settings
	defer r.unlock()
	defer func() {
		r.close()
		if restart, ok := errors.AsType[*restartError](err); ok {
			err = cmp.Or(r.prepareRestart(restart), err)
		}
	}()
	// Open the disk first, so that a second process on it reports the holder of the lock, not an address in use.
	if err := r.build(ctx); err != nil {
		return err
	}
	if r.listener, err = r.Network.Listen(context.WithoutCancel(ctx), s.Listen); err != nil {
		return fmt.Errorf("--listen: %w", err)
	}
	if err := r.join(ctx); err != nil {
		return err
	}
	r.Log.Infof("%s listens on %s, gossips on %s", s.ID, s.Listen, s.GossipListen)
	return r.serve(ctx)
}

// join starts gossip, or uses the machine's. From then on, other nodes can find this node.
func (r *instance) join(ctx context.Context) (err error) {
	s := r.settings
	if r.machine != nil {
		r.gossip = r.machine.gossip
	} else {
		r.gossip, err = r.startGossip(s, r.gossipOptions(ctx))
	}
	if err != nil {
		return err
	}
	r.addresses.setGossip(r.gossip)
	r.recordCluster()
	// A directory or a fixed address may belong to another cluster, which only the seeds can reveal.
	if !r.lineage().IsZero() || len(r.addresses.fixed) > 0 {
		r.gossip.AwaitSeeds()
	}
	return nil
}

// serve runs the node's goroutines until ctx ends or one of them fails. Then it shuts down in order: it hands over
// leadership, stops taking requests, stops the loop, and closes the streams.
func (r *instance) serve(ctx context.Context) error {
	lifetime, endLifetime := context.WithCancel(context.Background())
	defer endLifetime()
	r.connectLives(lifetime)
	server, err := r.newServer(lifetime, endLifetime)
	if err != nil {
		return err
	}
	r.hub.Handle(server.Take)
	r.hub.OnRaise(func(version paxos.Number) error { return r.raiseDisk(ctx, version) })
	r.watchProposerExits()
	if r.machine != nil {
		defer r.machine.register(r, server)()
	} else if r.serving != nil {
		r.serving.Store(server)
		defer r.serving.Store(nil)
	}
	loopCtx, stopLoop := context.WithCancel(context.Background())
	defer stopLoop()
	group, groupCtx := errgroup.WithContext(ctx)
	group.Go(func() error { return r.asLearnerError(r.keepEvidence(r.loop.Run(loopCtx))) })
	group.Go(func() error { return server.Serve(r.listener) })
	group.Go(func() error { r.watchGossip(groupCtx); return nil })
	group.Go(func() error { r.service.Run(groupCtx, server); return nil })
	group.Go(func() error { return r.trackVersion(groupCtx) })
	group.Go(func() error { return r.watchReleases(groupCtx) })
	group.Go(func() error { return r.followMembers(groupCtx) })
	group.Go(func() error { return r.awaitRestart(groupCtx) })
	group.Go(func() error { return r.watchIsolation(groupCtx, server) })
	group.Go(func() error { return r.logChanges(groupCtx, server) })
	r.trackCluster(groupCtx, group)
	if r.settings.TLS.On() {
		group.Go(func() error { r.persistTLSRule(groupCtx); return nil })
	}
	if r.disk != nil {
		group.Go(func() error { return r.watchSpace(groupCtx) })
	}
	if r.learner != nil {
		group.Go(func() error { return r.keeperError(r.runKeeper(loopCtx)) })
		group.Go(func() error { r.watchSnapshotRoom(groupCtx); return nil })
		group.Go(func() error { r.logDisputes(groupCtx); return nil })
		group.Go(func() error { return r.raiseOldCluster(groupCtx) })
		group.Go(func() error { return r.bindDisk(groupCtx) })
		group.Go(func() error { return r.asLearnerError(r.refuseForeignCluster(groupCtx)) })
		group.Go(func() error { r.sendClock(groupCtx, server.Clock); return nil })
	}
	group.Go(func() error {
		<-groupCtx.Done()
		r.Log.Info("stopping")
		r.handOver()
		stopping, cancel := context.WithTimeout(context.Background(), requestsLimit)
		defer cancel()
		wait := r.service.Shutdown(stopping)
		server.Shutdown(stopping, func() { wait(); stopLoop() })
		r.hub.Close()
		return nil
	})
	err = group.Wait()
	if _, isRestart := errors.AsType[*restartError](err); isRestart {
		return err
	}
	if errors.As(err, new(*learner.MachineError)) || err != nil && !errors.Is(err, context.Canceled) {
		r.Log.WithError(err).Error("the node ends")
		return err
	}
	if r.learner != nil {
		r.saveLast()
	}
	return nil
}

// handOver lets a leader finish its open proposals and ask another proposer to campaign (docs/design/protocol.md,
// Elections).
func (r *instance) handOver() {
	p := r.role.Proposer
	if p == nil {
		return
	}
	var successor paxos.NodeID
	for _, id := range r.gossip.Of(paxos.ProposerRole) {
		if id != r.settings.ID {
			successor = id
		}
	}
	ctx, cancel := context.WithTimeout(context.Background(), drainLimit+500*time.Millisecond)
	defer cancel()
	ticks := r.settings.Ticks(drainLimit)
	stop := func() { p.Stop(successor, ticks) }
	if r.loop.Inspect(ctx, stop) != nil {
		return
	}
	if err := r.loop.Await(ctx, p.Stopped); err != nil {
		r.Log.Warnf("leadership was not handed over: %v", err)
		return
	}
	r.hub.Drain(ctx, successor)
}

// watchProposerExits tells an acceptor or a client service when nothing listens at a proposer's address any more.
func (r *instance) watchProposerExits() {
	if r.settings.Role != paxos.AcceptorRole && r.settings.Role != paxos.ClientRole {
		return
	}
	r.hub.OnProposerDown(func(id paxos.NodeID) {
		gone := paxos.Envelope{To: r.settings.ID, Message: paxos.Gone{Node: id}}
		_ = r.loop.Submit(context.Background(), gone) // fails only if the loop has ended
	})
}

func (r *instance) close() {
	if r.gossip != nil && r.machine == nil { // a machine's gossip outlives its nodes
		stopGossip(r.gossip)
	}
	if r.listener != nil {
		_ = r.listener.Close()
	}
	if r.disk != nil {
		if err := r.disk.Close(); err != nil {
			r.Log.WithError(err).Warn("closing the journal")
		}
	}
	if r.learner != nil {
		if err := r.learner.disk.Close(); err != nil {
			r.Log.WithError(err).Warn("closing the snapshots")
		}
	}
	if r.service != nil {
		r.service.Close()
	}
	if err := r.trace.Close(); err != nil {
		r.Log.WithError(err).Warn("closing the trace")
	}
}

func (r *instance) unlock() {
	if r.lock != nil {
		_ = r.lock.Unlock()
	}
}
