package routes

import (
	"context"
	"errors"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"paxos/acceptor"
	"paxos/client/api"
	"paxos/client/session"
	"paxos/gossip"
	"paxos/internal/base/metrics"
	"paxos/internal/base/tuning"
	"paxos/internal/http/http1"
	"paxos/internal/http/httpbase"
	"paxos/internal/http/httpio"
	"paxos/internal/node"
	"paxos/internal/node/transport"
	"paxos/internal/rsm"
	"paxos/internal/security/tlsnet"
	"paxos/paxos"
	"paxos/proposer"
)

// Parts are what a server serves. Exactly one role is set (a learner in serve.Node). Only the loop may touch the role
// and Machine.
type Parts struct {
	*httpio.Endpoint
	EndLife        func() // ends Life
	Hub            *transport.Hub
	Identity       *tlsnet.Identity // nil for no TLS
	EdgeIdentity   *tlsnet.Identity // of a front end with a certificate of its own; nil for none
	Gossip         *gossip.Gossip
	Version        string
	Metrics        *metrics.Set
	MetricsHandler *metrics.Page // of Metrics, once it is complete
	Guard          *httpbase.Guard
	Faults         *httpbase.Faults
	Host           Host // nil if the process has one node
	Rules          rsm.Rules

	Acceptor *acceptor.Acceptor
	Proposer *proposer.Proposer
	Session  *session.Session
	Machine  node.Machine // of a learner

	// These are nil at a node without a disk. Leave and Join are the steps of a recovery.
	Starts func() uint64
	Disk   func() *api.Disk
	Leave  func(context.Context) error
	Join   func(cluster paxos.ClusterID, store paxos.StoreID)

	// These are a learner's: its disk, what it knows of the cluster's version, and how to raise that without waiting.
	LearnerDisk    *node.LearnerDisk
	ClusterVersion func() *api.ClusterVersion
	RaiseVersion   func(context.Context) (api.ClusterVersion, error)
}

// Server answers a node's HTTP.
type Server struct {
	*httpio.Endpoint
	Router *Router
	HTTP   *http.Server
	Fast   *http1.Listener // accepts the connections, and hands them over to HTTP

	parts      *Parts
	frontend   Frontend
	role       paxos.Role
	stamp      paxos.Stamp
	ready      atomic.Bool               // a learner or client service could take its part once
	count      atomic.Pointer[voteCount] // of an acceptor
	witness    *acceptor.Witness         // of an acceptor
	installing *semaphore.Weighted       // held while a learner receives and saves a state
}

// HTTP limits that are nobody's to tune.
const (
	headerTimeout = 5 * time.Second
	bodyTimeout   = 30 * time.Second
	fastTimeout   = time.Second      // the part of these two that the fast path may use
	idleTimeout   = 12 * time.Minute // longer than load balancers keep what they may still send into: up to 10 min
	lastTimeout   = 200 * time.Millisecond
	stuckAfter    = 10 * time.Second // a loop that did not turn for so long
)

// New returns a server. frontend may be nil. Call New before the loop runs.
func New(p *Parts, frontend Frontend) *Server {
	if frontend == nil {
		frontend = noFrontend{p}
	}
	s := &Server{Endpoint: p.Endpoint, parts: p, frontend: frontend, stamp: p.Settings.Seeds().Stamp(),
		installing: semaphore.NewWeighted(1)}
	s.count.Store(&voteCount{confirmed: p.Acceptor == nil || p.Acceptor.Status().Standing != paxos.Member})
	switch {
	case p.Acceptor != nil:
		s.role = p.Acceptor
	case p.Proposer != nil:
		s.role = p.Proposer
	case p.Learner != nil:
		s.role = p.Learner
	default:
		s.role = p.Session
	}
	httpio.Quietly(func() { s.Router = s.routes() })
	s.Fast = s.newListener()
	s.HTTP = &http.Server{
		Handler:           s.Router.Engine,
		ReadHeaderTimeout: headerTimeout,
		ReadTimeout:       bodyTimeout,
		IdleTimeout:       idleTimeout,
		MaxHeaderBytes:    httpbase.FewBytes,
		ErrorLog:          p.Faults.Logger(),
		ConnState:         s.Fast.ConnState,
		ConnContext:       httpio.WithPeer,
	}
	if p.Settings.FastPath { // the fast path may have used fastTimeout of each limit
		s.HTTP.ReadHeaderTimeout -= fastTimeout
		s.HTTP.ReadTimeout -= fastTimeout
	}
	s.HTTP.RegisterOnShutdown(p.EndLife)
	return s
}

// Serve answers on the listener until Shutdown.
func (s *Server) Serve(l net.Listener) error {
	var running sync.WaitGroup
	defer running.Wait()
	running.Go(func() { s.catchUp(s.Life) })
	if s.parts.Acceptor != nil {
		running.Go(func() { s.followCount(s.Life) })
	}
	running.Go(func() { s.Fast.Serve(httpbase.LimitConnections(l, s.Settings.MaxConnections)) })
	err := s.HTTP.Serve(s.Fast)
	// Shutdown may close the listener a moment before net/http hears of it.
	if errors.Is(err, http.ErrServerClosed) || errors.Is(err, net.ErrClosed) {
		return nil
	}
	return err
}

// Shutdown lets requests finish until ctx ends. Then it stops the loop, so that those that still wait are answered
// (that their outcome is unknown), and closes what is left.
func (s *Server) Shutdown(ctx context.Context, stopLoop func()) {
	wait := func(ctx context.Context) error {
		drained := make(chan error, 1)
		go func() { drained <- s.Fast.Shutdown(ctx) }()
		err := s.HTTP.Shutdown(ctx)
		s.parts.EndLife()
		return errors.Join(err, s.frontend.WaitForStreams(ctx), <-drained)
	}
	err := wait(ctx)
	stopLoop()
	if err != nil {
		last, cancel := context.WithTimeout(context.Background(), lastTimeout)
		_ = wait(last)
		cancel()
		s.Fast.Abort()
		_ = s.HTTP.Close()
		s.frontend.CutStreams()
	}
}

// newListener returns the listener in front of net/http. It does the TLS handshakes, and with --fast-path it answers
// the requests of the frontend.
func (s *Server) newListener() *http1.Listener {
	options := http1.Options{
		AllowHost:      s.parts.Guard.AllowsHost,
		OnPanic:        s.parts.Faults.Panicked,
		OnAcceptError:  s.parts.Faults.AcceptFailed,
		FirstTimeout:   headerTimeout,
		IdleTimeout:    idleTimeout,
		ReadTimeout:    fastTimeout,
		WriteTimeout:   s.PartTimeout,
		MaxBodyBytes:   httpio.FastBytes,
		KeepHandedOver: !tuning.Has(s.Settings.Tuning, tuning.Connections),
	}
	if s.parts.Identity != nil {
		options.Secure = s.secure
	}
	if s.Settings.FastPath {
		options.Route = s.frontend.FastRouter(s.Router)
	}
	return http1.New(options)
}
