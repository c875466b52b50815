// Package consul serves Consul's HTTP API for keys, sessions and services. docs/guides/consul.md and services.md list
// the supported routes, and what differs from Consul.
//
// It is not a Consul agent, and has no state of its own: it reads and writes through internal/store and
// internal/store/catalog. In this package a session is always a Consul session, never a client service's session in the
// log.
package consul

import (
	"context"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"paxos/internal/base/budget"
	"paxos/internal/base/metrics"
	"paxos/internal/base/timing"
	"paxos/internal/frontend/edge"
	"paxos/internal/node/httpio"
	"paxos/internal/node/serve"
	"paxos/internal/security/auditlog"
	"paxos/internal/store/storeio"
	"paxos/paxos"
)

// The limits of requests. Those of values, operations and sessions are Consul's defaults.
const (
	maxValueBytes     = 512 << 10
	maxTxnBytes       = 2 * maxValueBytes // the largest value fits in base64
	maxOtherBodyBytes = 16 << 10          // the limit of any other body
	maxTxnOperations  = 128
	minTTL            = 10 * time.Second
	maxTTL            = 24 * time.Hour
)

// Server is the front end of one client service.
type Server struct {
	*edge.Parts
	// MinTTL is the shortest TTL that a session may have, 500 ms or more. Set it before Serve.
	MinTTL time.Duration

	routes   []route
	http     *http.Server
	conns    *httpio.Queue
	serveCtx context.Context // ends when Shutdown begins
	stop     context.CancelFunc

	lastCatalog atomic.Pointer[decodedCatalog]
	searches    searches
}

// A handler returns the answer to a request. It may be called again after the store has refused the caller's login.
type handler func(context.Context, *request) (answer, error)

type route struct {
	method    string
	path      string // a * at its end matches the rest of the path, which becomes request.name
	auditVerb string // the verb in the audit log; "" for a route that is open to everybody, and not audited
	handle    handler
	bodyBytes int64
	metrics   *metrics.Route
}

// New returns a server.
func New(p *edge.Parts) *Server {
	s := &Server{Parts: p, MinTTL: minTTL, conns: httpio.NewQueue()}
	s.serveCtx, s.stop = context.WithCancel(context.Background())
	s.http = p.NewHTTPServer(http.HandlerFunc(s.serveHTTP))
	add := s.addRoute
	add("GET /v1/kv/*", "get", s.getKeys, maxOtherBodyBytes)
	add("PUT /v1/kv/*", "put", s.putKey, maxValueBytes)
	add("DELETE /v1/kv/*", "delete", s.deleteKeys, maxOtherBodyBytes)
	add("PUT /v1/txn", "txn", s.putTxn, maxTxnBytes)
	add("PUT /v1/session/create", "session-create", s.createSession, maxOtherBodyBytes)
	add("PUT /v1/session/renew/*", "session-renew", s.renewSession, maxOtherBodyBytes)
	add("PUT /v1/session/destroy/*", "session-destroy", s.destroySession, maxOtherBodyBytes)
	add("GET /v1/session/info/*", "session-get", s.getSession, maxOtherBodyBytes)
	add("GET /v1/session/node/*", "session-list", s.listSessions, maxOtherBodyBytes)
	add("GET /v1/session/list", "session-list", s.listSessions, maxOtherBodyBytes)
	s.addClusterRoutes()
	s.addAgentRoutes()
	s.addCatalogRoutes()
	return s
}

func (s *Server) addRoute(pattern, auditVerb string, handle handler, bodyBytes int64) {
	method, path, _ := strings.Cut(pattern, " ")
	s.routes = append(s.routes, route{method, path, auditVerb, handle, bodyBytes, s.Requests.Route(method, path)})
}

// Serve implements edge.FrontEnd.
func (s *Server) Serve(l net.Listener) {
	var running sync.WaitGroup
	defer running.Wait()
	running.Go(func() { _ = s.http.Serve(s.conns) }) // it ends only when the queue is closed
	s.Accept(s.serveCtx, l, func(c *edge.Conn) { s.conns.Put(c) })
}

// Shutdown implements edge.FrontEnd. Blocking reads are answered at once.
func (s *Server) Shutdown(ctx context.Context) {
	s.stop()
	edge.ShutdownHTTP(ctx, s.http)
	_ = s.conns.Close()
}

// match reports whether path matches the route, and returns the part that matches its *. The path is not cleaned: a//b
// and a/b are different keys.
func (r *route) match(path string) (name string, matches bool) {
	prefix, isWildcard := strings.CutSuffix(r.path, "*")
	if isWildcard && strings.HasPrefix(path, prefix) {
		return path[len(prefix):], true
	}
	return "", path == strings.TrimSuffix(prefix, "/")
}

