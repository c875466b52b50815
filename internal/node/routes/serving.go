package routes

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	"paxos/internal/base/sleep"
	"paxos/internal/node/httpio"
	"paxos/internal/node/serve"
	"paxos/internal/session"
	"paxos/paxos"
	"paxos/proposer"
)

// WriteStatus says whether a process serves writes. All health reports derive from it: /health, /machine/readyz, the
// reports to systemd, and the status in etcd's and Consul's APIs. It is based on the protocol's messages, never on
// gossip. A full disk is not an obstacle, because users must still be able to delete keys.
type WriteStatus struct {
	Obstacle string       // why writes fail, or ""
	Leader   paxos.NodeID // "" if there is an obstacle
	// Partial is set if the process has only a learner. No leader sends messages to a learner, so the process may not
	// notice an obstacle.
	Partial bool
	// QuorumHasRoom is set if a client service knows of a quorum that has room on its disks.
	QuorumHasRoom bool

	// withLearner is set if the only obstacle is that no learner reports. It is the status to use if a learner turns
	// out to be applying commands (see JudgeUnderLoad).
	withLearner *WriteStatus
}

const (
	// statusTimeout is how long a loop may take to answer. It is less than the timeouts of probes and of paxosctl.
	statusTimeout = time.Second
	// silentElections is the number of election timeouts without a leader after which an acceptor reports an obstacle.
	// An ordinary failover takes fewer.
	silentElections = 5
)

// reportingRoles lists the roles, starting with the role that sees most of a write's path. A machine's write status
// comes from the first of these roles that it runs.
var reportingRoles = []paxos.RoleName{paxos.ClientRole, paxos.AcceptorRole, paxos.ProposerRole, paxos.LearnerRole}

// Judge returns the write status of this node's process. It must not be called from a node's loop.
func (s *Server) Judge(ctx context.Context) WriteStatus {
	if s.port.Host != nil {
		return HostHealth{s.port.Host}.Judge(ctx)
	}
	return s.roleWriteStatus(ctx)
}

// ReportingNode returns the node whose write status stands for the machine.
func (h HostHealth) ReportingNode() HostNode {
	return slices.MinFunc(h.Nodes(), func(a, b HostNode) int {
		return slices.Index(reportingRoles, a.Role) - slices.Index(reportingRoles, b.Role)
	})
}

// Judge returns the machine's write status.
func (h HostHealth) Judge(ctx context.Context) WriteStatus {
	n := h.ReportingNode()
	if n.Server == nil {
		return WriteStatus{Obstacle: fmt.Sprintf("%s does not run yet", n.ID)}
	}
	return n.Server.roleWriteStatus(ctx)
}

func (s *Server) roleWriteStatus(ctx context.Context) WriteStatus {
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	result := make(chan WriteStatus, 1)
	if s.Loop.Inspect(ctx, func() { result <- s.writeStatusInLoop() }) != nil {
		return WriteStatus{Obstacle: fmt.Sprintf("the loop of %s does not respond", s.Settings.ID)}
	}
	return <-result
}

// writeStatusInLoop derives the write status from what the node's role knows. It must be called in the loop.
func (s *Server) writeStatusInLoop() WriteStatus {
	var leader paxos.NodeID
	switch p := s.role; {
	case s.role.Core().Header().Cluster.IsZero():
		return WriteStatus{Obstacle: noCluster + s.strangerAtSeed()}
	case s.IsIsolated():
		return WriteStatus{Obstacle: fmt.Sprintf("%s %s", s.Settings.ID, paxos.IsIsolated)}
	case p.Session != nil:
		contact := p.Session.Status().Contact
		serving := WriteStatus{Leader: contact.Leader, QuorumHasRoom: !contact.Full}
		if contact.Problem == session.NoLearner {
			return WriteStatus{Obstacle: contact.Why(), withLearner: new(serving)}
		} else if !contact.OK() {
			return WriteStatus{Obstacle: contact.Why()}
		}
		return serving
	case p.Learner != nil:
		return WriteStatus{Partial: true}
	case p.Proposer != nil:
		leader = p.Proposer.Status().Leader
	default:
		// A leader that loses its quorum stops its heartbeats.
		if a := p.Acceptor.Status(); int(a.Silent) < s.Settings.Ticks(silentElections*s.Settings.Election) {
			leader = a.Led.Proposer
		}
	}
	if leader == "" {
		return WriteStatus{Obstacle: fmt.Sprintf("%s hears of no leader", s.Settings.ID)}
	}
	return WriteStatus{Leader: leader}
}

