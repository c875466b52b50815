package rest

import (
	"net/http"

	"github.com/gin-gonic/gin"

	"paxos/client/api"
	"paxos/internal/node/httpio"
	"paxos/internal/store/storeio"
)

// reportIfSlow is middleware that passes a slow request of a user to the slow log. It leaves out streams, which are as
// long as their callers like, and the reads that a client service has passed on, which that service reports.
func (s *Server) reportIfSlow(c *gin.Context) {
	c.Next()
	summary := httpio.TicketOf(c).Timing.Summary()
	if !s.Node.Slow.IsSlow(summary.Took) || httpio.IsStream(c) || s.IsForwarded(c) ||
		c.FullPath() == "/watch" || c.FullPath() == "/query" {
		return
	}
	s.Node.ReportSlow(storeio.CallerOf(c), summary, "rest", verbOf(c), s.keysOf(c)...)
}

// getSlow answers GET /slow: the latest slow requests at this node.
func (s *Server) getSlow(c *gin.Context) error {
	latest := append([]api.SlowRequest{}, s.Node.Slow.Latest()...)
	return storeio.Reply(c, http.StatusOK, api.SlowRequests{Requests: latest})
}