// findRoute returns the route of a request. If there is none, it returns a route that answers 404 or 405.
func (s *Server) findRoute(header http.Header, r *http.Request) (_ *route, name string) {
	var allowed []string
	method, path := methodOf(r), ""
	for i := range s.routes {
		name, matches := s.routes[i].match(r.URL.Path)
		if !matches || path != "" && path != s.routes[i].path { // the first path that matches wins
			continue
		}
		if path = s.routes[i].path; s.routes[i].method == method {
			return &s.routes[i], name
		}
		allowed = append(allowed, s.routes[i].method)
	}
	err := httpErrorf(http.StatusNotFound,
		"this port answers Consul's routes for keys, sessions, services and checks, "+
			"but not this one; the store's own REST API, which paxosctl uses, is at %s",
		s.Settings.Advertise)
	if len(allowed) > 0 {
		header.Set("Allow", strings.Join(allowed, ", "))
		err = httpErrorf(http.StatusMethodNotAllowed, "method %.20s not allowed: use %s", r.Method, header.Get("Allow"))
	}
	handle := func(context.Context, *request) (answer, error) { return answer{}, err }
	return &route{handle: handle}, ""
}

func (s *Server) serveHTTP(w http.ResponseWriter, r *http.Request) {
	begun, times := time.Now(), &timing.Request{}
	times.Restart()
	budget.TicketOf(r.Context()).Timing = times
	_ = http.NewResponseController(w).EnableFullDuplex() // so that a refusal need not wait for the body
	body := s.NewBody(w, r)
	defer body.Close()
	route, name := s.findRoute(w.Header(), r)
	var a answer
	q, err := readRequest(r)
	if err == nil {
		q.name = name
		a, err = s.serve(r.Context(), route, q, body)
	}
	if err != nil {
		a = errorAnswer(err)
	} else if a.index != 0 {
		s.setStateHeaders(w.Header(), q, a.index)
		if a.hash != "" {
			w.Header()["X-Consul-ContentHash"] = []string{a.hash}
		}
	}
	span := times.Begin()
	a.write(w, times)
	span.End(timing.Sending)
	if summary := times.Summary(); s.Store.Slow.IsSlow(summary.Took) && q != nil && route.auditVerb != "" {
		e := s.auditEntry(route, q, &a)
		s.Store.ReportSlow(q.caller, summary, "consul", e.Verb, e.Keys...)
	}
	blocks := q != nil && (q.query.Has("index") || q.query.Has("hash"))
	route.metrics.Answered(a.status, time.Since(begun), blocks)
}

// serve identifies the caller, then reads the body and calls the route's handler. It records the request in the audit
// log, instead of the individual reads and commands that the handler issues.
func (s *Server) serve(ctx context.Context, route *route, r *request, body *edge.Body) (a answer, err error) {
	if route.auditVerb == "" { // the route is open to everybody, and needs no body
		return route.handle(ctx, r)
	}
	r.caller, r.auditEntry.Verb = r.peer.Origin(), route.auditVerb
	r.caller.Unaudited, r.caller.Trace = true, storeio.TraceOf(r.header)
	call := s.Store.NewAttempts(r.caller, r.credentials)
	for call.Next(ctx) {
		// A connection beyond the memory budget (a surplus one) may only keep sessions and checks alive. Next may have
		// found room for it.
		if route.auditVerb != "session-renew" && route.auditVerb != "check-update" && r.peer.IsSurplus() {
			return a, serve.ErrConnections
		}
		if r.caller, call.Err = call.By, nil; r.body == nil {
			times := budget.TimingOf(ctx)
			span := times.Begin()
			r.body, call.Err = body.Read(route.bodyBytes)
			span.End(timing.Sending)
			times.AddBytes(len(r.body), 0)
		}
		if call.Err == nil {
			a, call.Err = route.handle(ctx, r)
		}
	}
	if s.Store.Audit != nil {
		s.Store.AuditRequest(s.auditEntry(route, r, &a), call.Err)
	}
	return a, call.Err
}

// auditEntry begins a request's line of the audit log. If the handler has named no keys or subject, it takes them from
// the path: as a key on /v1/kv, and otherwise as the subject. On the routes of sessions, only a session's id counts.
func (s *Server) auditEntry(route *route, r *request, a *answer) auditlog.Entry {
	e := r.caller.AuditEntry(r.auditEntry.Verb)
	e.Keys, e.Subject = r.auditEntry.Keys, r.auditEntry.Subject
	e.Reason, e.Revision = r.auditEntry.Reason, r.auditEntry.Revision
	if e.Revision == 0 {
		e.Revision = paxos.Number(a.index)
	}
	switch {
	case route.path == "/v1/kv/*" && e.Keys == nil && s.checkName(r.name, true) == nil:
		key := auditlog.Key{Key: r.name, Prefix: r.query.Has("recurse") || r.query.Has("keys")}
		e.Keys = []auditlog.Key{key}
	case isSessionID(r.name),
		e.Subject == "" && route.path != "/v1/kv/*" && !strings.HasPrefix(route.auditVerb, "session"):
		e.Subject = r.name
	}
	return e
}
