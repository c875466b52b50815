package rest

import (
	"net/http"
	"slices"
	"strings"

	"github.com/gin-gonic/gin"

	"paxos/internal/base/metrics"
	"paxos/internal/http/httpio"
	"paxos/paxos"
)

// router is a gin engine, and what gin does not record about its routes.
type router struct {
	engine   *gin.Engine
	routes   []routeInfo  // in the order of registration
	messages []paxos.Kind // that have a route

	requests *metrics.Requests
	metrics  map[routeKey]*metrics.Route
	unrouted *metrics.Route // counts the requests that reach no route
}

// routeKey identifies a route. The path is a pattern, as gin.Context.FullPath returns it.
type routeKey struct{ method, path string }

// routeInfo describes a route.
type routeInfo struct {
	routeKey
	class      class
	parameters []string // of the query
}

// newRouter returns a router without routes or middleware. Requests may be nil.
func newRouter(requests *metrics.Requests) *router {
	return &router{
		engine:   httpio.NewEngine(),
		requests: requests,
		metrics:  map[routeKey]*metrics.Route{},
		unrouted: requests.Route(httpio.NoRoute, httpio.NoRoute),
	}
}

func (r *router) metricOf(c *gin.Context) *metrics.Route {
	if metric, ok := r.metrics[routeKey{c.Request.Method, c.FullPath()}]; ok {
		return metric
	}
	return r.unrouted
}

// has reports whether a route matches a method and an escaped path.
func (r *router) has(method, path string) bool {
	return slices.ContainsFunc(r.routes, func(route routeInfo) bool {
		return route.method == method && matches(route.path, path)
	})
}

// matches reports whether a path matches a pattern, in which :name stands for one segment that is not empty, and *name
// for the rest.
func matches(pattern, path string) bool {
	segments := strings.Split(path, "/")
	for i, want := range strings.Split(pattern, "/") {
		switch {
		case strings.HasPrefix(want, "*"):
			return i < len(segments)
		case i >= len(segments), want != segments[i] && (!strings.HasPrefix(want, ":") || segments[i] == ""):
			return false
		}
	}
	return len(segments) == strings.Count(pattern, "/")+1
}

// group is the gin route group of one class. Its methods GET, POST, PUT and DELETE take a handler that returns an
// error, and the names of the route's query parameters. The route refuses any other parameter.
type group struct {
	router *router
	class  class
	routes *gin.RouterGroup
}

// group returns a group whose middleware runs after the middleware that the engine has now.
func (r *router) group(of class, middleware ...gin.HandlerFunc) group {
	return group{router: r, class: of, routes: r.engine.Group("/", middleware...)}
}

// GET adds a route for GET, and one for HEAD (RFC 9110, section 9.1), whose body net/http discards.
func (g group) GET(path string, h httpio.Handler, parameters ...string) {
	g.handle(http.MethodGet, path, h, parameters)
	g.handle(http.MethodHead, path, h, parameters)
}

// POST adds a route for POST.
func (g group) POST(path string, h httpio.Handler, parameters ...string) {
	g.handle(http.MethodPost, path, h, parameters)
}

// PUT adds a route for PUT.
func (g group) PUT(path string, h httpio.Handler, parameters ...string) {
	g.handle(http.MethodPut, path, h, parameters)
}

// DELETE adds a route for DELETE.
func (g group) DELETE(path string, h httpio.Handler, parameters ...string) {
	g.handle(http.MethodDelete, path, h, parameters)
}

// mount adds routes for GET and HEAD whose handlers come from another package. It does not check their parameters.
func (g group) mount(path string, handlers ...gin.HandlerFunc) {
	g.add(routeKey{http.MethodGet, path}, nil, handlers...)
	g.add(routeKey{http.MethodHead, path}, nil, handlers...)
}

func (g group) handle(method, path string, h httpio.Handler, parameters []string) {
	g.add(routeKey{method, path}, parameters, httpio.Known(parameters...), httpio.Handle(h))
}

func (g group) add(key routeKey, parameters []string, handlers ...gin.HandlerFunc) {
	g.routes.Handle(key.method, key.path, handlers...)
	g.router.routes = append(g.router.routes, routeInfo{routeKey: key, class: g.class, parameters: parameters})
	g.router.metrics[key] = g.router.requests.Route(key.method, key.path)
}
