package assembly

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"sync"
	"syscall"

	"paxos/gossip"
	"paxos/internal/base/budget"
	"paxos/internal/base/metrics"
	"paxos/internal/disk/wal"
	"paxos/internal/node/config"
	"paxos/internal/node/routes"
	"paxos/internal/node/transport"
	"paxos/learner"
	"paxos/paxos"
)

// Machine is a process with up to one node of each role (docs/operate/machines.md). Each node has its own loop, port
// and directory, and restarts independently. The nodes share gossip, and pass their messages in memory.
type Machine struct {
	// OnLearnerStop, if set before Run, is called with the cause when the learner stops while the other nodes continue.
	OnLearnerStop func(error)

	options  Options
	settings *config.Machine
	gossip   *gossip.Gossip
	// hubs passes messages between the nodes in memory. lives is what they have seen of the acceptors' disks, by which
	// they recognise a copied or rolled-back disk.
	hubs    transport.Machine
	lives   transport.LifeStore
	metrics *metrics.Page

	mu               sync.Mutex
	serving          map[paxos.RoleName]servingNode
	learnerStopCause string // why the learner has stopped for good, or ""
}

// servingNode is a node that has started and has not yet stopped.
type servingNode struct {
	*instance
	server *routes.Server
}

// stopOrder lets the proposer hand over and the client service end its requests while the others still work.
var stopOrder = []paxos.RoleName{paxos.ProposerRole, paxos.ClientRole, paxos.LearnerRole, paxos.AcceptorRole}

// NewMachine returns a machine that is not yet running. s must have been validated.
func NewMachine(s *config.Machine, o Options) *Machine {
	o.budget = budget.New(o.Limits, true)
	m := &Machine{settings: s, options: o, serving: map[paxos.RoleName]servingNode{}}
	m.metrics = metrics.Machine(m.metricSets)
	return m
}

// Run runs the machine. It returns nil when ctx ends, or an error if the machine cannot continue.
func (m *Machine) Run(ctx context.Context) (err error) {
	s, o := m.settings, m.options
	defer o.Network.EndLookups()
	common := *s.Nodes[0]
	common.ID = paxos.NodeID(s.Name)
	if err := o.checkExposure(s.Nodes...); err != nil {
		return err
	}
	if dir := s.Common.Data; dir != "" {
		lock, err := o.takeMachineDirectory(ctx, filepath.Clean(dir), &common)
		if err != nil {
			return o.withCause(err, dir)
		}
		defer func() { _ = lock.Unlock() }()
		if err := o.claimDirectory(dir, o.Custom); err != nil {
			return err
		}
	}
	if err := o.sharePolicy(s.Nodes...); err != nil {
		return err
	}
	if err := o.awaitOwnNames(ctx, &common); err != nil || ctx.Err() != nil {
		return err
	}
	stop, err := o.startProcessTasks(&common, routes.Probes{Host: m})
	if err != nil {
		return err
	}
	defer stop()
	if m.gossip, err = o.startGossip(&common, o.machineGossipOptions(ctx, s)); err != nil {
		return err
	}
	defer stopGossip(m.gossip)
	if o.hasOldDirectories(s.Nodes...) {
		if err := o.checkBeforeOpening(ctx, s.Nodes[0], m.gossip); err != nil {
			return err
		}
	}
	return m.runNodes(ctx)
}

// takeMachineDirectory locks --data. It refuses the directory of a single node: the machine would not use that node's
// files, and would appear to have lost its disks.
func (o Options) takeMachineDirectory(ctx context.Context, dir string, s *config.Settings) (wal.Unlocker, error) {
	lock, err := o.lockDirectory(ctx, dir, s)
	if err != nil {
		return nil, err
	}
	stored, found, err := wal.ReadIdentity(o.Disk, dir)
	if err == nil && !found {
		return lock, nil
	}
	_ = lock.Unlock()
	return nil, fmt.Errorf("%w: --data: %s is the directory of a single node (%s), and was not changed: give the "+
		"machine a new directory, and add it with paxosctl member add",
		ErrUsage, dir, cmp.Or(string(stored.Node), fmt.Sprint(err)))
}

