package assembly

import (
	"context"
	"fmt"
	"time"

	"paxos/internal/audit"
	"paxos/internal/base/metrics"
	"paxos/internal/base/random"
	"paxos/internal/node"
	"paxos/internal/node/httpio"
	"paxos/internal/node/routes"
	"paxos/internal/node/serve"
	"paxos/internal/node/transport"
	"paxos/internal/security/tlsnet"
	"paxos/paxos"
)

// build makes the role, its streams and its loop.
func (r *instance) build(ctx context.Context) (err error) {
	newSet := metrics.New
	if r.machine != nil {
		newSet = metrics.NewOfMachine
	}
	r.meter = newNodeMeter(r.settings, newSet)
	r.meter.shared, r.meter.faults.Log = r.machine != nil, r.Log
	if err := r.beginTrace(); err != nil {
		return err
	}
	if r.role, err = r.makeRole(ctx); err != nil {
		return err
	}
	if err := r.buildHub(r.configuration); err != nil {
		return err
	}
	r.hub.Raise(r.versionOnDisk())
	r.loop = r.newLoop()
	return nil
}

// buildHub makes the address book and the hub, which holds the streams to other nodes. known returns the node's
// configuration, or nil.
func (r *instance) buildHub(known func() *paxos.Configuration) error {
	s := r.settings
	fixed, err := s.Addresses()
	if err != nil {
		return err
	}
	r.addresses = newAddressBook(s, fixed, known)
	hub := transport.NewHub(s.ID, s.Seeds().Stamp(), r.addresses, r.Log)
	hub.Dialer = tlsnet.Dialer{Network: r.Network, Cluster: r.lineage, Policy: s.TLS.Policy}
	if r.Custom {
		hub.Protocol = "x-paxos-replica/1"
	}
	if s.TLS.On() {
		hub.Dialer.Identity, err = tlsnet.Open(s.TLS.Files, s.Owner(), func(err error) {
			r.Log.Warnf("keeping the current certificate, because the new files cannot be used: %v", err)
		})
	}
	r.hub = hub
	return err
}

// newLoop returns the loop that runs the node's role. Each message passes the checks in Options.Admit before the role
// sees it. Every with… method wraps the earlier checks in one more, and its comment says why.
func (r *instance) newLoop() *node.Loop {
	opts := node.Options{Role: r.role.Core(), Network: r.hub, Tick: r.settings.Tick,
		Admit: r.withIsolationCheck(r.withStrangerCheck(serve.Admit(r.settings, r.role.Rules, r.configuration))),
		Now:   time.Now, Meter: r.meter}
	if r.disk != nil {
		opts.Store, opts.Admit = r.disk, r.withSpaceCheck(opts.Admit)
	}
	if r.learner != nil {
		opts.Keeper, opts.Admit = r.learner.disk.Keeper, r.learner.withClusterCheck(opts.Admit)
	}
	if own := node.WithOwnDisk(r.role.Machine); own != nil {
		opts.Commit = own.Commit
	}
	if r.machine != nil {
		opts.Admit = r.withLifeRecording(opts.Admit)
	}
	if opts.RestTicks = r.settings.Ticks(r.settings.Heartbeat); r.role.Proposer != nil {
		opts.NeedsTicks = r.role.Proposer.MissesLeader
	} else if r.role.Learner != nil {
		opts.NeedsTicks = r.role.Learner.HasWaitingReads
	}
	if r.trace != nil {
		opts.Tap = r.trace
	}
	return node.New(opts)
}

// connectLives sets up the exchange of lives (each disk's counts of starts and records, which reveal clones) in the
// hub's handshakes. An acceptor supplies the lives that it has stored, and proposers and learners pass them to their
// roles. ctx ends when the loop takes no more messages.
func (r *instance) connectLives(ctx context.Context) {
	switch r.settings.Role {
	case paxos.ProposerRole, paxos.LearnerRole:
		r.hub.Remember = func(life paxos.Remembered) error {
			return r.loop.Submit(ctx, paxos.Envelope{To: r.settings.ID, Message: life})
		}
	case paxos.AcceptorRole:
		if r.hub.Memory = new(transport.LifeStore); r.machine != nil {
			r.hub.Memory = &r.machine.lives
		}
		r.lives = node.NewLivesFile(r.Disk, r.settings.Data)
		stored, err := r.lives.Read()
		if err != nil {
			r.Log.Warnf("ignoring the file lives: %v", err)
		}
		for _, life := range stored {
			r.hub.Memory.Remember(life)
		}
	}
}

// withLifeRecording wraps admit, so that a machine records the disks' lives in the messages that any of its nodes
// receive. Its acceptor thus learns the lives of the other acceptors. An acceptor in a process of its own hears from no
// other acceptor, so it asks the learners instead (see routes.Server.askVoteStatus).
func (r *instance) withLifeRecording(admit func(paxos.Envelope) error) func(paxos.Envelope) error {
	return func(e paxos.Envelope) error {
		err := admit(e)
		if err == nil {
			r.machine.lives.Hear(e, r.configuration())
		}
		return err
	}
}

// newServer starts the application, and returns the server of the node's HTTP port. Gossip must have started.
func (r *instance) newServer(lifetime context.Context, endLifetime func()) (_ *routes.Server, err error) {
	var host routes.Host
	if r.machine != nil {
		host = r.machine
	}
	served := &serve.Node{Settings: r.settings, Loop: r.loop, Started: time.Now(), Life: lifetime,
		Learner: r.role.Learner, Misplaced: r.whyMisplaced, Isolated: r.isIsolated, Budget: r.budget}
	if r.learner != nil {
		served.Busy = r.Busy
		r.loop.AfterTurns(func() { r.learner.disk.Keeper.SetBehind(r.role.Learner.IsKeeperBehind()) })
	}
	if session := r.role.Session; session != nil {
		r.loop.AfterTurns(func() { served.LacksRoom.Store(session.LacksRoom()) })
	}
	n := Node{
		Endpoint: &httpio.Endpoint{Node: served, Log: r.Log, Measures: r.meter.server,
			PartTimeout: httpio.PartTimeout},
		Role:        r.role,
		Links:       routes.Links{Hub: r.hub, Gossip: r.gossip},
		Host:        host,
		Network:     r.Network,
		Guard:       httpio.NewGuard(r.settings),
		Faults:      &r.meter.faults,
		Metrics:     r.meter.set,
		LoopMetrics: r.registerMetrics(),
	}
	if r.service, err = r.Application.Start(n); err != nil {
		return nil, err
	}
	return routes.New(n.Endpoint, n.Role, n.Links, routes.Port{Frontend: r.service.Frontend(), Host: host,
		Guard: n.Guard, Faults: n.Faults, Metrics: n.Metrics.Handler(), Version: r.Version, EndLife: endLifetime}), nil
}

// beginTrace starts this process's trace if a test of real processes has set audit.TraceVariable. Like failpoints, this
// is not a setting: operators do not want a second log as large as the first.
func (r *instance) beginTrace() error {
	dir := r.TraceDir
	if dir == "" {
		return nil
	}
	w, err := audit.Create(dir,
		audit.Start{Node: r.settings.ID, Process: random.ID(), Seeds: r.settings.Seeds(), Started: time.Now()})
	if err != nil {
		return fmt.Errorf("%s: %w", audit.TraceVariable, err)
	}
	r.trace = w
	r.Log.Warnf("tracing this process to %s, for a test", dir)
	return nil
}
