package rest

import (
	"net/http/pprof"
	"slices"

	"github.com/gin-gonic/gin"

	"paxos/internal/frontend/rest/relay"
	"paxos/internal/frontend/rest/writes"
	"paxos/internal/http/httpio"
	"paxos/internal/page"
	"paxos/kv"
	"paxos/paxos"
)

// groups has one route group for each class.
type groups struct {
	open, login, user, admin, peer, operator, rootOperator group
}

// routes returns a router with the middleware and the routes of this node's role.
func (s *Server) routes() *router {
	r := newRouter(s.Measures.Requests)
	r.engine.Use(s.InParts, s.guard(r.unrouted), httpio.Timed(r.metricOf), page.WithoutLoginDialog)
	r.engine.NoRoute(httpio.Handle(s.noRoute))
	r.engine.NoMethod(httpio.Handle(s.noMethod))
	rootOnly := s.reads.Root
	if s.page != nil { // a client service has no state to look into
		rootOnly = s.page.Root
	}
	g := groups{
		open:         r.group(open),
		login:        r.group(login, s.audit(login)),
		user:         r.group(user, s.audit(user), s.identifyUser),
		admin:        r.group(admin, s.audit(admin), s.Identify, rootOnly),
		peer:         r.group(peers, s.audit(peers), s.peersOnly),
		operator:     r.group(operators, s.audit(operators), s.operatorsOnly),
		rootOperator: r.group(rootOperators, s.audit(rootOperators), s.operatorsOnly, s.Identify, rootOnly),
	}
	s.nodeRoutes(g)
	if s.parts.Host != nil {
		s.machineRoutes(g)
	}
	switch s.Settings.Role {
	case paxos.ProposerRole:
		s.proposerRoutes(g)
	case paxos.AcceptorRole:
		s.acceptorRoutes(g)
	case paxos.LearnerRole:
		s.learnerRoutes(g)
	case paxos.ClientRole:
		s.clientRoutes(g)
	}
	return r
}

func (s *Server) nodeRoutes(g groups) {
	g.open.GET("/health", s.getHealth)
	g.open.GET("/livez", s.getLivez)
	g.open.GET("/readyz", s.getReadyz)
	g.open.GET("/view-logs", s.viewLogs, "since", "limit", "kind", "format", "follow", "slot", "newest")
	g.open.mount("/metrics", gin.WrapH(s.parts.Metrics))
	g.open.GET("/openapi.yaml", getOpenAPI)
	g.open.GET("/gossip/nodes", s.getGossip)
	g.peer.POST("/gossip", s.postGossip)
	if s.Settings.Pprof {
		g.peer.mount("/debug/pprof/", httpio.WithoutReadTimeout, gin.WrapF(pprof.Index))
		g.peer.mount("/debug/pprof/cmdline", httpio.WithoutReadTimeout, gin.WrapF(pprof.Cmdline))
		g.peer.mount("/debug/pprof/profile", httpio.WithoutReadTimeout, gin.WrapF(pprof.Profile))
		g.peer.mount("/debug/pprof/symbol", httpio.WithoutReadTimeout, gin.WrapF(pprof.Symbol))
		g.peer.mount("/debug/pprof/trace", httpio.WithoutReadTimeout, gin.WrapF(pprof.Trace))
		g.peer.mount("/debug/pprof/:profile", httpio.WithoutReadTimeout, gin.WrapF(pprof.Index))
	}
}

func (s *Server) proposerRoutes(g groups) {
	s.messageRoute(g.peer, "/propose", paxos.KindPropose)
	s.messageRoute(g.peer, "/promise", paxos.KindPromise)
	s.messageRoute(g.peer, "/accepted", paxos.KindAccepted)
	s.messageRoute(g.peer, "/nack", paxos.KindNack)
	s.messageRoute(g.peer, "/finish", paxos.KindFinish)
	s.messageRoute(g.peer, "/handover", paxos.KindHandover)
	s.messageRoute(g.peer, "/surveyed", paxos.KindSurveyed)
	s.messageRoute(g.peer, "/heard", paxos.KindHeard)
	s.messageRoute(g.peer, "/configured", paxos.KindConfigured)
	s.messageRoute(g.peer, "/locate", paxos.KindLocate)
	s.messageRoute(g.peer, "/route", paxos.KindRoute)
	// A proposer forwards commands, so it gets the leader's answers too.
	s.messageRoute(g.peer, "/proposed", paxos.KindProposed)
	s.messageRoute(g.peer, "/refused", paxos.KindRefused)

	g.open.GET("/leader", s.getLeader)
	g.operator.POST("/retire", s.postRetire)
}

