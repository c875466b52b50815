package rest

import (
	"net/http/pprof"
	"strings"

	"github.com/gin-gonic/gin"

	"paxos/internal/kv"
	"paxos/internal/node/httpio"
	"paxos/internal/node/routes"
	"paxos/internal/page"
	"paxos/paxos"
)

// route declares an endpoint of the store. The routers, the audit log, the slow log and the hint of a node that lacks
// the route follow from it. So do the paths of the Ingress, and the tests of bad input.
type route struct {
	class     routes.Class   // who may use it
	line      string         // the method, and the path as gin's pattern
	atLearner httpio.Handler // nil if learners lack the route
	atClient  httpio.Handler // nil if client services lack it
	keys      keyParser      // for the audit log and the slow log; nil if the request names no keys
	// parameters are the names of its query parameters, separated by spaces. The route refuses any other.
	parameters string
}

func (r route) key() routes.Key {
	method, path, _ := strings.Cut(r.line, " ")
	return routes.Key{Method: method, Path: path}
}

const (
	user = routes.User // the class of nearly all routes

	readParameters  = "consistency max_age session_token timeout"
	rangeParameters = "prefix end limit page keys_only count_only revision " + readParameters
)

// storeRoutes returns the routes of all roles. A handler of another role than this node's must not be called.
func (s *Server) storeRoutes() []route { return append(s.readRoutes(), s.writeRoutes()...) }

// readRoutes declares the routes that change nothing. With passOn, a client service lets a learner answer. It has a
// handler of its own only where a query is faster, or where the learner's route is another one.
func (s *Server) readRoutes() []route {
	k, l, r, passOn := s.keys, s.state, s.relay, s.relay.passOn
	return []route{
		{user, "GET /kv", l.GetKV, k.GetKV, s.PathSpan, "start " + rangeParameters},
		{user, "GET /kv/*key", l.GetKV, k.GetKV, s.PathSpan, rangeParameters},
		{user, "GET /watch", k.GetWatch, k.GetWatch, s.watchedKeys,
			"prefix key end from initial prev filter " + readParameters},
		{user, "GET /changes/*key", l.GetChanges, passOn, s.PathSpan, "start prefix end limit " + readParameters},
		{user, "GET /revision", l.GetRevision, passOn, nil, "back " + readParameters},
		{user, "GET /usage/*key", l.GetUsage, passOn, s.pathPrefix, "limit " + readParameters},
		{user, "GET /quotas", l.GetQuotas, passOn, nil, readParameters},
		{user, "POST /query", l.PostQuery, nil, nil, readParameters},

		{user, "GET /read", k.GetRead, k.GetRead, s.keyOrValues,
			"from position limit slot key revision " + readParameters},
		{user, "GET /get-values", k.GetValues, nil, s.keyOrValues, "from position limit slot timeout"},
		{user, "GET /get-responses", nil, s.getResponses, nil, "limit"},
		{user, "GET /outcome", l.GetOutcome, nil, nil, "key session sequence " + readParameters},
		{user, "GET /outcome/:key", nil, r.GetOutcomeOfKey, nil, readParameters},
		{user, "GET /outcome/:key/:sequence", nil, r.GetOutcomeOfName, nil, readParameters},

		{user, "GET /lease", l.GetLeases, passOn, nil, readParameters},
		{user, "GET /lease/:id", l.GetLease, r.GetLease, nil, readParameters},
		{user, "GET /lock/:name", l.GetQueue(kv.Locks), r.GetQueue(kv.Locks), lockKeys, "token " + readParameters},
		{user, "GET /election/:name", l.GetQueue(kv.Elections), r.GetQueue(kv.Elections), electionKeys,
			"token " + readParameters},
		{user, "GET /services", nil, s.services.getServices, nil, "name after " + readParameters},

		{user, "GET /auth", l.GetAuth, passOn, nil, readParameters},
		{user, "GET /auth/users", l.GetUsers, passOn, nil, readParameters},
		{user, "GET /auth/users/:name", l.GetUser, passOn, nil, readParameters},
		{user, "GET /auth/roles", l.GetRoles, passOn, nil, readParameters},
		{user, "GET /auth/roles/:name", l.GetRole, passOn, nil, readParameters},
		{routes.Login, "POST /auth/login", s.PostLogin, s.PostLogin, nil, "ttl timeout"},

		{routes.Admin, "GET /slow", s.getSlow, s.getSlow, nil, ""},
		{routes.Peers, "POST /repair", l.PostRepair, nil, nil, ""},
		{routes.Operators, "GET /repair", l.GetRepair, nil, nil, ""},
	}
}

