package page

import (
	"context"
	"time"

	"github.com/gin-gonic/gin"

	"paxos/internal/base/sleep"
	"paxos/internal/kv"
	"paxos/internal/node/httpio"
	"paxos/internal/store"
	"paxos/internal/store/storeio"
)

// authorizationKey is the gin.Context key of the Authorization header that a scripted demonstration or an injected
// fault uses on behalf of its caller.
const authorizationKey = "authorization"

// Root is middleware that admits only root, if the store needs users. It asks a learner each time, because nothing
// checks these requests later.
func (s *Server) Root(c *gin.Context) {
	login, err := s.Logins.NewToken(c.Request.Context(), storeio.CredentialsOf(c.Request), store.SharedToken)
	switch {
	case err != nil:
		httpio.Fail(c, err)
	case login.Root && login.Token != "":
		c.Set(authorizationKey, "Bearer "+login.Token) // also for a caller who has only a certificate
	case login.User != "":
		httpio.Fail(c, store.FailureError(kv.NotRoot(login.User)))
	}
}

// recheckEvery is how often a request that stays open asks whether its caller is still root.
const recheckEvery = 2 * time.Second

// awaitEndOfLogin returns when a learner no longer takes the credentials for root's, or when ctx ends. A learner that
// does not answer ends nothing, because scenes stop nodes on purpose.
func (s *Server) awaitEndOfLogin(ctx context.Context, proof store.Credentials) {
	for sleep.For(ctx, recheckEvery) {
		login, err := s.Logins.NewToken(ctx, proof, store.SharedToken)
		if store.IsUnauthenticated(err) || login.User != "" && !login.Root {
			return
		}
	}
}
