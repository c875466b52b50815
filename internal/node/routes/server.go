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
	"paxos/internal/node/httpio"
	"paxos/internal/node/transport"
	"paxos/paxos"
)

// Links holds the parts with which a node finds and reaches the other nodes.
type Links struct {
	Hub    *transport.Hub
	Gossip *gossip.Gossip
}

// Port holds the parts of a node's HTTP port that do not depend on its role.
type Port struct {
	Frontend Frontend // nil if the state machine has no routes
	Host     Host     // nil if the process has one node
	Guard    *httpio.Guard
	Faults   *httpio.Faults
	Metrics  *metrics.Page
	Version  string // of the program
	EndLife  func() // cancels the context serve.Node.Life
}

// Server serves a node's HTTP port.
type Server struct {
	*httpio.Endpoint
	Router *Router
	HTTP   *http.Server

	role  Role
	links Links
	port  Port
	// stamp is a hash of the acceptors in the settings. A sender's stamp is compared with it.
	stamp      paxos.Stamp
	ready      atomic.Bool                // a learner or client service has been ready once
	voteStatus atomic.Pointer[voteStatus] // of an acceptor
	witness    *acceptor.Witness          // of an acceptor
	installing *semaphore.Weighted        // held while a learner receives and saves a state
	replica    replicaMachine             // of a replica's learner; otherwise nil
	wasReady   atomic.Bool                // a replica's learner could serve reads after its last turn
}

// HTTP limits that are not configurable.
const (
	headerTimeout = 5 * time.Second
	bodyTimeout   = 30 * time.Second
	idleTimeout   = 12 * time.Minute // load balancers may reuse an idle connection for up to 10 min
	// finalTimeout is how long Shutdown still waits for requests after it has stopped the loop.
	finalTimeout = 200 * time.Millisecond
	stuckAfter   = 10 * time.Second // a loop without a turn for this long is stuck
)

// New returns a server. Call it before the loop runs.
func New(e *httpio.Endpoint, role Role, links Links, port Port) *Server {
	if port.Frontend == nil {
		port.Frontend = noFrontend{e}
	}
	s := &Server{Endpoint: e, role: role, links: links, port: port, stamp: e.Settings.Seeds().Stamp(),
		installing: semaphore.NewWeighted(1)}
	s.replica, _ = role.Machine.(replicaMachine)
	s.voteStatus.Store(&voteStatus{confirmed: role.Acceptor == nil || role.Acceptor.Status().Standing != paxos.Member})
	httpio.WithReleaseMode(func() { s.Router = s.routes() })
	s.HTTP = &http.Server{
		Handler:           s.Router.Engine,
		ReadHeaderTimeout: headerTimeout,
		ReadTimeout:       bodyTimeout,
		IdleTimeout:       idleTimeout,
		MaxHeaderBytes:    httpio.SmallRequestBytes,
		ErrorLog:          port.Faults.Logger(),
		ConnContext:       httpio.WithConn,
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
		running.Go(func() { s.trackVoteStatus(s.Life) })
	}
	if s.replica != nil {
		running.Go(func() { s.followReadiness(s.Life) })
	}
	conns, failure := httpio.NewQueue(), make(chan error, 1)
	accepting, stop := context.WithCancel(context.Background())
	go func() { failure <- s.accept(accepting, l, conns) }()
	_ = s.HTTP.Serve(conns) // it returns when the queue is closed: by Shutdown, or by accept
	stop()
	return <-failure
}

// accept puts the connections of l into a queue, after their TLS handshakes. It closes the queue when it returns.
func (s *Server) accept(ctx context.Context, l net.Listener, conns *httpio.Queue) error {
	defer conns.Close()
	opener := httpio.Opener{FirstBytes: 1, Timeout: headerTimeout}
	if s.links.Hub.Dialer.Identity != nil {
		opener.Secure = s.secure
	}
	l = httpio.LimitConnections(l, httpio.ConnectionLimits{MaxOpen: s.Settings.MaxConnections, Budget: s.Budget})
	return httpio.AcceptEach(ctx, l, s.port.Faults.AcceptFailed, func(raw net.Conn) {
		if c, err := opener.Open(ctx, raw); err == nil {
			conns.Put(c)
		}
	})
}

// Shutdown lets requests finish until ctx ends. Then it stops the loop, so that requests that still wait are told that
// their outcome is unknown. Finally it closes the remaining connections.
func (s *Server) Shutdown(ctx context.Context, stopLoop func()) {
	wait := func(ctx context.Context) error {
		err := s.HTTP.Shutdown(ctx)
		s.port.EndLife()
		return errors.Join(err, s.port.Frontend.WaitForStreams(ctx))
	}
	err := wait(ctx)
	stopLoop()
	if err != nil {
		last, cancel := context.WithTimeout(context.Background(), finalTimeout)
		_ = wait(last)
		cancel()
		_ = s.HTTP.Close()
		s.port.Frontend.CutStreams()
	}
}
