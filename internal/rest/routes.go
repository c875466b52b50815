package rest

import (
	"fmt"
	"net/http"
	"slices"
	"sort"
	"strings"

	"paxos/internal/rest/httpio"
	"paxos/internal/rest/relay"
	"paxos/internal/rest/writes"
	"paxos/internal/router"
	"paxos/kv"
	"paxos/paxos"
)

var getAndHead = []string{http.MethodGet, http.MethodHead}

var queueRoutes = map[string]kv.Queue{"/lock/:name": kv.Locks, "/election/:name": kv.Elections}

// on adds an endpoint for those of a class, which refuses other parameters than these. What answers GET answers HEAD
// (RFC 9110, section 9.1), and net/http leaves out the body.
func (t table) on(method, path string, of class, handle httpio.Handler, parameters ...string) {
	methods := []string{method}
	if method == http.MethodGet {
		methods = getAndHead
	}
	for _, method := range methods {
		t.parameters[method+" "+path] = parameters
		t.handle(method, path, of, httpio.Known(parameters...), httpio.Handle(handle))
	}
}

func (s *Server) routes() http.Handler {
	r := newTable(s.Measures.Requests, s.guards)
	s.table = r
	r.Use(s.InParts, s.guard(r.requests.Route(httpio.NoRoute, httpio.NoRoute)))
	r.on(http.MethodGet, "/health", open, s.getHealth)
	r.on(http.MethodGet, "/livez", open, s.getLivez)
	r.on(http.MethodGet, "/readyz", open, s.getReadyz)
	r.on(http.MethodGet, "/view-logs", open, s.viewLogs, "since", "limit", "kind", "format", "follow")
	for _, method := range getAndHead { // whatever scrapers add to the path
		r.handle(method, "/metrics", open, router.Wrap(s.parts.Metrics))
	}
	s.profiles(r)
	r.on(http.MethodGet, "/openapi.yaml", open, getOpenAPI)
	r.on(http.MethodGet, "/gossip/nodes", open, s.getGossip)
	r.on(http.MethodPost, "/gossip", peers, s.postGossip)
	for _, kind := range taken[s.Settings.Role] {
		r.on(http.MethodPost, "/"+kind.String(), peers, s.message(kind), "timeout")
	}
	switch s.Settings.Role {
	case paxos.ProposerRole:
		r.on(http.MethodGet, "/leader", open, s.getLeader)
		r.on(http.MethodPost, "/retire", operators, s.postRetire)
	case paxos.AcceptorRole:
		r.on(http.MethodGet, "/highest", open, s.getHighest, "timeout")
		r.on(http.MethodPost, "/recover", operators, s.postRecover)
	case paxos.LearnerRole:
		s.learnerRoutes(r)
	case paxos.ClientRole:
		clientRoutes(r, s.writes, s.relay, s.getResponses)
	}
	none := httpio.Timed(r.requests.Route(httpio.NoRoute, httpio.NoRoute))
	elsewhere := s.clientServiceHint()
	r.NoRoute(none, s.noRoute(r.Mux, elsewhere))
	r.NoMethod(none, s.noMethod(elsewhere))
	return r.Mux
}

// stateReader are the endpoints that learners have and client services pass on.
type stateReader interface {
	GetKV(*router.Context) error
	GetRead(*router.Context) error
	GetLease(*router.Context) error
	GetLeases(*router.Context) error
	GetQueue(kv.Queue) httpio.Handler
	GetWatch(*router.Context) error
	GetAuth(*router.Context) error
	GetUsers(*router.Context) error
	GetUser(*router.Context) error
	GetRoles(*router.Context) error
	GetRole(*router.Context) error
	PostLogin(*router.Context) error
}

func (t table) reads(h stateReader) {
	queueParameters := append([]string{"token"}, httpio.ReadParameters...)
	t.on(http.MethodGet, "/kv", user, h.GetKV, httpio.RangeParameters...)
	t.on(http.MethodGet, "/kv/*key", user, h.GetKV, httpio.RangeParameters...)
	t.on(http.MethodGet, "/read", user, h.GetRead, slices.Concat(httpio.ValueParameters, httpio.KeyParameters)...)
	t.on(http.MethodGet, "/lease", user, h.GetLeases, httpio.ReadParameters...)
	t.on(http.MethodGet, "/lease/:id", user, h.GetLease, httpio.ReadParameters...)
	t.on(http.MethodGet, "/lock/:name", user, h.GetQueue(kv.Locks), queueParameters...)
	t.on(http.MethodGet, "/election/:name", user, h.GetQueue(kv.Elections), queueParameters...)
	t.on(http.MethodGet, "/watch", user, h.GetWatch, httpio.WatchParameters...)
	t.on(http.MethodGet, "/auth", user, h.GetAuth, httpio.ReadParameters...)
	t.on(http.MethodGet, "/auth/users", user, h.GetUsers, httpio.ReadParameters...)
	t.on(http.MethodGet, "/auth/users/:name", user, h.GetUser, httpio.ReadParameters...)
	t.on(http.MethodGet, "/auth/roles", user, h.GetRoles, httpio.ReadParameters...)
	t.on(http.MethodGet, "/auth/roles/:name", user, h.GetRole, httpio.ReadParameters...)
	t.on(http.MethodPost, "/auth/login", login, h.PostLogin, "ttl", "timeout")
}

