package httpio

import (
	"net/http"
	"time"

	"paxos/internal/metrics"
	"paxos/internal/router"
	"paxos/internal/tuning"
)

// Measures are what a server measures; what is nil it does not.
type Measures struct {
	Requests *metrics.Requests
	// Panics of requests, and connections that could not be accepted.
	Panics, AcceptFailures *metrics.Count
	// Of reads that ask the acceptors: how long until the answer, and how many
	// were answered or refused.
	Read                      *metrics.Histogram
	ReadAnswered, ReadRefused *metrics.Count
	// Served are, at a client service, the answers of each learner.
	Served *metrics.OpenCounts
	// Batches counts how many reads go together, nil if nobody asks.
	Batches *tuning.BatchMeter
}

// NoRoute is the route of what has none: its paths are anybody's to invent.
const NoRoute = "none"

// Timed counts the requests of a route. Those that become a stream are counted
// when it ends.
func Timed(route *metrics.Route) router.HandlerFunc {
	return func(c *router.Context) {
		begun := time.Now()
		c.Next()
		w, _ := c.Writer.(*partWriter)
		status := c.Writer.Status()
		route.Answered(status, time.Since(begun), status == http.StatusSwitchingProtocols || w != nil && w.flushed)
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
