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
		{user, "GET /kv", l.getKV, k.getKV, s.PathSpan, "start " + rangeParameters},
		{user, "GET /kv/*key", l.getKV, k.getKV, s.PathSpan, rangeParameters},
		{user, "GET /watch", k.getWatch, k.getWatch, s.watchedKeys,
			"prefix key end from initial prev filter " + readParameters},
		{user, "GET /changes/*key", l.getChanges, passOn, s.PathSpan, "start prefix end limit " + readParameters},
		{user, "GET /revision", l.getRevision, passOn, nil, "back " + readParameters},
		{user, "GET /usage/*key", l.getUsage, passOn, s.pathPrefix, "limit " + readParameters},
		{user, "GET /quotas", l.getQuotas, passOn, nil, readParameters},
		{user, "POST /query", l.postQuery, nil, nil, readParameters},

		{user, "GET /read", k.getRead, k.getRead, s.keyOrValues,
			"from position limit slot key revision " + readParameters},
		{user, "GET /get-values", k.getValues, nil, s.keyOrValues, "from position limit slot timeout"},
		{user, "GET /get-responses", nil, s.getResponses, nil, "limit"},
		{user, "GET /outcome", l.getOutcome, nil, nil, "key session sequence " + readParameters},
		{user, "GET /outcome/:key", nil, r.getOutcomeOfKey, nil, readParameters},
		{user, "GET /outcome/:key/:sequence", nil, r.getOutcomeOfName, nil, readParameters},

		{user, "GET /lease", l.getLeases, passOn, nil, readParameters},
		{user, "GET /lease/:id", l.getLease, r.getLease, nil, readParameters},
		{user, "GET /lock/:name", l.getQueue(kv.Locks), r.getQueue(kv.Locks), lockKeys, "token " + readParameters},
		{user, "GET /election/:name", l.getQueue(kv.Elections), r.getQueue(kv.Elections), electionKeys,
			"token " + readParameters},
		{user, "GET /services", nil, s.services.getServices, nil, "name after " + readParameters},

		{user, "GET /auth", l.getAuth, passOn, nil, readParameters},
		{user, "GET /auth/users", l.getUsers, passOn, nil, readParameters},
		{user, "GET /auth/users/:name", l.getUser, passOn, nil, readParameters},
		{user, "GET /auth/roles", l.getRoles, passOn, nil, readParameters},
		{user, "GET /auth/roles/:name", l.getRole, passOn, nil, readParameters},
		{routes.Login, "POST /auth/login", s.PostLogin, s.PostLogin, nil, "ttl timeout"},

		{routes.Admin, "GET /slow", s.getSlow, s.getSlow, nil, ""},
		{routes.Peers, "POST /repair", l.postRepair, nil, nil, ""},
		{routes.Operators, "GET /repair", l.getRepair, nil, nil, ""},
	}
}

// writeRoutes declares the other routes.
func (s *Server) writeRoutes() []route {
	w := s.writer
	return []route{
		{user, "POST /send", nil, w.postSend, s.keyOrValues, "timeout wait"},
		{user, "DELETE /outcome/:key", nil, w.deleteOutcomeOfKey, nil, "timeout"},
		{user, "DELETE /outcome/:key/:sequence", nil, w.deleteOutcomeOfName, nil, "timeout"},

		{user, "PUT /kv/*key", nil, w.putKV, s.PathSpan, "lease keep_lease ttl prev timeout"},
		{user, "DELETE /kv/*key", nil, w.deleteKV, s.PathSpan, "prefix end all prev timeout"},
		{user, "POST /kv/*key", nil, w.postKV, s.PathSpan, "timeout"},
		{user, "POST /kv", nil, w.postMany, nil, "import timeout"},
		{user, "POST /txn", nil, w.postTxn, nil, "timeout"},
		{user, "POST /compact", nil, w.compact, nil, "timeout"},
		{user, "POST /revision", nil, w.postRevision, nil, "timeout"},

		{user, "POST /lease", nil, w.postLease, nil, "timeout"},
		{user, "POST /lease/:id/keepalive", nil, w.postKeepAlive, nil, "timeout"},
		{user, "DELETE /lease/:id", nil, w.deleteLease, nil, "timeout"},
		{user, "POST /lock/:name", nil, w.postQueue(kv.Locks), lockKeys, "queue timeout"},
		{user, "DELETE /lock/:name", nil, w.deleteQueue(kv.Locks), lockKeys, "token timeout"},
		{user, "POST /election/:name", nil, w.postQueue(kv.Elections), electionKeys, "queue timeout"},
		{user, "DELETE /election/:name", nil, w.deleteQueue(kv.Elections), electionKeys, "token timeout"},
		{user, "PUT /election/:name", nil, w.putElection, electionKeys, "token timeout"},
		{user, "POST /services", nil, s.services.postService, nil, "timeout"},

		// The state machine lets only root change quotas, users and roles. Any user may log out, and set their own
		// password.
		{user, "PUT /quotas/*key", nil, w.putQuota, nil, "timeout"},
		{user, "DELETE /quotas/*key", nil, w.deleteQuota, nil, "timeout"},
		{user, "POST /auth/logout", nil, w.postLogout, nil, "timeout"},
		{user, "POST /auth/revoke", nil, w.postRevoke, nil, "timeout"},
		{user, "POST /auth/enable", nil, w.enableUsers, nil, "timeout"},
		{user, "POST /auth/disable", nil, w.disableUsers, nil, "timeout"},
		{user, "PUT /auth/users/:name", nil, w.putUser, nil, "timeout"},
		{user, "DELETE /auth/users/:name", nil, w.deleteUser, nil, "timeout"},
		{user, "PUT /auth/users/:name/password", nil, w.putPassword, nil, "keep_old timeout"},
		{user, "PUT /auth/users/:name/roles/:role", nil, w.grantRole, nil, "timeout"},
		{user, "DELETE /auth/users/:name/roles/:role", nil, w.revokeRole, nil, "timeout"},
		{user, "PUT /auth/roles/:name", nil, w.putRole, nil, "timeout"},
		{user, "DELETE /auth/roles/:name", nil, w.deleteRole, nil, "timeout"},
		{user, "PUT /auth/roles/:name/permissions", nil, w.grantPermission, nil, "timeout"},
		{user, "DELETE /auth/roles/:name/permissions", nil, w.revokePermission, nil, "key end prefix timeout"},

		{routes.Operators, "PUT /repair", s.state.putRepair, nil, nil, ""},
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
