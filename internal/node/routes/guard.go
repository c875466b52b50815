package routes

import (
	"net/http"
	"time"

	"github.com/gin-gonic/gin"

	"paxos/internal/base/metrics"
	"paxos/internal/http/httpbase"
	"paxos/internal/http/httpio"
)

// guard returns middleware that refuses requests from pages of other sites, requests without the TLS that the node
// requires, bodies that a handler would misread, and requests of other clusters. It counts these requests in refused,
// not in their route's metric.
func (s *Server) guard(refused *metrics.Route) gin.HandlerFunc {
	return func(c *gin.Context) {
		begun := time.Now()
		err := s.unwelcome(c.Request)
		if err == nil {
			err = s.checkCluster(c)
		}
		if err == nil {
			return
		}
		if httpbase.Problem(err).Status == http.StatusUnsupportedMediaType {
			c.Header("Accept-Encoding", "identity")
		}
		httpio.Fail(c, err)
		refused.Answered(c.Writer.Status(), time.Since(begun), false)
	}
}

func (s *Server) unwelcome(r *http.Request) error {
	if s.Settings.TLS.ForAll() && !httpio.IsSecure(r.Context()) {
		return httpbase.NewProblem("needs-tls", http.StatusBadRequest, "this port is for TLS only",
			"use https:// and the cluster's authority; this request was sent unencrypted")
	}
	// No page can ask for a stream between nodes: browsers set Upgrade themselves.
	return s.port.Guard.Refuse(r, httpio.StreamAsked(r) != "")
}
