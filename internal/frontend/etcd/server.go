// Package etcd answers etcd's v3 API: gRPC, and on the same port the JSON gateway, /health, /version and /metrics.
// docs/guides/etcd.md says what is answered, and what differs from etcd.
//
// It keeps no keys and repeats no call. It converts a request to one of internal/store, and converts the result or
// error to what etcd would return. A member is a client service with this front end, and never an acceptor.
package etcd

import (
	"context"
	"io"
	"math"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3election/v3electionpb"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"
	"golang.org/x/sync/semaphore"
	"google.golang.org/grpc"
	_ "google.golang.org/grpc/encoding/gzip" // clients may compress their requests
	"google.golang.org/grpc/grpclog"
	"google.golang.org/grpc/health"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/keepalive"

	"paxos/internal/base/budget"
	"paxos/internal/base/sleep"
	"paxos/internal/base/tuning"
	"paxos/internal/frontend/edge"
	"paxos/internal/node/httpio"
	"paxos/internal/store"
	"paxos/paxos"
)

// The release of etcd whose API this package implements. Clients enable features based on it.
const (
	version      = "3.7.4"
	minorVersion = "3.7.0"
)

// Limits of connections.
const (
	// minPingInterval allows every ping, as etcd does over TLS. Zero would stand for five minutes.
	minPingInterval = time.Nanosecond
	// maxStreams is how many calls one connection may have open. Further calls wait at the client.
	maxStreams = 1 << 16
	// The HTTP/2 windows are fixed, so that grpc-go sends no pings to measure a connection.
	streamWindow     = budget.UnreadBytes
	connectionWindow = 4 << 20
	// readBytes is the buffer that each connection keeps, even while it is idle.
	readBytes = 16 << 10
	// workers is the number of goroutines that keep their grown stacks from call to call. They take calls in turn, so
	// each holds a stack of 16 KiB, and the garbage collector shrinks the stacks of workers that are idle for long.
	// Calls beyond that number get new goroutines.
	workers = 192
)

// Discard the logs of grpc-go and its gateway. They report only callers' mistakes, which the callers already get as
// errors. They would go to stderr, bypass the node's log, and have no rate limit.
func init() { grpclog.SetLoggerV2(grpclog.NewLoggerV2(io.Discard, io.Discard, io.Discard)) }

// Server is the front end of one client service.
type Server struct {
	*edge.Parts
	// ProgressEvery is how often an idle watcher with progress_notify is sent the revision. Set it before Serve.
	ProgressEvery time.Duration
	// Proposers is nil if the store has no cluster. Set it before Serve.
	Proposers Proposers

	store         *store.Store
	memberID      uint64
	requestLimits requestLimits
	grpc          *grpc.Server
	// grpcOverHTTP serves the same services for calls that arrive through net/http. grpc-go cannot stop such calls
	// gracefully.
	grpcOverHTTP    *grpc.Server
	health          *health.Server
	http            *http.Server
	gateway         *grpc.ClientConn // the JSON gateway's connection to the gRPC server, within this process
	gatewayRequests sync.Map         // of *gatewayRequest, by id
	codec           codec
	meters          meters
	lastLimits      atomic.Pointer[fetchedLimits]
	lastLeader      atomic.Pointer[mappedLeader]
	methods         map[string]methodMeter // by path

	grpcConns, httpConns *httpio.Queue
	lifetime             context.Context // ends when Shutdown begins
	stop                 context.CancelCauseFunc

	mu        sync.Mutex
	leaderCtx context.Context // ends when there has been no leader for a while
}