// writeRoutes declares the other routes.
func (s *Server) writeRoutes() []route {
	w := s.writer
	return []route{
		{user, "POST /send", nil, w.PostSend, s.keyOrValues, "timeout wait"},
		{user, "DELETE /outcome/:key", nil, w.DeleteOutcomeOfKey, nil, "timeout"},
		{user, "DELETE /outcome/:key/:sequence", nil, w.DeleteOutcomeOfName, nil, "timeout"},

		{user, "PUT /kv/*key", nil, w.PutKV, s.PathSpan, "lease keep_lease ttl prev timeout"},
		{user, "DELETE /kv/*key", nil, w.DeleteKV, s.PathSpan, "prefix end all prev timeout"},
		{user, "POST /kv/*key", nil, w.PostKV, s.PathSpan, "timeout"},
		{user, "POST /kv", nil, w.PostMany, nil, "import timeout"},
		{user, "POST /txn", nil, w.PostTxn, nil, "timeout"},
		{user, "POST /compact", nil, w.Compact, nil, "timeout"},
		{user, "POST /revision", nil, w.PostRevision, nil, "timeout"},

		{user, "POST /lease", nil, w.PostLease, nil, "timeout"},
		{user, "POST /lease/:id/keepalive", nil, w.PostKeepAlive, nil, "timeout"},
		{user, "DELETE /lease/:id", nil, w.DeleteLease, nil, "timeout"},
		{user, "POST /lock/:name", nil, w.PostQueue(kv.Locks), lockKeys, "queue timeout"},
		{user, "DELETE /lock/:name", nil, w.DeleteQueue(kv.Locks), lockKeys, "token timeout"},
		{user, "POST /election/:name", nil, w.PostQueue(kv.Elections), electionKeys, "queue timeout"},
		{user, "DELETE /election/:name", nil, w.DeleteQueue(kv.Elections), electionKeys, "token timeout"},
		{user, "PUT /election/:name", nil, w.PutElection, electionKeys, "token timeout"},
		{user, "POST /services", nil, s.services.postService, nil, "timeout"},

		// The state machine lets only root change quotas, users and roles. Any user may log out, and set their own
		// password.
		{user, "PUT /quotas/*key", nil, w.PutQuota, nil, "timeout"},
		{user, "DELETE /quotas/*key", nil, w.DeleteQuota, nil, "timeout"},
		{user, "POST /auth/logout", nil, w.PostLogout, nil, "timeout"},
		{user, "POST /auth/revoke", nil, w.PostRevoke, nil, "timeout"},
		{user, "POST /auth/enable", nil, w.EnableUsers, nil, "timeout"},
		{user, "POST /auth/disable", nil, w.DisableUsers, nil, "timeout"},
		{user, "PUT /auth/users/:name", nil, w.PutUser, nil, "timeout"},
		{user, "DELETE /auth/users/:name", nil, w.DeleteUser, nil, "timeout"},
		{user, "PUT /auth/users/:name/password", nil, w.PutPassword, nil, "keep_old timeout"},
		{user, "PUT /auth/users/:name/roles/:role", nil, w.GrantRole, nil, "timeout"},
		{user, "DELETE /auth/users/:name/roles/:role", nil, w.RevokeRole, nil, "timeout"},
		{user, "PUT /auth/roles/:name", nil, w.PutRole, nil, "timeout"},
		{user, "DELETE /auth/roles/:name", nil, w.DeleteRole, nil, "timeout"},
		{user, "PUT /auth/roles/:name/permissions", nil, w.GrantPermission, nil, "timeout"},
		{user, "DELETE /auth/roles/:name/permissions", nil, w.RevokePermission, nil, "key end prefix timeout"},

		{routes.Operators, "PUT /repair", s.state.PutRepair, nil, nil, ""},
	}
}

