package rest

import (
	"net/http/pprof"
	"slices"

	"github.com/gin-gonic/gin"

	"paxos/internal/kv"
	"paxos/internal/node/httpio"
	"paxos/internal/node/routes"
	"paxos/internal/page"
	"paxos/internal/store/storeio"
	"paxos/paxos"
)

// AddRoutes implements routes.Frontend. Each group of g has the routes for one class of callers: Open for anyone, User
// for the store's users, Peer for other nodes, and so on. The strings after a handler are its query parameters.
func (s *Server) AddRoutes(g routes.Groups) {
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
	case paxos.LearnerRole:
		readRoutes(g, s.reads)
		g.User.GET("/get-values", s.reads.GetValues, storeio.ValueParameters...)
		g.User.GET("/outcome", s.reads.GetOutcome,
			append([]string{"key", "session", "sequence"}, storeio.ReadParameters...)...)
		g.User.POST("/query", s.reads.PostQuery, storeio.ReadParameters...)
		g.Admin.GET("/slow", s.getSlow)
		g.Peer.POST("/repair", s.reads.PostRepair)
		g.Operator.GET("/repair", s.reads.GetRepair)
		g.Operator.PUT("/repair", s.reads.PutRepair)
	case paxos.ClientRole:
		storeRoutes(g, s.writes, s.relay, s.getResponses)
		g.User.GET("/services", s.services.Get, append([]string{"name", "after"}, storeio.ReadParameters...)...)
		g.User.POST("/services", s.services.Post, "timeout")
		g.Admin.GET("/slow", s.getSlow)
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

// storeRoutes adds the routes that a client service has for users.
func storeRoutes(g routes.Groups, w *storeWriter, reads *relay, getResponses httpio.Handler) {
	readRoutes(g, reads)
	g.User.POST("/send", w.PostSend, "timeout", "wait")
	g.User.GET("/get-responses", getResponses, "limit")
	g.User.GET("/outcome/:key", reads.GetOutcomeOfKey, storeio.ReadParameters...)
	g.User.GET("/outcome/:key/:sequence", reads.GetOutcomeOfName, storeio.ReadParameters...)
	g.User.DELETE("/outcome/:key", w.DeleteOutcomeOfKey, "timeout")
	g.User.DELETE("/outcome/:key/:sequence", w.DeleteOutcomeOfName, "timeout")

	g.User.PUT("/kv/*key", w.PutKV, "lease", "keep_lease", "ttl", "prev", "timeout")
	g.User.DELETE("/kv/*key", w.DeleteKV, "prefix", "end", "all", "prev", "timeout")
	g.User.POST("/kv/*key", w.PostKV, "timeout")
	g.User.POST("/kv", w.PostMany, "import", "timeout")
	g.User.POST("/txn", w.PostTxn, "timeout")
	g.User.POST("/compact", w.Compact, "timeout")
	g.User.POST("/revision", w.PostRevision, "timeout")

	g.User.POST("/lease", w.PostLease, "timeout")
	g.User.POST("/lease/:id/keepalive", w.PostKeepAlive, "timeout")
	g.User.DELETE("/lease/:id", w.DeleteLease, "timeout")
	g.User.POST("/lock/:name", w.PostQueue(kv.Locks), "queue", "timeout")
	g.User.DELETE("/lock/:name", w.DeleteQueue(kv.Locks), "token", "timeout")
	g.User.POST("/election/:name", w.PostQueue(kv.Elections), "queue", "timeout")
	g.User.DELETE("/election/:name", w.DeleteQueue(kv.Elections), "token", "timeout")
	g.User.PUT("/election/:name", w.PutElection, "token", "timeout")

	// The state machine lets only root change quotas, users and roles. Any user may log out, and set their own
	// password.
	g.User.PUT("/quotas/*key", w.PutQuota, "timeout")
	g.User.DELETE("/quotas/*key", w.DeleteQuota, "timeout")
	g.User.POST("/auth/logout", w.PostLogout, "timeout")
	g.User.POST("/auth/revoke", w.PostRevoke, "timeout")
	g.User.POST("/auth/enable", w.EnableUsers, "timeout")
	g.User.POST("/auth/disable", w.DisableUsers, "timeout")
	g.User.PUT("/auth/users/:name", w.PutUser, "timeout")
	g.User.DELETE("/auth/users/:name", w.DeleteUser, "timeout")
	g.User.PUT("/auth/users/:name/password", w.PutPassword, "keep_old", "timeout")
	g.User.PUT("/auth/users/:name/roles/:role", w.GrantRole, "timeout")
	g.User.DELETE("/auth/users/:name/roles/:role", w.RevokeRole, "timeout")
	g.User.PUT("/auth/roles/:name", w.PutRole, "timeout")
	g.User.DELETE("/auth/roles/:name", w.DeleteRole, "timeout")
	g.User.PUT("/auth/roles/:name/permissions", w.GrantPermission, "timeout")
	g.User.DELETE("/auth/roles/:name/permissions", w.RevokePermission, "key", "end", "prefix", "timeout")
}

// readHandlers has the handlers that read the store. A learner answers from its state; a client service asks a learner.
type readHandlers interface {
	GetKV(*gin.Context) error
	GetChanges(*gin.Context) error
	GetRevision(*gin.Context) error
	GetUsage(*gin.Context) error
	GetQuotas(*gin.Context) error
	GetRead(*gin.Context) error
	GetLease(*gin.Context) error
	GetLeases(*gin.Context) error
	GetQueue(kv.Queue) httpio.Handler
	GetWatch(*gin.Context) error
	GetAuth(*gin.Context) error
	GetUsers(*gin.Context) error
	GetUser(*gin.Context) error
	GetRoles(*gin.Context) error
	GetRole(*gin.Context) error
	PostLogin(*gin.Context) error
}

// readRoutes adds the routes that learners and client services share.
func readRoutes(g routes.Groups, h readHandlers) {
	queueParameters := append([]string{"token"}, storeio.ReadParameters...)
	g.User.GET("/kv", h.GetKV, append([]string{"start"}, storeio.RangeParameters...)...)
	g.User.GET("/kv/*key", h.GetKV, storeio.RangeParameters...)
	g.User.GET("/changes/*key", h.GetChanges,
		append([]string{"start", "prefix", "end", "limit"}, storeio.ReadParameters...)...)
	g.User.GET("/revision", h.GetRevision, append([]string{"back"}, storeio.ReadParameters...)...)
	g.User.GET("/usage/*key", h.GetUsage, append([]string{"limit"}, storeio.ReadParameters...)...)
	g.User.GET("/quotas", h.GetQuotas, storeio.ReadParameters...)
	g.User.GET("/read", h.GetRead,
		slices.Concat(storeio.ValueParameters, storeio.KeyParameters, storeio.FreshnessParameters)...)
	g.User.GET("/lease", h.GetLeases, storeio.ReadParameters...)
	g.User.GET("/lease/:id", h.GetLease, storeio.ReadParameters...)
	g.User.GET("/lock/:name", h.GetQueue(kv.Locks), queueParameters...)
	g.User.GET("/election/:name", h.GetQueue(kv.Elections), queueParameters...)
	g.User.GET("/watch", h.GetWatch, storeio.WatchParameters...)
	g.User.GET("/auth", h.GetAuth, storeio.ReadParameters...)
	g.User.GET("/auth/users", h.GetUsers, storeio.ReadParameters...)
	g.User.GET("/auth/users/:name", h.GetUser, storeio.ReadParameters...)
	g.User.GET("/auth/roles", h.GetRoles, storeio.ReadParameters...)
	g.User.GET("/auth/roles/:name", h.GetRole, storeio.ReadParameters...)
	g.Login.POST("/auth/login", h.PostLogin, "ttl", "timeout")
}
