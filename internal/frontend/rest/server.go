package rest

import (
	"context"
	"errors"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sirupsen/logrus"

	"paxos/acceptor"
	"paxos/client"
	"paxos/client/session"
	"paxos/gossip"
	"paxos/internal/cluster/local"
	"paxos/internal/frontend/rest/reads"
	"paxos/internal/frontend/rest/relay"
	"paxos/internal/frontend/rest/streams"
	"paxos/internal/frontend/rest/writes"
	"paxos/internal/http/http1"
	"paxos/internal/http/httpbase"
	"paxos/internal/http/httpio"
	"paxos/internal/node/transport"
	"paxos/internal/page"
	"paxos/internal/security/tlsnet"
	"paxos/internal/store"
	"paxos/internal/store/learners"
	"paxos/internal/store/logins"
	"paxos/kv"
	"paxos/learner"
	"paxos/paxos"
	"paxos/proposer"
)

// Parts are what a server serves. Exactly one of the roles is set, and the machine belongs to the learner; all of
// them are touched in the loop only.
type Parts struct {
	*store.Node
	EndLife  func() // ends Node.Life
	Hub      *transport.Hub
	Identity *tlsnet.Identity // nil for no TLS
	Gossip   *gossip.Gossip
	Log      *logrus.Entry
	Version  string
	Metrics  http.Handler
	Measures httpio.Measures
	Guard    *httpbase.Guard
	Faults   *httpbase.Faults
	Host     Host // nil if the process has one node

	Acceptor *acceptor.Acceptor
	Starts   func() uint64 // of the node's disk; nil if it has none
	Disk     func() *client.Disk
	// DiskCluster is whose disk a learner has, zero if that is not known yet; nil if it has none.
	DiskCluster func() paxos.ClusterID
	// ClusterVersion and RaiseVersion are a learner's: what it knows of the cluster's version, and how to raise that
	// without waiting.
	ClusterVersion func() *client.ClusterVersion
	RaiseVersion   func(context.Context) (client.ClusterVersion, error)
	// Leave and Join are the steps of a recovery at a node with a disk.
	Leave    func(context.Context) error
	Join     func(cluster paxos.ClusterID, store paxos.StoreID)
	Proposer *proposer.Proposer
	Learner  *learner.Learner
	Machine  *kv.Machine
	Session  *session.Session

	Reader   *store.Reader    // of a learner
	Store    *store.Store     // of a client service
	Learners *learners.Client // of a client service
	Logins   *logins.Cache    // of both
	// Listeners are a client service's for etcd and Consul.
	Listeners []client.Listener
	// LocalFaults is nil unless the node belongs to a local cluster.
	LocalFaults *local.Faults
}

// Server answers a node's HTTP.
type Server struct {
	*httpio.Endpoint
	parts   Parts
	role    paxos.Role
	stamp   paxos.Stamp
	router  *router
	http    *http.Server
	fast    *http1.Listener           // accepts the connections, and hands them over to http
	ready   atomic.Bool               // a learner or client service could take its part once
	count   atomic.Pointer[voteCount] // of an acceptor
	witness *acceptor.Witness         // of an acceptor
	streams *streams.Server

	// Of a learner, and of a client service:
	reads  *reads.Server
	reader *store.Reader
	writes *writes.Server
	relay  *relay.Relay
	page   *page.Server

	clusterTimeout time.Duration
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
func New(p Parts) *Server {
	s := &Server{parts: p, stamp: p.Settings.Seeds().Stamp(), clusterTimeout: clusterTimeout, reader: p.Reader,
		Endpoint: &httpio.Endpoint{Node: p.Node, Log: p.Log, Logins: p.Logins, Measures: p.Measures,
			PartTimeout: httpio.PartTimeout}}
	s.count.Store(&voteCount{confirmed: p.Acceptor == nil || p.Acceptor.Status().Standing != paxos.Member})
	switch {
	case p.Acceptor != nil:
		s.role = p.Acceptor
	case p.Proposer != nil:
		s.role = p.Proposer
	case p.Learner != nil:
		s.role = p.Learner
		s.reads = reads.New(s.Endpoint, s.reader)
		s.reads.DiskCluster = p.DiskCluster
		s.streams = s.reads.Streams()
	default:
		s.role = p.Session
		s.relay = &relay.Relay{Endpoint: s.Endpoint, Learners: p.Learners}
		s.writes = writes.New(s.Endpoint, p.Store)
		s.streams = s.writes.Streams()
		s.page = page.New(s.Endpoint, page.Cluster{Gossip: p.Gossip, Hub: p.Hub, Faults: p.LocalFaults})
	}
	s.router = s.routes()
	s.fast = s.newListener()
	s.http = &http.Server{
		Handler:           s.router.engine,
		ReadHeaderTimeout: headerTimeout,
		ReadTimeout:       bodyTimeout,
		IdleTimeout:       idleTimeout,
		MaxHeaderBytes:    httpbase.FewBytes,
		ErrorLog:          p.Faults.Logger(),
		ConnState:         s.fast.ConnState,
		ConnContext:       httpio.WithPeer,
	}
	if p.Settings.FastPath { // the fast path may have used fastTimeout of each limit
		s.http.ReadHeaderTimeout -= fastTimeout
		s.http.ReadTimeout -= fastTimeout
	}
	s.http.RegisterOnShutdown(p.EndLife)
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
	running.Go(func() { s.fast.Serve(httpbase.LimitConnections(l, s.Settings.MaxConnections)) })
	err := s.http.Serve(s.fast)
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
		go func() { drained <- s.fast.Shutdown(ctx) }()
		err := s.http.Shutdown(ctx)
		s.parts.EndLife()
		if s.streams != nil {
			err = errors.Join(err, s.streams.Wait(ctx))
		}
		return errors.Join(err, <-drained)
	}
	err := wait(ctx)
	stopLoop()
	if err != nil {
		last, cancel := context.WithTimeout(context.Background(), lastTimeout)
		_ = wait(last)
		cancel()
		s.fast.Abort()
		_ = s.http.Close()
		if s.streams != nil {
			s.streams.Cut()
		}
	}
}
