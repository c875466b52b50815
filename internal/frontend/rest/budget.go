package rest

import (
	"time"

	"github.com/gin-gonic/gin"

	"paxos/internal/base/budget"
	"paxos/internal/node/httpio"
)

// exportPatience is how long an export waits for its turn.
const exportPatience = time.Minute

// exportInTurn is middleware that reserves what an export of the log or the state takes.
func (s *Server) exportInTurn(c *gin.Context) {
	var err error
	switch ctx, t := c.Request.Context(), httpio.TicketOf(c); c.FullPath() {
	case "/chosen":
		err = t.Fit(ctx, func() error { return t.WholeAnswer(httpio.MessageBytes / 2) })
	case "/snapshot":
		state := budget.Hold{Account: s.Budget.Exports, Caller: t.Caller(), Link: t.Hold.Link}
		defer state.Release()
		httpio.WithoutReadTimeout(c)
		err = state.Reserve(ctx, 1, exportPatience)
	}
	if err != nil {
		httpio.Fail(c, err)
		return
	}
	c.Next()
}
