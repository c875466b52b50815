package replica

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"

	"github.com/sirupsen/logrus"

	"paxos/gossip"
	"paxos/internal/node"
	"paxos/internal/node/assembly"
	"paxos/internal/node/routes"
	"paxos/internal/node/serve"
	"paxos/internal/rsm"
	"paxos/internal/rsm/custom"
	"paxos/internal/security/tlsnet"
	"paxos/paxos"
)

// service is the replica's state in one of its four nodes, for one run of that node. It implements assembly.Service.
type service struct {
	*serve.Node
	replica   *Replica
	server    *routes.Server
	role      routes.Role
	machine   *custom.Machine               // of the learner
	proposals *serve.Gatherer[*proposal]    // of the client service
	reads     *serve.Gatherer[*pendingRead] // of the learner
	readPool  sync.Pool                     // of *pendingRead
	gossip    *gossip.Gossip

	isResumed bool        // the DiskMachine had applied commands when the learner started
	hasState  atomic.Bool // the learner may serve stale reads; see checkState
}

// application implements assembly.Application and assembly.Opener.
type application struct{ *Replica }

func (a application) IsOpen() bool { return a.isOpen.Load() }

func (a application) Rules() rsm.Rules { return custom.Rules(a.settings.MaxValueBytes) }

func (a application) NewMachine(disk *node.LearnerDisk, _ *logrus.Entry) node.Machine {
	return custom.New(a.machineGuard, custom.Config{
		Options:        rsm.Options{SnapshotBytes: a.settings.SnapshotBytes, SnapshotSlots: a.settings.SnapshotSlots},
		Initial:        a.initialState(disk),
		OldestSnapshot: func() paxos.Slot { return disk.Keeper.Stats().Previous },
	})
}

func (a application) Start(n assembly.Node) (assembly.Service, error) {
	machine, isLearner := n.Machine.(*custom.Machine)
	if isLearner {
		if err := machine.Start(); err != nil {
			return nil, err
		}
		n.Metrics.Counter("paxos_slow_calls_total", "Calls of the state machine that took more than a second.",
			func() float64 { return float64(a.slowCalls.Load()) })
	}
	return &service{Node: n.Node, replica: a.Replica, machine: machine, role: n.Role, gossip: n.Links.Gossip,
		isResumed: isLearner && machine.Index() > 0}, nil
}

// Run publishes this node in the Replica, so that the replica's methods can use it, and withdraws it when the node
// begins to stop. A learner also sets hasState as soon as it can, in the background.
func (s *service) Run(ctx context.Context, server *routes.Server) {
	r := s.replica
	s.server, s.proposals = server, serve.NewGatherer(s.Node, s.appendBundles, serve.RefuseSubmit)
	s.reads = serve.NewGatherer(s.Node, s.appendReads, refuseReads)
	byRole := map[paxos.RoleName]*atomic.Pointer[service]{
		paxos.ClientRole: &r.client, paxos.LearnerRole: &r.learner, paxos.AcceptorRole: &r.acceptor}
	if current := byRole[s.Settings.Role]; current != nil {
		current.Store(s)
		var priming sync.WaitGroup
		defer priming.Wait()
		if s.machine != nil { // so that the first stale read need not wait for the loop
			priming.Go(func() { _ = s.Loop.Await(ctx, func() bool { return s.noteState() == nil }) })
		}
		s.checkNotAhead(ctx)
		<-ctx.Done()
		current.Store(nil)
	}
}

// checkNotAhead fails the replica if its DiskMachine still has more commands than the log when the learner has caught
// up.
func (s *service) checkNotAhead(ctx context.Context) {
	if s.machine == nil {
		return
	}
	replayed := func() bool { return !s.machine.Replaying() || s.Learner.Status().CaughtUp }
	if s.Loop.Await(ctx, replayed) == nil {
		if err := s.machine.ReadCaughtUp(ctx, func() {}); errors.Is(err, custom.ErrAhead) {
			s.replica.log.Error(err)
			s.replica.fail(&MachineError{Method: "Receipts", Err: err})
		}
	}
}

func (s *service) Close() {
	if s.machine != nil {
		s.machine.Stop()
	}
}

func (*service) Frontend() routes.Frontend              { return nil }
func (*service) Identity() *tlsnet.Identity             { return nil }
func (*service) Shutdown(context.Context) (wait func()) { return func() {} }
