package httpio

import (
	"net/http"
	"time"

	"github.com/gin-gonic/gin"

	"paxos/internal/base/metrics"
)

// Measures are what a server measures; what is nil it does not.
type Measures struct {
	Requests *metrics.Requests
	// Of reads that ask the acceptors: how long until the answer, and how many
	// were answered or refused.
	Read                      *metrics.Histogram
	ReadAnswered, ReadRefused *metrics.Count
}

// NoRoute is the method and the route in the metrics of a request that reaches no route. Its own path would let
// anybody create labels.
const NoRoute = "none"

// Timed returns middleware that counts and times each request in the metric that metricOf returns for it. A request
// that becomes a stream is counted when the stream ends, and is not timed.
func Timed(metricOf func(*gin.Context) *metrics.Route) gin.HandlerFunc {
	return func(c *gin.Context) {
		begun := time.Now()
		c.Next()
		w, _ := partWriterOf(c)
		status := c.Writer.Status()
		stream := status == http.StatusSwitchingProtocols || w != nil && w.flushed
		metricOf(c).Answered(status, time.Since(begun), stream)
	}
}

// Asked tells how a read went that asked the acceptors.
func (m *Measures) Asked(took time.Duration, ready bool) {
	if !ready {
		m.ReadRefused.Add(1)
		return
	}
	m.ReadAnswered.Add(1)
	m.Read.Took(took)
}
