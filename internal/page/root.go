package page

import (
	"net/http"
	"slices"

	"github.com/gin-gonic/gin"

	"paxos/internal/node/httpbase"
	"paxos/internal/node/httpio"
	"paxos/internal/node/serve"
	"paxos/internal/store"
	"paxos/internal/store/storeio"
	"paxos/kv"
	"paxos/paxos"
)

// authorizationKey names, in a gin.Context, the header with which a scene or a fault acts for its caller.
const authorizationKey = "authorization"

// Root is middleware that admits only root, if the store needs users. It asks a learner each time, because nothing
// checks these requests later.
func (s *Server) Root(c *gin.Context) {
	// Until a learner tells the version, a client service assumes the first one, which has no users.
	isLearner := func(id paxos.NodeID) bool { return s.Hub.RoleOf(id) == paxos.LearnerRole }
	if s.Hub.Version() == paxos.FirstVersion && !slices.ContainsFunc(s.Hub.Streams(), isLearner) {
		httpio.Fail(c, httpbase.NewProblem(string(serve.NotApplied), http.StatusServiceUnavailable,
			"no learner has told this client service yet whether users are needed",
			"try again; paxosctl explain says what helps"))
		return
	}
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
