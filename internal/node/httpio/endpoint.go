package httpio

import (
	"time"

	"github.com/gin-gonic/gin"
	"github.com/sirupsen/logrus"

	"paxos/internal/node/serve"
)

// Endpoint holds what all handlers of a node share.
type Endpoint struct {
	*serve.Node
	Log         *logrus.Entry
	Measures    Measures
	PartTimeout time.Duration // limits the write of each part of an answer; see InParts
}

// Handler answers a request, or returns a serve.Error or ProblemDetails to be sent as the answer.
type Handler func(*gin.Context) error

// Handle adapts h to gin. If h returns an error, the error is the answer, and no further handler runs.
func Handle(h Handler) gin.HandlerFunc {
	return func(c *gin.Context) {
		if err := h(c); err != nil {
			Fail(c, err)
		}
	}
}

// InspectLoop calls fn in the node's loop, and waits for it.
func (e *Endpoint) InspectLoop(c *gin.Context, fn func()) error {
	if err := e.Inspect(c.Request.Context(), fn); err != nil {
		return e.Stuck(err)
	}
	return nil
}
