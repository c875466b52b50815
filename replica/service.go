package replica

import (
	"context"
	"sync/atomic"

	"paxos/internal/base/metrics"
	"paxos/internal/node"
	"paxos/internal/node/assembly"
	"paxos/internal/node/routes"
	"paxos/internal/node/serve"
	"paxos/internal/rsm"
	"paxos/internal/rsm/custom"
	"paxos/paxos"
)

// service is the replica's part of one life of one of its four nodes. It implements assembly.Service.
type service struct {
	*routes.Parts
	replica   *Replica
	server    *routes.Server
	machine   *custom.Machine            // of the learner
	proposals *serve.Gatherer[*proposal] // of the client service
}

// newService is an assembly.Application.
func (r *Replica) newService(p *routes.Parts) (assembly.Service, error) {
	p.Rules = custom.Rules(p.Settings.MaxValueBytes)
	return &service{Parts: p, replica: r}, nil
}

func (s *service) NewMachine() node.Machine {
	s.machine = custom.New(s.replica.guard,
		rsm.Options{SnapshotBytes: s.Settings.SnapshotBytes, SnapshotSlots: s.Settings.SnapshotSlots})
	return s.machine
}

func (s *service) AddMetrics(*metrics.Group) {
	if s.machine != nil {
		s.Metrics.Counter("paxos_slow_calls_total", "Calls of the state machine that took more than a second.",
			func() float64 { return float64(s.replica.slow.Load()) })
	}
}

// Run lets the replica's methods use this node until it begins to stop.
func (s *service) Run(ctx context.Context, server *routes.Server) {
	r := s.replica
	s.server, s.proposals = server, serve.NewGatherer(s.Node, s.appendBundles, serve.RefuseSubmit)
	byRole := map[paxos.RoleName]*atomic.Pointer[service]{
		paxos.ClientRole: &r.client, paxos.LearnerRole: &r.learner, paxos.AcceptorRole: &r.acceptor}
	if current := byRole[s.Settings.Role]; current != nil {
		current.Store(s)
		<-ctx.Done()
		current.Store(nil)
	}
}

func (*service) Start() (routes.Frontend, error)        { return nil, nil }
func (*service) HoldsRaise(paxos.Number) bool           { return false }
func (*service) Shutdown(context.Context) (wait func()) { return func() {} }
func (*service) Close()                                 {}
