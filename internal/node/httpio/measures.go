package httpio

import (
	"net/http"
	"time"

	"github.com/gin-gonic/gin"

	"paxos/internal/base/metrics"
)

// Measures holds a server's metrics. A nil metric is not recorded.
type Measures struct {
	Requests *metrics.Requests
	// These are the latency of the reads that ask the acceptors, and the numbers of such reads that were answered and
	// refused.
	Read                      *metrics.Histogram
	ReadAnswered, ReadRefused *metrics.Count
}

// NoRoute is the method label and the route label of a request that matches no route. Using the request's path would
// let anybody create labels.
const NoRoute = "none"

// Timed returns middleware that counts and times each request in the metric that metricOf returns for it. A request
// that becomes a stream is counted when the stream ends, and is not timed.
func Timed(metricOf func(*gin.Context) *metrics.Route) gin.HandlerFunc {
	return func(c *gin.Context) {
		begun := time.Now()
		c.Next()
		metricOf(c).Answered(c.Writer.Status(), time.Since(begun), IsStream(c))
	}
}

// IsStream reports whether a request has become a stream.
func IsStream(c *gin.Context) bool {
	w, _ := partWriterOf(c)
	return c.Writer.Status() == http.StatusSwitchingProtocols || w != nil && w.flushed
}

// RecordQuorumRead records the result of a read that asked the acceptors.
func (m *Measures) RecordQuorumRead(took time.Duration, ready bool) {
	if !ready {
		m.ReadRefused.Add(1)
		return
	}
	m.ReadAnswered.Add(1)
	m.Read.Took(took)
}