// AddRoutes implements routes.Frontend. Each group of g has the routes for one class of callers.
func (s *Server) AddRoutes(g routes.Groups) {
	groups := map[routes.Class]routes.Group{routes.Login: g.Login, routes.User: g.User, routes.Admin: g.Admin,
		routes.Peers: g.Peer, routes.Operators: g.Operator}
	for _, r := range s.storeRoutes() {
		handlers := map[paxos.RoleName]httpio.Handler{paxos.LearnerRole: r.atLearner, paxos.ClientRole: r.atClient}
		if h := handlers[s.Settings.Role]; h != nil {
			groups[r.class].Handle(r.key(), h, strings.Fields(r.parameters)...)
			s.keyParsers[r.key()] = r.keys
		}
	}
	g.Open.GET("/openapi.yaml", getOpenAPI)
	if s.Node.Settings.Pprof {
		g.Peer.Mount("/debug/pprof/", httpio.WithoutReadTimeout, gin.WrapF(pprof.Index))
		g.Peer.Mount("/debug/pprof/cmdline", httpio.WithoutReadTimeout, gin.WrapF(pprof.Cmdline))
		g.Peer.Mount("/debug/pprof/profile", httpio.WithoutReadTimeout, gin.WrapF(pprof.Profile))
		g.Peer.Mount("/debug/pprof/symbol", httpio.WithoutReadTimeout, gin.WrapF(pprof.Symbol))
		g.Peer.Mount("/debug/pprof/trace", httpio.WithoutReadTimeout, gin.WrapF(pprof.Trace))
		g.Peer.Mount("/debug/pprof/:profile", httpio.WithoutReadTimeout, gin.WrapF(pprof.Index))
	}
	switch s.Settings.Role {
	case paxos.AcceptorRole:
		g.Peer.GET("/labels", page.GetLabels(s.Endpoint.Endpoint, s.role.Acceptor), "from", "limit")
	case paxos.ClientRole:
		pageRoutes(g, s.page)
	}
}

// pageRoutes adds the web page, and the routes that only the page needs. For keys, the page uses the ordinary routes.
func pageRoutes(g routes.Groups, p *page.Server) {
	g.Open.GET("/ui", page.Redirect)
	g.Open.GET("/ui/", page.GetFile)
	g.Open.GET("/ui/static/*file", page.GetFile)
	g.Open.GET("/ui/api/feed", p.GetFeed)
	g.Open.GET("/ui/api/log", p.GetLog, "from", "limit")
	g.Open.GET("/ui/api/slots/:slot", p.GetSlot)
	g.Open.GET("/ui/api/nodes/:id", p.GetNode)
	g.Open.GET("/ui/api/scenes", p.GetScenes)
	g.User.GET("/ui/api/values", p.GetValues, "from", "limit")
	// These routes let an operator experiment: send a Paxos message by hand, play a scripted demonstration (a scene)
	// step by step, and inject faults.
	g.RootOperator.POST("/ui/api/hand/:id/:message", p.PostManual)
	g.RootOperator.POST("/ui/api/scenes/:name", p.PostScene, "confirm")
	g.RootOperator.POST("/ui/api/next", p.PostNext)
	g.RootOperator.POST("/ui/api/faults", p.PostFault)
	g.RootOperator.DELETE("/ui/api/faults", p.DeleteFaults)
}
