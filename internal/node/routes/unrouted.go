package routes

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/gin-gonic/gin"

	"paxos/internal/node/httpio"
)

// noRoute answers a request whose path has no route, and lists the paths that have one.
func (s *Server) noRoute(c *gin.Context) error {
	hint, answered := s.port.Frontend.AnswerUnrouted(c)
	if answered {
		return nil
	}
	var paths []string
	for _, route := range s.Router.Routes {
		paths = append(paths, strings.ReplaceAll(route.Path, "*", ":"))
	}
	slices.Sort(paths)
	return httpio.NewProblem("not-found", http.StatusNotFound,
		fmt.Sprintf("%s has no %s", s.Settings.ID, c.Request.URL.Path),
		hint+"it has "+strings.Join(slices.Compact(paths), " "))
}

// noMethod answers a request whose path has routes for other methods only. Gin has listed them in Allow.
func (s *Server) noMethod(c *gin.Context) error {
	// Where a literal segment competes with a parameter, gin 1.12 backtracks into the routes of the previous method,
	// and lists too many. Only the profiles have such routes.
	if strings.HasPrefix(c.Request.URL.Path, "/debug/pprof/") {
		c.Header("Allow", "GET, HEAD")
	}
	hint, _ := s.port.Frontend.AnswerUnrouted(c)
	return httpio.NewProblem("wrong-method", http.StatusMethodNotAllowed,
		fmt.Sprintf("%s does not accept %s", c.Request.URL.Path, c.Request.Method),
		hint+"it takes "+c.Writer.Header().Get("Allow"))
}