// learnerRoutes are what people, client services and other learners read.
func (s *Server) learnerRoutes(r table) {
	r.on(http.MethodGet, "/get-values", user, s.reads.GetValues, httpio.ValueParameters...)
	r.on(http.MethodGet, "/chosen", admin, s.reads.GetChosen, "from", "limit")
	r.on(http.MethodGet, "/snapshot", admin, s.reads.GetSnapshot)
	r.on(http.MethodPost, "/version", admin, s.postVersion, "timeout")
	r.on(http.MethodGet, "/members", open, s.getMembers)
	r.on(http.MethodPost, "/members", rootOperators, s.postMembers, "timeout")
	r.on(http.MethodGet, "/recover", operators, s.reads.GetLeftState)
	r.on(http.MethodPost, "/recover", operators, s.postRecover)
	r.on(http.MethodPut, "/snapshot", operators, s.reads.PutSnapshot)
	r.on(http.MethodGet, "/outcome", user, s.reads.GetOutcome,
		append([]string{"key", "session", "sequence"}, httpio.ReadParameters...)...)
	r.on(http.MethodPost, "/query", user, s.reads.PostQuery, httpio.ReadParameters...)
	r.reads(s.reads)
}

// clientRoutes are what users of the cluster speak to.
func clientRoutes(r table, w *writes.Server, reads *relay.Relay, getResponses httpio.Handler) {
	r.on(http.MethodGet, "/get-responses", user, getResponses, "limit")
	r.on(http.MethodPost, "/send", user, w.PostSend, "timeout", "wait")
	r.on(http.MethodGet, "/outcome/:key", user, reads.GetOutcomeOfKey, httpio.ReadParameters...)
	r.on(http.MethodGet, "/outcome/:key/:sequence", user, reads.GetOutcomeOfName, httpio.ReadParameters...)
	r.on(http.MethodDelete, "/outcome/:key", user, w.DeleteOutcomeOfKey, "timeout")
	r.on(http.MethodDelete, "/outcome/:key/:sequence", user, w.DeleteOutcomeOfName, "timeout")
	r.reads(reads)
	r.on(http.MethodPut, "/kv/*key", user, w.PutKV, "lease", "keep_lease", "prev", "timeout")
	r.on(http.MethodDelete, "/kv/*key", user, w.DeleteKV, "prefix", "end", "all", "prev", "timeout")
	r.on(http.MethodPost, "/kv/*key", user, w.PostKV, "timeout")
	r.on(http.MethodPost, "/kv", user, w.PostMany, "import", "timeout")
	r.on(http.MethodPost, "/txn", user, w.PostTxn, "timeout")
	r.on(http.MethodPost, "/compact", user, w.Compact, "timeout")
	r.on(http.MethodPost, "/lease", user, w.PostLease, "timeout")
	r.on(http.MethodPost, "/lease/:id/keepalive", user, w.PostKeepAlive, "timeout")
	r.on(http.MethodDelete, "/lease/:id", user, w.DeleteLease, "timeout")
	for path, queue := range queueRoutes {
		r.on(http.MethodPost, path, user, w.PostQueue(queue), "queue", "timeout")
		r.on(http.MethodDelete, path, user, w.DeleteQueue(queue), "token", "timeout")
	}
	r.on(http.MethodPut, "/election/:name", user, w.PutElection, "token", "timeout")
	userRoutes(r, w)
}

// userRoutes change users and roles; the state machine lets only root do that.
func userRoutes(r table, w *writes.Server) {
	r.on(http.MethodPost, "/auth/enable", user, w.EnableUsers, "timeout")
	r.on(http.MethodPost, "/auth/disable", user, w.DisableUsers, "timeout")
	r.on(http.MethodPut, "/auth/users/:name", user, w.PutUser, "timeout")
	r.on(http.MethodDelete, "/auth/users/:name", user, w.DeleteUser, "timeout")
	r.on(http.MethodPut, "/auth/users/:name/password", user, w.PutPassword, "timeout")
	r.on(http.MethodPut, "/auth/users/:name/roles/:role", user, w.GrantRole, "timeout")
	r.on(http.MethodDelete, "/auth/users/:name/roles/:role", user, w.RevokeRole, "timeout")
	r.on(http.MethodPut, "/auth/roles/:name", user, w.PutRole, "timeout")
	r.on(http.MethodDelete, "/auth/roles/:name", user, w.DeleteRole, "timeout")
	r.on(http.MethodPut, "/auth/roles/:name/permissions", user, w.GrantPermission, "timeout")
	r.on(http.MethodDelete, "/auth/roles/:name/permissions", user, w.RevokePermission, "key", "end", "prefix",
		"timeout")
}

func (s *Server) noRoute(r *router.Mux, elsewhere func(*http.Request) string) router.HandlerFunc {
	paths := map[string]bool{}
	for _, route := range r.Routes() {
		paths[strings.ReplaceAll(route.Path, "*", ":")] = true
	}
	list := make([]string, 0, len(paths))
	for p := range paths {
		list = append(list, p)
	}
	sort.Strings(list)
	return httpio.Handle(func(c *router.Context) error {
		if c.Request.URL.Path == "/" && wantsPage(c.Request) {
			return s.page(c)
		}
		return httpio.NewProblem("not-found", http.StatusNotFound,
			fmt.Sprintf("%s has no %s", s.Settings.ID, c.Request.URL.Path),
			elsewhere(c.Request)+"it has "+strings.Join(list, " "))
	})
}

func (s *Server) noMethod(elsewhere func(*http.Request) string) router.HandlerFunc {
	return httpio.Handle(func(c *router.Context) error {
		return httpio.NewProblem("wrong-method", http.StatusMethodNotAllowed,
			fmt.Sprintf("%s takes no %s", c.Request.URL.Path, c.Request.Method),
			elsewhere(c.Request)+"it takes "+c.Writer.Header().Get("Allow"))
	})
}