// Err returns the obstacle as a problem, or nil.
func (j WriteStatus) Err() error {
	if j.Obstacle == "" {
		return nil
	}
	return httpio.NewProblem("unavailable", http.StatusServiceUnavailable, "writes fail here: "+j.Obstacle,
		"paxosctl explain says what helps; a new cluster needs paxosctl init")
}

// awaitsInit reports whether a majority of the initial acceptors answer the machine's proposer, and none of them
// belongs to a cluster. The machine's own empty disk would not prove that there is no cluster, because it may have
// replaced a lost disk.
func (h HostHealth) awaitsInit(ctx context.Context) bool {
	nodes := h.Nodes()
	i := slices.IndexFunc(nodes, func(n HostNode) bool { return n.Role == paxos.ProposerRole && n.Server != nil })
	if i < 0 {
		return false
	}
	s, found := nodes[i].Server, make(chan proposer.Status, 1)
	if s.Inspect(ctx, func() { found <- s.role.Proposer.Status() }) != nil {
		return false
	}
	status, blank := <-found, 0
	for _, seen := range status.Acceptors {
		switch {
		case !seen.Heard:
		case seen.Standing != paxos.Blank.String() && seen.Standing != paxos.Forming.String():
			return false
		case seen.SilentMillis < paxos.Number((silentElections * s.Settings.Election).Milliseconds()):
			blank++
		}
	}
	return status.Cluster.IsZero() && blank >= status.Needed
}

// A learner applies all chosen commands in one turn of its loop. With a replica's own state machine that may take
// seconds, during which the learner neither responds nor reports. Such a learner counts as healthy while it makes
// progress, unless its turn has lasted for stuckAfter.

// replicaMachine is the state machine of a program that embeds a replica.
type replicaMachine interface {
	// Progress returns a number that grows with each applied command. Any goroutine may call it.
	Progress() uint64
	// Index returns the number of commands in the state.
	Index() uint64
}

const progressEvery = 10 * time.Millisecond

// followReadiness records after each turn whether the learner is a ready member, until ctx ends.
func (s *Server) followReadiness(ctx context.Context) {
	_ = s.Loop.Await(ctx, func() bool {
		s.wasReady.Store(s.Behind() == "" && s.Learner.Doubt() == "")
		return false
	})
}

// mayBeBusy reports whether this is a replica's learner that was ready, so that a long turn may be the only reason why
// it does not respond.
func (s *Server) mayBeBusy() bool {
	return s.wasReady.Load() && s.ready.Load() && s.Life.Err() == nil && s.Loop.Idle() <= stuckAfter && !s.IsIsolated()
}

// awaitProgress waits until a learner that mayBeBusy applies a command or ends a turn. It reports whether that
// happened, and the learner is still ready.
func (s *Server) awaitProgress(ctx context.Context) bool {
	if !s.mayBeBusy() {
		return false
	}
	progress := func() uint64 { return s.replica.Progress() + s.Loop.Counts().Turns.Load() }
	before := progress()
	limited, cancel := context.WithTimeout(ctx, progressEvery)
	defer cancel()
	responds := s.Loop.Inspect(limited, func() {}) == nil // an idle loop has no turns, so wake it
	for !responds && progress() == before && s.mayBeBusy() {
		if !sleep.For(ctx, progressEvery) {
			return false
		}
	}
	return s.mayBeBusy()
}

// JudgeUnderLoad is like Judge. But if the only obstacle is a replica's silent learner, it waits to see whether that
// learner is applying commands.
func (h HostHealth) JudgeUnderLoad(ctx context.Context) WriteStatus {
	j, nodes := h.Judge(ctx), h.Nodes()
	i := slices.IndexFunc(nodes, func(n HostNode) bool { return n.Server != nil && n.Server.replica != nil })
	if i < 0 {
		return j
	}
	s, end := nodes[i].Server, time.Now().Add(stuckAfter)
	for before := s.replica.Progress(); j.withLearner != nil && s.mayBeBusy(); j = h.Judge(ctx) {
		if s.replica.Progress() != before {
			return *j.withLearner
		}
		if time.Now().After(end) || !sleep.For(ctx, progressEvery) {
			break
		}
	}
	return j
}

// inspectWhileBusy calls f in the loop. It waits beyond the request timeout while a replica's state machine is busy.
func (s *Server) inspectWhileBusy(ctx context.Context, f func()) error {
	ctx, cancel := sleep.Limit(ctx, s.Settings.RequestTimeout, s.IsBusy)
	defer cancel()
	if err := s.Loop.Inspect(ctx, f); err != nil {
		return s.Stuck(fmt.Errorf("%w: %w", serve.ErrIdle, cmp.Or(context.Cause(ctx), err)))
	}
	return nil
}
