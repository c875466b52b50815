// Package consul answers Consul's HTTP API for keys, sessions and services. docs/guides/consul.md and services.md say
// what is answered, and what differs from Consul.
//
// It is not a Consul agent, and keeps nothing itself: it reads and writes through internal/store/flat and
// internal/store/catalog. A session here is always Consul's, and never one of the log.
package consul

import (
	"context"
	"net"
	"net/http"
	"strings"
	"sync"
	"time"

	"paxos/internal/base/metrics"
	"paxos/internal/frontend/edge"
	"paxos/internal/node/httpbase"
	"paxos/internal/node/serve"
	"paxos/internal/security/auditlog"
	"paxos/paxos"
)

// Limits. Those of values, operations and sessions are Consul's defaults.
const (
	valueBytes    = 512 << 10
	txnBytes      = 2 * valueBytes // the largest value fits in base64
	otherBytes    = 16 << 10       // of any other body
	txnOperations = 128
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
	conns  *httpbase.Queue
	life   context.Context // ends when Shutdown begins
	stop   context.CancelFunc
}

// A handler gives the answer to a request. It may be called again after the store has refused its caller's login.
type handler func(context.Context, *request) (answer, error)

type route struct {
	method    string
	path      string // a * at its end stands for request.name
	verb      string // of the audit log; "" for a route that is open to everybody, and not recorded
	handle    handler
	bodyBytes int64
	measure   *metrics.Route
}

// New makes a server.
func New(p *edge.Parts) *Server {
	s := &Server{Parts: p, LeastTTL: leastTTL, conns: httpbase.NewQueue()}
	s.life, s.stop = context.WithCancel(context.Background())
	s.http = p.NewHTTPServer(http.HandlerFunc(s.serveHTTP))
	add := s.addRoute
	add("GET /v1/kv/*", "get", s.getKeys, otherBytes)
	add("PUT /v1/kv/*", "put", s.putKey, valueBytes)
	add("DELETE /v1/kv/*", "delete", s.deleteKeys, otherBytes)
	add("PUT /v1/txn", "txn", s.putTxn, txnBytes)
	add("PUT /v1/session/create", "session-create", s.createSession, otherBytes)
	add("PUT /v1/session/renew/*", "session-renew", s.renewSession, otherBytes)
	add("PUT /v1/session/destroy/*", "session-destroy", s.destroySession, otherBytes)
	add("GET /v1/session/info/*", "session-get", s.getSession, otherBytes)
	add("GET /v1/session/node/*", "session-list", s.listSessions, otherBytes)
	add("GET /v1/session/list", "session-list", s.listSessions, otherBytes)
	s.addClusterRoutes()
	s.addAgentRoutes()
	s.addCatalogRoutes()
	return s
}

func (s *Server) addRoute(pattern, verb string, handle handler, bodyBytes int64) {
	method, path, _ := strings.Cut(pattern, " ")
	s.routes = append(s.routes, route{method, path, verb, handle, bodyBytes, s.Requests.Route(method, path)})
}

// Serve implements edge.Server.
func (s *Server) Serve(l net.Listener) {
	var running sync.WaitGroup
	defer running.Wait()
	running.Go(func() { _ = s.http.Serve(s.conns) }) // it ends only when the queue is closed
	s.Accept(s.life, l, func(c *edge.Conn) { s.conns.Put(c) })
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
	method, path := methodOf(r), ""
	for i := range s.routes {
		name, matches := s.routes[i].match(r.URL.Path)
		if !matches || path != "" && path != s.routes[i].path { // agent/service/* does not take agent/service/register
			continue
		}
		if path = s.routes[i].path; s.routes[i].method == method {
			return &s.routes[i], name
		}
		allowed = append(allowed, s.routes[i].method)
	}
	err := refuse(http.StatusNotFound, "this port answers Consul's routes for keys, sessions, services and checks, "+
		"but not this one; the store's own REST API, which paxosctl uses, is at %s",
		s.Settings.Advertise)
	if len(allowed) > 0 {
		header.Set("Allow", strings.Join(allowed, ", "))
		err = refuse(http.StatusMethodNotAllowed, "method %.20s not allowed: use %s", r.Method, header.Get("Allow"))
	}
	handle := func(context.Context, *request) (answer, error) { return answer{}, err }
	return &route{handle: handle}, ""
}

func (s *Server) serveHTTP(w http.ResponseWriter, r *http.Request) {
	begun := time.Now()
	_ = http.NewResponseController(w).EnableFullDuplex() // or net/http would wait for the body before it refuses
	body := s.NewBody(w, r)
	defer body.Close()
	route, name := s.find(w.Header(), r)
	var a answer
	q, err := readRequest(r)
	if err == nil {
		q.name = name
		a, err = s.serve(r.Context(), route, q, body)
	}
	if err != nil {
		a = answerOf(err)
	} else if a.index != 0 {
		s.describeState(w.Header(), q, a.index)
		if a.hash != "" {
			w.Header()["X-Consul-ContentHash"] = []string{a.hash}
		}
	}
	a.write(w)
	blocks := q != nil && (q.query.Has("index") || q.query.Has("hash"))
	route.measure.Answered(a.status, time.Since(begun), blocks)
}

// serve identifies the caller, then reads the body and calls the route's handler. It records the request in the audit
// log, in place of the reads and commands that the handler makes of it.
func (s *Server) serve(ctx context.Context, route *route, r *request, body *edge.Body) (a answer, err error) {
	if route.verb == "" { // it is open to everybody, and needs no body
		return route.handle(ctx, r)
	}
	if route.verb != "session-renew" && route.verb != "check-update" && r.peer.IsSurplus() {
		return a, serve.ErrConnections
	}
	r.by, r.asked.Verb = r.peer.Origin(), route.verb
	r.by.Unaudited = true
	call := s.Store.NewCall(r.by, r.proof)
	for call.Next(ctx) {
		if r.by, call.Err = call.By, nil; r.body == nil {
			r.body, call.Err = body.Read(route.bodyBytes)
		}
		if call.Err == nil {
			a, call.Err = route.handle(ctx, r)
		}
	}
	if s.Store.Writes.Audit != nil {
		s.audit(route, r, &a, call.Err)
	}
	return a, call.Err
}

func (s *Server) audit(route *route, r *request, a *answer, err error) {
	e := r.by.AuditEntry(r.asked.Verb)
	e.Keys, e.Subject, e.Reason, e.Revision = r.asked.Keys, r.asked.Subject, r.asked.Reason, r.asked.Revision
	if e.Revision == 0 {
		e.Revision = paxos.Number(a.index)
	}
	switch {
	case route.path == "/v1/kv/*" && e.Keys == nil && s.checkName(r.name, true) == nil:
		key := auditlog.Key{Key: r.name, Prefix: r.query.Has("recurse") || r.query.Has("keys")}
		e.Keys = []auditlog.Key{key}
	case isSessionID(r.name), e.Subject == "" && route.path != "/v1/kv/*" && !strings.HasPrefix(route.verb, "session"):
		e.Subject = r.name
	}
	s.Store.Writes.AuditRequest(e, err)
}