// New makes a server.
func New(p *edge.Parts) (*Server, error) {
	s := &Server{
		Parts:         p,
		ProgressEvery: store.ProgressEvery,
		store:         p.Store,
		memberID:      memberID(p.Settings.ID),
		requestLimits: newRequestLimits(p.Settings),
		health:        health.NewServer(),
		grpcConns:     httpio.NewQueue(),
		httpConns:     httpio.NewQueue(),
	}
	s.lifetime, s.stop = context.WithCancelCause(context.Background())
	s.leaderCtx, s.meters = s.lifetime, s.newMeters()
	handler, err := s.newHTTPHandler()
	if err != nil {
		return nil, err
	}
	s.http = s.newHTTPServer(handler)
	s.codec = newCodec(s.requestLimits, &s.meters)
	options := []grpc.ServerOption{
		grpc.ForceServerCodecV2(s.codec),
		grpc.MaxRecvMsgSize(int(s.requestLimits.receivedBytes)),
		grpc.MaxHeaderListSize(httpio.SmallRequestBytes),
		grpc.ReadBufferSize(readBytes),
		grpc.MaxSendMsgSize(math.MaxInt32),
		grpc.MaxConcurrentStreams(maxStreams),
		grpc.KeepaliveEnforcementPolicy(keepalive.EnforcementPolicy{MinTime: minPingInterval,
			PermitWithoutStream: true}),
		grpc.StaticStreamWindowSize(streamWindow),
		grpc.StaticConnWindowSize(connectionWindow),
	}
	s.grpcOverHTTP = grpc.NewServer(options...)
	s.grpc = grpc.NewServer(append(options, grpc.NumStreamWorkers(workers))...)
	leases, snapshotting := newLeaseService(s), semaphore.NewWeighted(1)
	s.register(s.grpc, leases, snapshotting)
	s.register(s.grpcOverHTTP, leases, snapshotting)
	s.methods = s.methodMeters(s.grpc)
	return s, nil
}

func (s *Server) register(to *grpc.Server, leases *leaseService, snapshotting *semaphore.Weighted) {
	server := registrar{s, to}
	pb.RegisterKVServer(server, &kvService{Server: s})
	pb.RegisterWatchServer(server, &watchService{Server: s})
	pb.RegisterLeaseServer(server, leases)
	pb.RegisterClusterServer(server, &clusterService{Server: s})
	pb.RegisterMaintenanceServer(server, &maintenanceService{Server: s, snapshotting: snapshotting})
	pb.RegisterAuthServer(server, &authService{Server: s})
	v3lockpb.RegisterLockServer(server, &lockService{Server: s})
	v3electionpb.RegisterElectionServer(server, &electionService{Server: s})
	healthpb.RegisterHealthServer(server, s.health)
}

// Serve implements edge.FrontEnd.
func (s *Server) Serve(l net.Listener) {
	var running sync.WaitGroup
	defer running.Wait()
	running.Go(s.followLeader)
	// Both end only when their queues are closed.
	running.Go(func() { _ = s.grpc.Serve(s.grpcConns) })
	running.Go(func() { _ = s.http.Serve(s.httpConns) })
	s.Accept(s.lifetime, l, func(c *edge.Conn) {
		switch {
		case !c.OnlyHTTP2:
			s.httpConns.Put(c)
		case c.Peer.Secure || !s.NeedsTLS():
			s.grpcConns.Put(newConnection(c.Untimed(), c.Peer))
		default:
			_ = c.Close()
		}
	}, "h2")
}

// Shutdown implements edge.FrontEnd.
func (s *Server) Shutdown(ctx context.Context) {
	s.health.Shutdown()
	s.stop(rpctypes.ErrGRPCStopped)
	defer context.AfterFunc(ctx, s.grpc.Stop)()
	var stopping sync.WaitGroup
	stopping.Go(func() { edge.ShutdownHTTP(ctx, s.http) })
	s.grpc.GracefulStop()
	stopping.Wait()
	s.grpcOverHTTP.Stop()
	_ = s.gateway.Close() // it fails only if it is closed
	_ = s.grpcConns.Close()
	_ = s.httpConns.Close()
}

const leaderPollInterval = 100 * time.Millisecond

// followLeader tells the health service whether there is a leader. After three election timeouts without a leader, it
// ends the streams that require one.
func (s *Server) followLeader() {
	lastBallot := ^paxos.Number(0) // the last leader's ballot; the leader's address may change twice in one hand-over
	for s.lifetime.Err() == nil {
		leaderCtx, end := context.WithCancelCause(s.lifetime)
		s.mu.Lock()
		s.leaderCtx = leaderCtx
		s.mu.Unlock()
		for last := time.Now(); s.lifetime.Err() == nil && time.Since(last) < 3*s.Settings.Election; {
			serving := healthpb.HealthCheckResponse_NOT_SERVING
			if now := s.Status(); now.Leader != "" {
				if now.Ballot != lastBallot {
					s.meters.leaderChanges.Add(1)
				}
				serving, last, lastBallot = healthpb.HealthCheckResponse_SERVING, time.Now(), now.Ballot
			}
			s.health.SetServingStatus("", serving)
			sleep.For(s.lifetime, tuning.UntilNext(leaderPollInterval))
		}
		end(rpctypes.ErrGRPCNoLeader)
	}
}
