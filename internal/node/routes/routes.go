package routes

import (
	"slices"

	"github.com/gin-gonic/gin"

	"paxos/internal/node/httpio"
	"paxos/paxos"
)

// Groups has one route group for each Class, which says who may use the group's routes.
type Groups struct {
	Open, Login, User, Admin, Peer, Operator, RootOperator Group
}

// routes returns a router with the middleware and the routes of this node's role.
func (s *Server) routes() *Router {
	r := NewRouter(s.Measures.Requests)
	r.Engine.Use(s.InParts, s.port.Frontend.Prepare, s.guard(r.unrouted), httpio.Timed(r.metricOf))
	r.Engine.NoRoute(httpio.Handle(s.noRoute))
	r.Engine.NoMethod(httpio.Handle(s.noMethod))
	group := func(class Class, certificates ...gin.HandlerFunc) Group {
		before, after := s.port.Frontend.Guards(class)
		return r.Group(class, slices.Concat(before, certificates, after)...)
	}
	g := Groups{Open: group(Open), Login: group(Login, s.certifiedOnly), User: group(User, s.certifiedOnly),
		Admin: group(Admin, s.certifiedOnly), Peer: group(Peers, PeersOnly(s.Endpoint)),
		Operator: group(Operators, s.operatorsOnly), RootOperator: group(RootOperators, s.operatorsOnly)}
	s.nodeRoutes(g)
	if s.port.Host != nil {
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
	s.port.Frontend.AddRoutes(g)
	return r
}

func (s *Server) nodeRoutes(g Groups) {
	g.Open.GET("/health", s.getHealth)
	g.Open.GET("/livez", s.getLivez)
	g.Open.GET("/readyz", s.getReadyz)
	g.Open.GET("/view-logs", s.viewLogs, "since", "limit", "kind", "format", "follow", "slot", "newest")
	g.Open.Mount("/metrics", gin.WrapH(s.port.Metrics))
	g.Open.GET("/gossip/nodes", s.getGossip)
	g.Peer.POST("/gossip", s.postGossip)
	g.Operator.POST("/lower-tls", s.postLowerTLS)
}

func (s *Server) proposerRoutes(g Groups) {
	s.messageRoutes(g.Peer, paxos.KindPropose, paxos.KindPromise, paxos.KindAccepted, paxos.KindNack,
		paxos.KindFinish, paxos.KindHandover, paxos.KindSurveyed, paxos.KindHeard, paxos.KindConfigured,
		paxos.KindLocate, paxos.KindRoute)
	// A proposer forwards commands, so it gets the leader's answers too.
	s.messageRoutes(g.Peer, paxos.KindProposed, paxos.KindRefused)

	g.Open.GET("/leader", s.getLeader)
	g.Peer.POST("/hold", s.postHold, "for", "successor")
	g.Peer.DELETE("/hold", s.deleteHold)
	g.Operator.POST("/retire", s.postRetire)
}

func (s *Server) acceptorRoutes(g Groups) {
	s.messageRoutes(g.Peer, paxos.KindPrepare, paxos.KindAccept, paxos.KindSurvey, paxos.KindHeartbeat,
		paxos.KindHighest, paxos.KindCatchUp, paxos.KindInitialised, paxos.KindForm, paxos.KindFormed,
		paxos.KindEnroll, paxos.KindKept, paxos.KindBegin, paxos.KindSurveyed, paxos.KindConfigured)

	s.initRoute(g.Peer, "/init")
	s.witnessRoute(g.Peer, "/witness")
	g.Open.GET("/highest", s.getHighest, "timeout")
	g.Open.GET("/slots", s.getSlots, "from", "limit")
	g.Operator.POST("/recover", s.postRecover)
}

func (s *Server) learnerRoutes(g Groups) {
	s.messageRoutes(g.Peer, paxos.KindLearn, paxos.KindCatchUp, paxos.KindVoted, paxos.KindChosen,
		paxos.KindSurveyed, paxos.KindNack, paxos.KindHighestIs, paxos.KindStateIs, paxos.KindSnapshotAsk,
		paxos.KindSnapshotPart, paxos.KindConfigured)
	// A learner proposes the commands that maintain the state, so it gets a proposer's answers too.
	s.messageRoutes(g.Peer, paxos.KindProposed, paxos.KindRefused)

	g.Admin.GET("/chosen", s.getChosen, "from", "limit")
	g.Admin.GET("/snapshot", s.getSnapshot, "latest")
	g.Admin.PUT("/archive", s.putArchive)
	g.Admin.POST("/version", s.postVersion, "timeout")
	g.Open.GET("/slots", s.getSlots, "from", "limit")
	g.Open.GET("/members", s.getMembers)
	g.RootOperator.POST("/members", s.postMembers, "timeout")
	g.Operator.GET("/recover", s.getLeftState)
	g.Operator.POST("/recover", s.postRecover)
	g.Operator.PUT("/recover", s.putRecovered)
	g.Operator.PUT("/snapshot", s.putSnapshot)
}

func (s *Server) clientRoutes(g Groups) {
	s.messageRoutes(g.Peer, paxos.KindNotify, paxos.KindRoute, paxos.KindProposed, paxos.KindRefused,
		paxos.KindSurveyed, paxos.KindConfigured)
}