// runNodes runs all nodes until ctx ends or one of them fails, and then stops them in order.
func (m *Machine) runNodes(ctx context.Context) error {
	ctx, fail := context.WithCancel(ctx)
	defer fail()
	stops := map[paxos.RoleName]func() error{}
	for _, s := range m.settings.Nodes {
		nodeCtx, stop := context.WithCancel(context.Background())
		ended := make(chan error, 1)
		stops[s.Role] = func() error { stop(); return <-ended }
		go func() {
			err := m.runNode(nodeCtx, s)
			if ended <- err; err != nil {
				fail()
			}
		}()
	}
	if m.settings.Alone {
		m.options.Log.Warn("this cluster has one machine, and survives no lost disk: use it for development only")
		m.initialiseAlone(ctx)
	}
	<-ctx.Done()
	var first error
	for _, role := range stopOrder {
		if stop := stops[role]; stop != nil {
			first = cmp.Or(first, stop())
		}
	}
	return first
}

// runNode runs one node. Its error ends the process.
func (m *Machine) runNode(ctx context.Context, s *config.Settings) error {
	o := m.options
	o.Log = o.Log.WithField("node", string(s.ID))
	err := runNode(ctx, s, o, m)
	if _, learnerOnly := errors.AsType[learnerError](err); learnerOnly && len(m.settings.Nodes) > 1 {
		o.Log.WithError(err).Error("the learner has stopped; the machine's other nodes continue")
		if m.OnLearnerStop != nil {
			defer m.OnLearnerStop(err)
		}
		m.mu.Lock()
		defer m.mu.Unlock()
		m.learnerStopCause = err.Error()
		return nil
	}
	if err != nil {
		return fmt.Errorf("%s: %w", s.ID, err)
	}
	return nil
}

// learnerStopped reports whether the learner has stopped while the other nodes continue.
func (m *Machine) learnerStopped() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.learnerStopCause != ""
}

// learnerError stops a machine's learner, but not its other nodes: the learner has found a broken invariant, or refuses
// its directory. Such an error recurs at every start, perhaps on all machines, so it must not stop the acceptor too.
type learnerError struct{ error }

func (e learnerError) Unwrap() error { return e.error }

// asLearnerError wraps err in a learnerError, if this node is the learner of a machine. It does not wrap an I/O error
// or a full disk, which end the whole process, during the start as well as later.
func (r *instance) asLearnerError(err error) error {
	if err == nil || r.machine == nil || r.settings.Role != paxos.LearnerRole {
		return err
	}
	if (errors.Is(err, syscall.EIO) || wal.NoSpace(err)) && !errors.As(err, new(*learner.MachineError)) {
		return err
	}
	return learnerError{err}
}

// keeperError is like asLearnerError for an error of the snapshot keeper. Such an error counts as a disk error unless
// the state machine caused it.
func (r *instance) keeperError(err error) error {
	if errors.As(err, new(*learner.MachineError)) && r.machine != nil {
		return learnerError{err}
	}
	return err
}

// register connects a node to the machine's other nodes, before it serves. The node calls leave when it has stopped.
func (m *Machine) register(r *instance, server *routes.Server) (leave func()) {
	role := r.settings.Role
	m.hubs.Join(r.hub, server.Offer)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.serving[role] = servingNode{r, server}
	return func() {
		m.hubs.Leave(r.hub)
		m.mu.Lock()
		defer m.mu.Unlock()
		delete(m.serving, role)
	}
}

// node returns the node of a role, if it serves.
func (m *Machine) node(role paxos.RoleName) (n servingNode, serves bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	n, serves = m.serving[role]
	return n, serves
}

// Nodes implements routes.Host.
func (m *Machine) Nodes() []routes.HostNode {
	m.mu.Lock()
	defer m.mu.Unlock()
	var list []routes.HostNode
	for _, s := range m.settings.Nodes {
		n := routes.HostNode{ID: s.ID, Role: s.Role, Server: m.serving[s.Role].server}
		if s.Role == paxos.LearnerRole {
			n.Stopped = m.learnerStopCause
		}
		list = append(list, n)
	}
	return list
}

// IsAlone implements routes.Host.
func (m *Machine) IsAlone() bool { return m.settings.Alone }

// Metrics implements routes.Host.
func (m *Machine) Metrics() *metrics.Page { return m.metrics }

func (m *Machine) metricSets() (sets []*metrics.Set) {
	for _, role := range paxos.Roles() {
		if n, serves := m.node(role); serves {
			sets = append(sets, n.meter.set)
		}
	}
	return sets
}
