package rest

import (
	"fmt"
	"net/http"
	"strings"
	"sync"

	"github.com/gin-gonic/gin"

	"paxos/gossip"
	"paxos/internal/node/httpio"
	"paxos/internal/node/routes"
	"paxos/paxos"
)

// AnswerUnrouted implements routes.Frontend. It leads a browser that asks for / to the web page.
func (s *Server) AnswerUnrouted(c *gin.Context) (hint string, answered bool) {
	if c.Request.URL.Path == "/" && wantsPage(c.Request) {
		httpio.Handle(s.index)(c)
		return "", true
	}
	return s.clientServiceHint(c.Request), false
}

// addressesInHint bounds how many client services a hint names.
const addressesInHint = 3

// storeRouter returns the routes that client services have for users. It is only for look-ups, and must not serve.
var storeRouter = sync.OnceValue(func() (r *routes.Router) {
	httpio.WithReleaseMode(func() {
		r = routes.NewRouter(nil)
		g := routes.Groups{Login: r.Group(routes.Login), User: r.Group(routes.User)}
		storeRoutes(g, &storeWriter{}, &relay{}, nil)
	})
	return r
})

// clientServiceHint returns the beginning of a hint if this node has no route for a request, but client services have
// one. Otherwise it returns "".
func (s *Server) clientServiceHint(r *http.Request) string {
	if s.Settings.Role == paxos.ClientRole || !storeRouter().Has(r.Method, r.URL.EscapedPath()) {
		return ""
	}
	hint := fmt.Sprintf("this node has the role %s; only client services serve %s %s", s.Settings.Role, r.Method,
		r.URL.Path)
	if list := s.clientServices(); len(list) > 0 {
		hint += ", for example at " + strings.Join(list, " or ")
	}
	return hint + "; "
}

// clientServices returns the addresses of some client services that gossip knows.
func (s *Server) clientServices() (list []string) {
	for _, m := range s.links.Gossip.Members() {
		if m.Role == paxos.ClientRole && m.State == gossip.Alive && m.REST != "" && len(list) < addressesInHint {
			list = append(list, m.REST)
		}
	}
	return list
}
