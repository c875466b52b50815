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
	// quorumPatience leaves time to answer within two seconds.
	quorumPatience = 1400 * time.Millisecond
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
	rest := func() time.Duration { return max(time.Until(end), time.Millisecond) }
	code := try(WithQuorum, min(quorumPatience, timeout*3/4))
	if code == serve.NotAppliedYet || code == serve.NoLearner { // a learner is slow, and may well have a quorum
		code = try(WithQuorum, rest()*3/4)
	}
	if code == serve.NoQuorum {
		try(WithoutQuorum, rest())
	}
}
