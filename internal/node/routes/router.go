package routes

import (
	"net/http"
	"strings"

	"github.com/gin-gonic/gin"

	"paxos/internal/base/metrics"
	"paxos/internal/node/httpio"
	"paxos/paxos"
)

// Router is a gin engine, plus the class, parameters and metric of each route.
type Router struct {
	Engine   *gin.Engine
	Routes   []Route      // in the order of registration
	messages []paxos.Kind // the kinds of message that have a route

	requests *metrics.Requests
	metrics  map[Key]*metrics.Route
	unrouted *metrics.Route // counts the requests that reach no route
}

// Key identifies a route. The path is a pattern, as gin.Context.FullPath returns it.
type Key struct{ Method, Path string }

// Route describes a route.
type Route struct {
	Key
	Class      Class
	Parameters []string // the allowed query parameters
}

// NewRouter returns a router without routes or middleware. Requests may be nil.
func NewRouter(requests *metrics.Requests) *Router {
	return &Router{
		Engine:   httpio.NewEngine(),
		requests: requests,
		metrics:  map[Key]*metrics.Route{},
		unrouted: requests.Route(httpio.NoRoute, httpio.NoRoute),
	}
}

func (r *Router) metricOf(c *gin.Context) *metrics.Route {
	if metric, ok := r.metrics[Key{c.Request.Method, c.FullPath()}]; ok {
		return metric
	}
	return r.unrouted
}

// Matches reports whether the route serves a method and an escaped path. A route for GET also serves HEAD.
func (k Key) Matches(method, path string) bool {
	return (method == k.Method || method == http.MethodHead && k.Method == http.MethodGet) && matchesPath(k.Path, path)
}

// matchesPath reports whether a path matches a pattern, in which :name stands for one segment that is not empty, and
// *name for the rest.
func matchesPath(pattern, path string) bool {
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

// Group is the gin route group of one class. Its methods GET, POST, PUT and DELETE take a handler that returns an
// error, and the names of the route's query parameters. The route refuses any other parameter.
type Group struct {
	router *Router
	class  Class
	routes *gin.RouterGroup
}

// Group returns a group whose middleware runs after the middleware that the engine has now.
func (r *Router) Group(class Class, middleware ...gin.HandlerFunc) Group {
	return Group{router: r, class: class, routes: r.Engine.Group("/", middleware...)}
}

// GET adds a route for GET.
func (g Group) GET(path string, h httpio.Handler, parameters ...string) {
	g.Handle(Key{http.MethodGet, path}, h, parameters...)
}

// POST adds a route for POST.
func (g Group) POST(path string, h httpio.Handler, parameters ...string) {
	g.Handle(Key{http.MethodPost, path}, h, parameters...)
}

// PUT adds a route for PUT.
func (g Group) PUT(path string, h httpio.Handler, parameters ...string) {
	g.Handle(Key{http.MethodPut, path}, h, parameters...)
}

// DELETE adds a route for DELETE.
func (g Group) DELETE(path string, h httpio.Handler, parameters ...string) {
	g.Handle(Key{http.MethodDelete, path}, h, parameters...)
}

// Mount adds a route for GET whose handlers come from another package. It does not check their parameters.
func (g Group) Mount(path string, handlers ...gin.HandlerFunc) {
	g.add(Key{http.MethodGet, path}, nil, handlers...)
}

// Handle adds a route.
func (g Group) Handle(key Key, h httpio.Handler, parameters ...string) {
	g.add(key, parameters, httpio.AllowParameters(parameters...), httpio.Handle(h))
}

// add adds a route. With GET it also adds HEAD (RFC 9110, section 9.1), whose body net/http discards.
func (g Group) add(key Key, parameters []string, handlers ...gin.HandlerFunc) {
	g.routes.Handle(key.Method, key.Path, handlers...)
	g.router.Routes = append(g.router.Routes, Route{Key: key, Class: g.class, Parameters: parameters})
	g.router.metrics[key] = g.router.requests.Route(key.Method, key.Path)
	if key.Method == http.MethodGet {
		g.add(Key{http.MethodHead, key.Path}, parameters, handlers...)
	}
}
