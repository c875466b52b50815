package rest

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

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

// clientServiceHint returns the beginning of a hint if this node has no route for a request, but client services have
// one. Otherwise it returns "".
func (s *Server) clientServiceHint(r *http.Request) string {
	isServed := func(declared route) bool {
		return declared.atClient != nil && declared.class != routes.Admin &&
			declared.key().Matches(r.Method, r.URL.EscapedPath())
	}
	if s.Settings.Role == paxos.ClientRole || !slices.ContainsFunc(s.storeRoutes(), isServed) {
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
