package rest

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"

	"github.com/gin-gonic/gin"

	"paxos/gossip"
	"paxos/internal/frontend/rest/relay"
	"paxos/internal/frontend/rest/writes"
	"paxos/internal/http/httpbase"
	"paxos/paxos"
)

// addressesInHint bounds how many client services a hint names.
const addressesInHint = 3

// noRoute answers a request whose path has no route, and lists the paths that have one. A browser that asks for / is
// led to the web page.
func (s *Server) noRoute(c *gin.Context) error {
	if c.Request.URL.Path == "/" && wantsPage(c.Request) {
		return s.index(c)
	}
	var paths []string
	for _, route := range s.router.routes {
		paths = append(paths, strings.ReplaceAll(route.path, "*", ":"))
	}
	slices.Sort(paths)
	return httpbase.NewProblem("not-found", http.StatusNotFound,
		fmt.Sprintf("%s has no %s", s.Settings.ID, c.Request.URL.Path),
		s.clientServiceHint(c.Request)+"it has "+strings.Join(slices.Compact(paths), " "))
}

// noMethod answers a request whose path has routes for other methods only. Gin has listed them in Allow.
func (s *Server) noMethod(c *gin.Context) error {
	// Where a literal segment competes with a parameter, gin 1.12 backtracks into the routes of the previous method,
	// and lists too many. Only the profiles have such routes.
	if strings.HasPrefix(c.Request.URL.Path, "/debug/pprof/") {
		c.Header("Allow", "GET, HEAD")
	}
	return httpbase.NewProblem("wrong-method", http.StatusMethodNotAllowed,
		fmt.Sprintf("%s does not accept %s", c.Request.URL.Path, c.Request.Method),
		s.clientServiceHint(c.Request)+"it takes "+c.Writer.Header().Get("Allow"))
}

// storeRouter returns the routes that client services have for users. It is only for look-ups, and must not serve.
var storeRouter = sync.OnceValue(func() *router {
	r := newRouter(nil)
	storeRoutes(groups{login: r.group(login), user: r.group(user)}, &writes.Server{}, &relay.Relay{}, nil)
	return r
})

// clientServiceHint returns the beginning of a hint if client services have a route for a request that this node has
// none for. Otherwise it returns "".
func (s *Server) clientServiceHint(r *http.Request) string {
	if s.Settings.Role == paxos.ClientRole || !storeRouter().has(r.Method, r.URL.EscapedPath()) {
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
	for _, m := range s.parts.Gossip.Members() {
		if m.Role == paxos.ClientRole && m.State == gossip.Alive && m.REST != "" && len(list) < addressesInHint {
			list = append(list, m.REST)
		}
	}
	return list
}
