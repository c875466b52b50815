package page

import (
	"github.com/gin-gonic/gin"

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
	login, err := s.Logins.NewToken(c.Request.Context(), storeio.CredentialsOf(c.Request), 0)
	switch {
	case err != nil:
		httpio.Fail(c, err)
	case login.Root && login.Token != "":
		c.Set(authorizationKey, "Bearer "+login.Token) // also for a caller who has only a certificate
	case login.User != "":
		httpio.Fail(c, store.FailureError(kv.NotRoot(login.User)))
	}
}
