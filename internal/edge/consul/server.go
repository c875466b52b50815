// Package consul answers Consul's HTTP API for keys: /v1/kv, /v1/txn, /v1/session and /v1/status. docs/consul.md says
// what is answered, and what differs from Consul.
//
// It is no Consul agent: it has no catalog, no health checks and no DNS. It keeps nothing itself, but reads and writes
// through internal/store/flat. A session here is always Consul's, and never one of the log.
package consul

import (
	"context"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"paxos/internal/edge"
	"paxos/internal/metrics"
	"paxos/internal/store"
)

// Limits. Those of values, operations and sessions are Consul's defaults.
const (
	valueBytes    = 512 << 10
	txnBytes      = 2 * valueBytes // the largest value fits in base64
	otherBytes    = 16 << 10       // of any other body
	txnOperations = 64
	leastTTL      = 10 * time.Second
	mostTTL       = 24 * time.Hour
)

// Server is the front end of one client service.
type Server struct {
	*edge.Parts
	// LeastTTL is the shortest TTL that a session may have, 500 ms or more. Set it before Serve.
	LeastTTL time.Duration

	routes []route
	http   *http.Server
	conns  *edge.Queue
	life   context.Context // ends when Shutdown begins
	stop   context.CancelFunc
}

// A handler gives the answer to a request. It may be called again after the store has refused its caller's login.
type handler func(context.Context, *request) (answer, error)

type route struct {
	method    string
	path      string // a * at its end stands for request.name
	handle    handler
	bodyBytes int64
	measure   *metrics.Route
}

// New makes a server.
func New(p *edge.Parts) *Server {
	s := &Server{Parts: p, LeastTTL: leastTTL, conns: edge.NewQueue()}
	s.life, s.stop = context.WithCancel(context.Background())
	s.http = p.NewHTTPServer(http.HandlerFunc(s.serveHTTP))
	add := func(method, path string, handle handler, bodyBytes int64) {
		s.routes = append(s.routes, route{method, path, handle, bodyBytes, p.Requests.Route(method, path)})
	}
	add(http.MethodGet, "/v1/kv/*", s.identify(s.getKeys), otherBytes)
	add(http.MethodPut, "/v1/kv/*", s.identify(s.putKey), valueBytes)
	add(http.MethodDelete, "/v1/kv/*", s.identify(s.deleteKeys), otherBytes)
	add(http.MethodPut, "/v1/txn", s.identify(s.putTxn), txnBytes)
	add(http.MethodPut, "/v1/session/create", s.identify(s.createSession), otherBytes)
	add(http.MethodPut, "/v1/session/renew/*", s.identify(s.renewSession), otherBytes)
	add(http.MethodPut, "/v1/session/destroy/*", s.identify(s.destroySession), otherBytes)
	add(http.MethodGet, "/v1/session/info/*", s.identify(s.getSession), otherBytes)
	add(http.MethodGet, "/v1/session/node/*", s.identify(s.listSessions), otherBytes)
	add(http.MethodGet, "/v1/session/list", s.identify(s.listSessions), otherBytes)
	add(http.MethodGet, "/v1/status/leader", s.getLeader, otherBytes)
	add(http.MethodGet, "/v1/status/peers", s.getPeers, otherBytes)
	return s
}

// Serve implements edge.Server.
func (s *Server) Serve(l net.Listener) {
	var running sync.WaitGroup
	defer running.Wait()
	defer context.AfterFunc(s.life, func() { _ = l.Close() })()
	running.Go(func() { _ = s.http.Serve(s.conns) }) // it ends only when the queue is closed
	s.Accept(l, func(c *edge.Conn) { s.conns.Put(c) })
}

// Shutdown implements edge.Server. Blocking reads are answered at once.
func (s *Server) Shutdown(ctx context.Context) {
	s.stop()
	edge.ShutdownHTTP(ctx, s.http)
	_ = s.conns.Close()
}

// match gives what stands for the * of a route's path. The path is not cleaned: a//b and a/b are two keys.
func (r *route) match(path string) (name string, matches bool) {
	prefix, open := strings.CutSuffix(r.path, "*")
	if open && strings.HasPrefix(path, prefix) {
		return path[len(prefix):], true
	}
	return "", path == strings.TrimSuffix(prefix, "/")
}

// find gives the route of a request. If there is none, it gives one that refuses the request.
func (s *Server) find(header http.Header, r *http.Request) (_ *route, name string) {
	var allowed []string
	for i := range s.routes {
		name, matches := s.routes[i].match(r.URL.Path)
		if matches && s.routes[i].method == r.Method {
			return &s.routes[i], name
		} else if matches {
			allowed = append(allowed, s.routes[i].method)
		}
	}
	err := refuse(http.StatusNotFound, "this port answers Consul's /v1/kv, /v1/txn, /v1/session and /v1/status, and "+
		"has no agent, catalog or health checks; the store's own REST API, which paxosctl speaks, is at %s",
		s.Settings.Advertise)
	if len(allowed) > 0 {
		header.Set("Allow", strings.Join(allowed, ", "))
		err = refuse(http.StatusMethodNotAllowed, "method %.20s not allowed: use %s", r.Method, header.Get("Allow"))
	}
	handle := func(context.Context, *request) (answer, error) { return answer{}, err }
	return &route{handle: handle, bodyBytes: txnBytes}, ""
}

func (s *Server) serveHTTP(w http.ResponseWriter, r *http.Request) {
	begun := time.Now()
	route, name := s.find(w.Header(), r)
	var a answer
	q, err := readRequest(w, r, route.bodyBytes)
	if err == nil {
		q.name = name
		a, err = route.handle(r.Context(), q)
	}
	if err != nil {
		a = answerOf(err)
	}
	a.write(w, s.Status().Leader != "")
	route.measure.Answered(a.status, time.Since(begun), q != nil && q.query.Has("index"))
}

// identify makes a handler that finds out who calls, and then calls the given one.
func (s *Server) identify(handle handler) handler {
	return func(ctx context.Context, r *request) (a answer, err error) {
		err = s.Store.As(ctx, r.peer.Origin(), r.proof, func(by store.Caller) (err error) {
			r.by = by
			a, err = handle(ctx, r)
			return err
		})
		return a, err
	}
}

func (s *Server) getLeader(context.Context, *request) (answer, error) {
	return jsonAnswer(s.Status().Leader), nil
}

func (s *Server) getPeers(context.Context, *request) (answer, error) {
	return listAnswer(slices.Sorted(slices.Values(s.Status().Proposers))), nil
}
