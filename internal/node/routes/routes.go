package routes

import (
	"slices"

	"github.com/gin-gonic/gin"

	"paxos/internal/http/httpio"
	"paxos/paxos"
)

// Groups has one route group for each class.
type Groups struct {
	Open, Login, User, Admin, Peer, Operator, RootOperator Group
}

// routes returns a router with the middleware and the routes of this node's role.
func (s *Server) routes() *Router {
	r := NewRouter(s.Measures.Requests)
	r.Engine.Use(s.InParts, s.frontend.Prepare, s.guard(r.unrouted), httpio.Timed(r.metricOf))
	r.Engine.NoRoute(httpio.Handle(s.noRoute))
	r.Engine.NoMethod(httpio.Handle(s.noMethod))
	group := func(of Class, certificates ...gin.HandlerFunc) Group {
		before, after := s.frontend.Guards(of)
		return r.Group(of, slices.Concat(before, certificates, after)...)
	}
	g := Groups{Open: group(Open), Login: group(Login), User: group(User), Admin: group(Admin),
		Peer: group(Peers, s.parts.PeersOnly), Operator: group(Operators, s.operatorsOnly),
		RootOperator: group(RootOperators, s.operatorsOnly)}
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
	s.frontend.AddRoutes(g)
	return r
}

func (s *Server) nodeRoutes(g Groups) {
	g.Open.GET("/health", s.getHealth)
	g.Open.GET("/livez", s.getLivez)
	g.Open.GET("/readyz", s.getReadyz)
	g.Open.GET("/view-logs", s.viewLogs, "since", "limit", "kind", "format", "follow", "slot", "newest")
	g.Open.Mount("/metrics", gin.WrapH(s.parts.MetricsHandler))
	g.Open.GET("/gossip/nodes", s.getGossip)
	g.Peer.POST("/gossip", s.postGossip)
}

func (s *Server) proposerRoutes(g Groups) {
	s.messageRoute(g.Peer, "/propose", paxos.KindPropose)
	s.messageRoute(g.Peer, "/promise", paxos.KindPromise)
	s.messageRoute(g.Peer, "/accepted", paxos.KindAccepted)
	s.messageRoute(g.Peer, "/nack", paxos.KindNack)
	s.messageRoute(g.Peer, "/finish", paxos.KindFinish)
	s.messageRoute(g.Peer, "/handover", paxos.KindHandover)
	s.messageRoute(g.Peer, "/surveyed", paxos.KindSurveyed)
	s.messageRoute(g.Peer, "/heard", paxos.KindHeard)
	s.messageRoute(g.Peer, "/configured", paxos.KindConfigured)
	s.messageRoute(g.Peer, "/locate", paxos.KindLocate)
	s.messageRoute(g.Peer, "/route", paxos.KindRoute)
	// A proposer forwards commands, so it gets the leader's answers too.
	s.messageRoute(g.Peer, "/proposed", paxos.KindProposed)
	s.messageRoute(g.Peer, "/refused", paxos.KindRefused)

	g.Open.GET("/leader", s.getLeader)
	g.Operator.POST("/retire", s.postRetire)
}

func (s *Server) acceptorRoutes(g Groups) {
	s.messageRoute(g.Peer, "/prepare", paxos.KindPrepare)
	s.messageRoute(g.Peer, "/accept", paxos.KindAccept)
	s.initRoute(g.Peer, "/init")
	s.messageRoute(g.Peer, "/survey", paxos.KindSurvey)
	s.messageRoute(g.Peer, "/heartbeat", paxos.KindHeartbeat)
	s.messageRoute(g.Peer, "/highest", paxos.KindHighest)
	s.messageRoute(g.Peer, "/catch-up", paxos.KindCatchUp)
	s.messageRoute(g.Peer, "/initialised", paxos.KindInitialised)
	s.messageRoute(g.Peer, "/form", paxos.KindForm)
	s.messageRoute(g.Peer, "/formed", paxos.KindFormed)
	s.messageRoute(g.Peer, "/enroll", paxos.KindEnroll)
	s.messageRoute(g.Peer, "/kept", paxos.KindKept)
	s.messageRoute(g.Peer, "/begin", paxos.KindBegin)
	s.messageRoute(g.Peer, "/surveyed", paxos.KindSurveyed)
	s.messageRoute(g.Peer, "/configured", paxos.KindConfigured)

	s.witnessRoute(g.Peer, "/witness")
	g.Open.GET("/highest", s.getHighest, "timeout")
	g.Open.GET("/slots", s.getSlots, "from", "limit")
	g.Operator.POST("/recover", s.postRecover)
}

func (s *Server) learnerRoutes(g Groups) {
	s.messageRoute(g.Peer, "/learn", paxos.KindLearn)
	s.messageRoute(g.Peer, "/catch-up", paxos.KindCatchUp)
	s.messageRoute(g.Peer, "/voted", paxos.KindVoted)
	s.messageRoute(g.Peer, "/chosen", paxos.KindChosen)
	s.messageRoute(g.Peer, "/surveyed", paxos.KindSurveyed)
	s.messageRoute(g.Peer, "/nack", paxos.KindNack)
	s.messageRoute(g.Peer, "/highest-is", paxos.KindHighestIs)
	s.messageRoute(g.Peer, "/state-is", paxos.KindStateIs)
	s.messageRoute(g.Peer, "/snapshot-ask", paxos.KindSnapshotAsk)
	s.messageRoute(g.Peer, "/snapshot-part", paxos.KindSnapshotPart)
	s.messageRoute(g.Peer, "/configured", paxos.KindConfigured)
	// A learner proposes the commands that maintain the state, so it gets a proposer's answers too.
	s.messageRoute(g.Peer, "/proposed", paxos.KindProposed)
	s.messageRoute(g.Peer, "/refused", paxos.KindRefused)

	g.Admin.GET("/chosen", s.getChosen, "from", "limit")
	g.Admin.GET("/snapshot", s.getSnapshot, "latest")
	g.Admin.POST("/version", s.postVersion, "timeout")
	g.Open.GET("/slots", s.getSlots, "from", "limit")
	g.Open.GET("/members", s.getMembers)
	g.RootOperator.POST("/members", s.postMembers, "timeout")
	g.Operator.GET("/recover", s.getLeftState)
	g.Operator.POST("/recover", s.postRecover)
	g.Operator.PUT("/snapshot", s.putSnapshot)
}

func (s *Server) clientRoutes(g Groups) {
	s.messageRoute(g.Peer, "/notify", paxos.KindNotify)
	s.messageRoute(g.Peer, "/route", paxos.KindRoute)
	s.messageRoute(g.Peer, "/proposed", paxos.KindProposed)
	s.messageRoute(g.Peer, "/refused", paxos.KindRefused)
	s.messageRoute(g.Peer, "/surveyed", paxos.KindSurveyed)
	s.messageRoute(g.Peer, "/configured", paxos.KindConfigured)
}
