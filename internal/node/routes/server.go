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
	"paxos/gossip"
	"paxos/internal/base/metrics"
	"paxos/internal/base/tuning"
	"paxos/internal/http/http1"
	"paxos/internal/node/httpbase"
	"paxos/internal/node/httpio"
	"paxos/internal/node/transport"
	"paxos/paxos"
)

// Links are how a node finds and reaches the other nodes.
type Links struct {
	Hub    *transport.Hub
	Gossip *gossip.Gossip
}

// Port is what a node's HTTP port has besides the routes of its role.
type Port struct {
	Frontend Frontend // nil if the state machine has no routes
	Host     Host     // nil if the process has one node
	Guard    *httpbase.Guard
	Faults   *httpbase.Faults
	Metrics  *metrics.Page
	Version  string // of the program
	EndLife  func() // ends serve.Node.Life
}

// Server answers a node's HTTP.
type Server struct {
	*httpio.Endpoint
	Router *Router
	HTTP   *http.Server
	Fast   *http1.Listener // accepts the connections, and hands them over to HTTP

	role       Role
	links      Links
	port       Port
	stamp      paxos.Stamp
	ready      atomic.Bool               // a learner or client service could take its part once
	count      atomic.Pointer[voteCount] // of an acceptor
	witness    *acceptor.Witness         // of an acceptor
	installing *semaphore.Weighted       // held while a learner receives and saves a state
	program    program                   // of a replica's learner; otherwise nil
	wasReady   atomic.Bool               // see followReadiness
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

// New returns a server. Call it before the loop runs.
func New(e *httpio.Endpoint, role Role, links Links, port Port) *Server {
	if port.Frontend == nil {
		port.Frontend = noFrontend{e}
	}
	s := &Server{Endpoint: e, role: role, links: links, port: port, stamp: e.Settings.Seeds().Stamp(),
		installing: semaphore.NewWeighted(1)}
	s.program, _ = role.Machine.(program)
	s.count.Store(&voteCount{confirmed: role.Acceptor == nil || role.Acceptor.Status().Standing != paxos.Member})
	httpio.Quietly(func() { s.Router = s.routes() })
	s.Fast = s.newListener()
	s.HTTP = &http.Server{
		Handler:           s.Router.Engine,
		ReadHeaderTimeout: headerTimeout,
		ReadTimeout:       bodyTimeout,
		IdleTimeout:       idleTimeout,
		MaxHeaderBytes:    httpbase.FewBytes,
		ErrorLog:          port.Faults.Logger(),
		ConnState:         s.Fast.ConnState,
		ConnContext:       httpio.WithPeer,
	}
	if s.Settings.FastPath { // the fast path may have used fastTimeout of each limit
		s.HTTP.ReadHeaderTimeout -= fastTimeout
		s.HTTP.ReadTimeout -= fastTimeout
	}
	s.HTTP.RegisterOnShutdown(port.EndLife)
	return s
}

// Serve answers on the listener until Shutdown.
func (s *Server) Serve(l net.Listener) error {
	var running sync.WaitGroup
	defer running.Wait()
	running.Go(func() { s.catchUp(s.Life) })
	if s.role.Acceptor != nil {
		running.Go(func() { s.followCount(s.Life) })
	}
	if s.program != nil {
		running.Go(func() { s.followReadiness(s.Life) })
	}
	limits := httpbase.ConnectionLimits{Most: s.Settings.MaxConnections, Budget: s.Budget}
	running.Go(func() { s.Fast.Serve(httpbase.LimitConnections(l, limits)) })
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
		s.port.EndLife()
		return errors.Join(err, s.port.Frontend.WaitForStreams(ctx), <-drained)
	}
	err := wait(ctx)
	stopLoop()
	if err != nil {
		last, cancel := context.WithTimeout(context.Background(), lastTimeout)
		_ = wait(last)
		cancel()
		s.Fast.Abort()
		_ = s.HTTP.Close()
		s.port.Frontend.CutStreams()
	}
}

// newListener returns the listener in front of net/http. It does the TLS handshakes, and with --fast-path it answers
// the requests of the frontend.
func (s *Server) newListener() *http1.Listener {
	options := http1.Options{
		AllowHost:      s.port.Guard.AllowsHost,
		CheckAllHosts:  s.port.Guard.ChecksAll,
		OnPanic:        s.port.Faults.Panicked,
		OnAcceptError:  s.port.Faults.AcceptFailed,
		FirstTimeout:   headerTimeout,
		IdleTimeout:    idleTimeout,
		ReadTimeout:    fastTimeout,
		WriteTimeout:   s.PartTimeout,
		MaxBodyBytes:   httpio.FastBytes,
		Budget:         s.Budget,
		KeepHandedOver: !tuning.Has(s.Settings.Tuning, tuning.Connections),
	}
	if s.links.Hub.Dialer.Identity != nil {
		options.Secure = s.secure
	}
	if s.Settings.FastPath {
		options.Route = s.port.Frontend.FastRouter(s.Router)
	}
	return http1.New(options)
}
