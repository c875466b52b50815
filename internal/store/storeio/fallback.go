package storeio

import (
	"time"

	"github.com/gin-gonic/gin"

	"paxos/internal/node/serve"
)

// A read of values without ?consistency= is linearizable. If no quorum answers, it falls back to the state of a learner
// that has caught up since its start, so that the log can be read while the acceptors are stopped.

// Attempt is one step of such a read. A client service names it in HeaderAttempt, because it must try all learners
// before one of them falls back.
type Attempt string

// The attempts.
const (
	WithQuorum    Attempt = "quorum"
	WithoutQuorum Attempt = "no-quorum"
)

const (
	// HeaderAttempt is a header, and not a parameter, because a learner of the last release must ignore it.
	HeaderAttempt = "Paxos-Attempt"
	// QuorumPatience is how long the first learner waits for a quorum, and then all others together. Twice that leaves
	// time to answer within two seconds.
	QuorumPatience = 700 * time.Millisecond
)

// MayFallBack reports whether a request for values leaves its consistency to the cluster. The values of one slot are
// the same at every learner.
func MayFallBack(c *gin.Context, ask ValuesQuery) bool {
	_, isExplicit := c.GetQuery("consistency")
	return !isExplicit && ask.Slot == 0
}

// FallBack makes the attempts of such a read within timeout. try returns the code of its failure, if it has one.
// The last attempt's outcome is that of the read.
func FallBack(timeout time.Duration, try func(Attempt, time.Duration) serve.Code) {
	end := time.Now().Add(timeout)
	if try(WithQuorum, timeout*3/4) == serve.NoQuorum {
		try(WithoutQuorum, max(time.Until(end), timeout/4))
	}
}
