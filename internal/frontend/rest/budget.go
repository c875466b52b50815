package rest

import (
	"time"

	"github.com/gin-gonic/gin"

	"paxos/internal/base/budget"
	"paxos/internal/node/httpio"
)

// exportWait is how long an export of the state waits for other exports to finish.
const exportWait = time.Minute

// reserveExport is middleware that reserves from the budget what an export needs: memory for a page of the Paxos log
// (/chosen), or one of the limited permits for concurrent exports of the state (/snapshot).
func (s *Server) reserveExport(c *gin.Context) {
	var err error
	switch ctx, t := c.Request.Context(), httpio.TicketOf(c); c.FullPath() {
	case "/chosen":
		// WholeAnswer reserves the page's memory, and Fit waits and repeats that while there is no room.
		err = t.Fit(ctx, func() error { return t.WholeAnswer(httpio.MessageBytes / 2) })
	case "/snapshot":
		export := budget.Hold{Account: s.Budget.Exports, Caller: t.Caller(), Link: t.Hold.Link}
		defer export.Release()
		httpio.WithoutReadTimeout(c)
		err = export.Reserve(ctx, 1, exportWait)
	}
	if err != nil {
		httpio.Fail(c, err)
		return
	}
	c.Next()
}
