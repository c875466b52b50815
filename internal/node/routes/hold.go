package routes

import (
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/gin-gonic/gin"

	"paxos/internal/node/httpio"
	"paxos/paxos"
)

// A hold always expires, because no write succeeds while all proposers are held.
const (
	defaultHold = 10 * time.Minute
	maxHold     = 30 * time.Minute
)

// postHold keeps a proposer from leading for a time, so that a person can run a round of Paxos by hand. It answers when
// the proposer no longer leads.
func (s *Server) postHold(c *gin.Context) error {
	text := c.DefaultQuery("for", defaultHold.String())
	length, err := time.ParseDuration(text)
	if err != nil || length < time.Second || length > maxHold {
		return httpio.BadRequest(fmt.Errorf("parameter for: %.40q is not a duration from 1s to %v", text, maxHold),
			"for example 5m; DELETE /hold ends a hold")
	}
	p, successor := s.role.Proposer, paxos.NodeID(c.Query("successor"))
	if successor != "" && (successor == s.Settings.ID ||
		!slices.Contains(s.links.Gossip.Of(paxos.ProposerRole), successor)) {
		return httpio.BadRequest(fmt.Errorf("parameter successor: %.70q is not another running proposer", successor),
			"paxosctl status lists the proposers")
	}
	hold := func() {
		p.Hold(s.Settings.Ticks(length), s.Settings.Ticks(retireLimit))
		p.SetSuccessor(successor)
	}
	if err := s.InspectLoop(c, hold); err != nil {
		return err
	}
	hasYielded := func() bool { return p.Stopped() || p.Status().HeldMillis == 0 }
	if err := s.Loop.Await(c.Request.Context(), hasYielded); err != nil {
		return s.Stuck(err)
	}
	return s.replyHeld(c, length)
}

func (s *Server) deleteHold(c *gin.Context) error {
	if err := s.InspectLoop(c, s.role.Proposer.Release); err != nil {
		return err
	}
	return s.replyHeld(c, 0)
}

func (s *Server) replyHeld(c *gin.Context, length time.Duration) error {
	return httpio.Reply(c, http.StatusOK, map[string]any{"node": s.Settings.ID, "held_seconds": length.Seconds()})
}