func (s *Server) acceptorRoutes(g groups) {
	s.messageRoute(g.peer, "/prepare", paxos.KindPrepare)
	s.messageRoute(g.peer, "/accept", paxos.KindAccept)
	s.initRoute(g.peer, "/init")
	s.messageRoute(g.peer, "/survey", paxos.KindSurvey)
	s.messageRoute(g.peer, "/heartbeat", paxos.KindHeartbeat)
	s.messageRoute(g.peer, "/highest", paxos.KindHighest)
	s.messageRoute(g.peer, "/catch-up", paxos.KindCatchUp)
	s.messageRoute(g.peer, "/initialised", paxos.KindInitialised)
	s.messageRoute(g.peer, "/form", paxos.KindForm)
	s.messageRoute(g.peer, "/formed", paxos.KindFormed)
	s.messageRoute(g.peer, "/enroll", paxos.KindEnroll)
	s.messageRoute(g.peer, "/kept", paxos.KindKept)
	s.messageRoute(g.peer, "/begin", paxos.KindBegin)
	s.messageRoute(g.peer, "/surveyed", paxos.KindSurveyed)
	s.messageRoute(g.peer, "/configured", paxos.KindConfigured)

	s.witnessRoute(g.peer, "/witness")
	g.open.GET("/highest", s.getHighest, "timeout")
	g.open.GET("/slots", s.getSlots, "from", "limit")
	g.operator.POST("/recover", s.postRecover)
}

func (s *Server) learnerRoutes(g groups) {
	s.messageRoute(g.peer, "/learn", paxos.KindLearn)
	s.messageRoute(g.peer, "/catch-up", paxos.KindCatchUp)
	s.messageRoute(g.peer, "/voted", paxos.KindVoted)
	s.messageRoute(g.peer, "/chosen", paxos.KindChosen)
	s.messageRoute(g.peer, "/surveyed", paxos.KindSurveyed)
	s.messageRoute(g.peer, "/nack", paxos.KindNack)
	s.messageRoute(g.peer, "/highest-is", paxos.KindHighestIs)
	s.messageRoute(g.peer, "/state-is", paxos.KindStateIs)
	s.messageRoute(g.peer, "/snapshot-ask", paxos.KindSnapshotAsk)
	s.messageRoute(g.peer, "/snapshot-part", paxos.KindSnapshotPart)
	s.messageRoute(g.peer, "/configured", paxos.KindConfigured)
	// A learner proposes the commands that maintain the state, so it gets a proposer's answers too.
	s.messageRoute(g.peer, "/proposed", paxos.KindProposed)
	s.messageRoute(g.peer, "/refused", paxos.KindRefused)

	readRoutes(g, s.reads)
	g.user.GET("/get-values", s.reads.GetValues, httpio.ValueParameters...)
	g.user.GET("/outcome", s.reads.GetOutcome,
		append([]string{"key", "session", "sequence"}, httpio.ReadParameters...)...)
	g.user.POST("/query", s.reads.PostQuery, httpio.ReadParameters...)
	g.admin.GET("/chosen", s.reads.GetChosen, "from", "limit")
	g.admin.GET("/snapshot", s.reads.GetSnapshot)
	g.admin.POST("/version", s.postVersion, "timeout")
	g.open.GET("/slots", s.getSlots, "from", "limit")
	g.open.GET("/members", s.getMembers)
	g.rootOperator.POST("/members", s.postMembers, "timeout")
	g.operator.GET("/recover", s.reads.GetLeftState)
	g.operator.POST("/recover", s.postRecover)
	g.operator.PUT("/snapshot", s.reads.PutSnapshot)
}

func (s *Server) clientRoutes(g groups) {
	s.messageRoute(g.peer, "/notify", paxos.KindNotify)
	s.messageRoute(g.peer, "/route", paxos.KindRoute)
	s.messageRoute(g.peer, "/proposed", paxos.KindProposed)
	s.messageRoute(g.peer, "/refused", paxos.KindRefused)
	s.messageRoute(g.peer, "/surveyed", paxos.KindSurveyed)
	s.messageRoute(g.peer, "/configured", paxos.KindConfigured)

	storeRoutes(g, s.writes, s.relay, s.getResponses)
	pageRoutes(g, s.page)
}

// pageRoutes adds the web page, and the routes that only it needs. It reads and writes keys like any program.
func pageRoutes(g groups, p *page.Server) {
	g.open.GET("/ui", page.Redirect)
	g.open.GET("/ui/", page.GetFile)
	g.open.GET("/ui/static/*file", page.GetFile)
	g.open.GET("/ui/api/feed", p.GetFeed)
	g.open.GET("/ui/api/log", p.GetLog, "from", "limit")
	g.open.GET("/ui/api/slots/:slot", p.GetSlot)
	g.open.GET("/ui/api/nodes/:id", p.GetNode)
	g.open.GET("/ui/api/scenes", p.GetScenes)
	g.rootOperator.POST("/ui/api/scenes/:name", p.PostScene, "confirm")
	g.rootOperator.POST("/ui/api/next", p.PostNext)
	g.rootOperator.POST("/ui/api/faults", p.PostFault)
	g.rootOperator.DELETE("/ui/api/faults", p.DeleteFaults)
}

