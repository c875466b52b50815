package httpio

import (
	"time"

	"github.com/sirupsen/logrus"

	"paxos/internal/router"
	"paxos/internal/store"
	"paxos/internal/store/logins"
	"paxos/paxos"
)

// Endpoint is what every endpoint of a node has.
type Endpoint struct {
	*store.Node
	Log    *logrus.Entry
	Logins *logins.Cache // nil where nobody asks for keys
	// Version gives the cluster's, as far as this node was told.
	Version     func() paxos.Number
	Measures    Measures
	PartTimeout time.Duration // for each part of an answer; see Parts
}

// Handler answers a request, or says why not with a store.Error or a client.Problem.
type Handler func(*router.Context) error

// Handle makes a handler of the router.
func Handle(h Handler) router.HandlerFunc {
	return func(c *router.Context) {
		if err := h(c); err != nil {
			Fail(c, err)
		}
	}
}

// Look calls look in the node's loop.
func (e *Endpoint) Look(c *router.Context, look func()) error {
	if err := e.Inspect(c.Request.Context(), look); err != nil {
		return e.Stuck(err)
	}
	return nil
}