// storeRoutes adds the routes that a client service has for users.
func storeRoutes(g groups, w *writes.Server, reads *relay.Relay, getResponses httpio.Handler) {
	readRoutes(g, reads)
	g.user.POST("/send", w.PostSend, "timeout", "wait")
	g.user.GET("/get-responses", getResponses, "limit")
	g.user.GET("/outcome/:key", reads.GetOutcomeOfKey, httpio.ReadParameters...)
	g.user.GET("/outcome/:key/:sequence", reads.GetOutcomeOfName, httpio.ReadParameters...)
	g.user.DELETE("/outcome/:key", w.DeleteOutcomeOfKey, "timeout")
	g.user.DELETE("/outcome/:key/:sequence", w.DeleteOutcomeOfName, "timeout")

	g.user.PUT("/kv/*key", w.PutKV, "lease", "keep_lease", "prev", "timeout")
	g.user.DELETE("/kv/*key", w.DeleteKV, "prefix", "end", "all", "prev", "timeout")
	g.user.POST("/kv/*key", w.PostKV, "timeout")
	g.user.POST("/kv", w.PostMany, "import", "timeout")
	g.user.POST("/txn", w.PostTxn, "timeout")
	g.user.POST("/compact", w.Compact, "timeout")

	g.user.POST("/lease", w.PostLease, "timeout")
	g.user.POST("/lease/:id/keepalive", w.PostKeepAlive, "timeout")
	g.user.DELETE("/lease/:id", w.DeleteLease, "timeout")
	g.user.POST("/lock/:name", w.PostQueue(kv.Locks), "queue", "timeout")
	g.user.DELETE("/lock/:name", w.DeleteQueue(kv.Locks), "token", "timeout")
	g.user.POST("/election/:name", w.PostQueue(kv.Elections), "queue", "timeout")
	g.user.DELETE("/election/:name", w.DeleteQueue(kv.Elections), "token", "timeout")
	g.user.PUT("/election/:name", w.PutElection, "token", "timeout")

	// The state machine lets only root change users and roles.
	g.user.POST("/auth/enable", w.EnableUsers, "timeout")
	g.user.POST("/auth/disable", w.DisableUsers, "timeout")
	g.user.PUT("/auth/users/:name", w.PutUser, "timeout")
	g.user.DELETE("/auth/users/:name", w.DeleteUser, "timeout")
	g.user.PUT("/auth/users/:name/password", w.PutPassword, "timeout")
	g.user.PUT("/auth/users/:name/roles/:role", w.GrantRole, "timeout")
	g.user.DELETE("/auth/users/:name/roles/:role", w.RevokeRole, "timeout")
	g.user.PUT("/auth/roles/:name", w.PutRole, "timeout")
	g.user.DELETE("/auth/roles/:name", w.DeleteRole, "timeout")
	g.user.PUT("/auth/roles/:name/permissions", w.GrantPermission, "timeout")
	g.user.DELETE("/auth/roles/:name/permissions", w.RevokePermission, "key", "end", "prefix", "timeout")
}

// stateReader has the handlers that read the store. A learner answers from its state; a client service asks a learner.
type stateReader interface {
	GetKV(*gin.Context) error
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
func readRoutes(g groups, h stateReader) {
	queueParameters := append([]string{"token"}, httpio.ReadParameters...)
	g.user.GET("/kv", h.GetKV, append([]string{"start"}, httpio.RangeParameters...)...)
	g.user.GET("/kv/*key", h.GetKV, httpio.RangeParameters...)
	g.user.GET("/read", h.GetRead, slices.Concat(httpio.ValueParameters, httpio.KeyParameters)...)
	g.user.GET("/lease", h.GetLeases, httpio.ReadParameters...)
	g.user.GET("/lease/:id", h.GetLease, httpio.ReadParameters...)
	g.user.GET("/lock/:name", h.GetQueue(kv.Locks), queueParameters...)
	g.user.GET("/election/:name", h.GetQueue(kv.Elections), queueParameters...)
	g.user.GET("/watch", h.GetWatch, httpio.WatchParameters...)
	g.user.GET("/auth", h.GetAuth, httpio.ReadParameters...)
	g.user.GET("/auth/users", h.GetUsers, httpio.ReadParameters...)
	g.user.GET("/auth/users/:name", h.GetUser, httpio.ReadParameters...)
	g.user.GET("/auth/roles", h.GetRoles, httpio.ReadParameters...)
	g.user.GET("/auth/roles/:name", h.GetRole, httpio.ReadParameters...)
	g.login.POST("/auth/login", h.PostLogin, "ttl", "timeout")
}
