package routes

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/gin-gonic/gin"

	"paxos/internal/node/config"
	"paxos/internal/node/httpio"
	"paxos/internal/node/serve"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// newBareServer returns a server that has only a router, with the middleware InParts and no routes.
func newBareServer(t *testing.T) *Server {
	node := &serve.Node{Settings: &config.Settings{Role: paxos.ClientRole}, Life: t.Context()}
	s := &Server{Router: NewRouter(nil), port: Port{Frontend: noFrontend{}},
		Endpoint: &httpio.Endpoint{Node: node, PartTimeout: time.Minute}}
	s.Router.Engine.Use(s.InParts)
	return s
}

// record serves a request such as "GET /kv" without a connection.
func (r *Router) record(request string) *httptest.ResponseRecorder {
	method, target, _ := strings.Cut(request, " ")
	w := httptest.NewRecorder()
	r.Engine.ServeHTTP(w, httptest.NewRequest(method, target, nil))
	return w
}

// No path is cleaned, unescaped or redirected, so that each key has one path.
func TestPathsAreMatchedAsTheyWereSent(t *testing.T) {
	s := newBareServer(t)
	s.Router.Engine.NoMethod(httpio.Handle(s.noMethod))
	for _, route := range []string{"GET /kv", "GET /kv/*key", "PUT /kv/*key", "GET /outcome/:key",
		"DELETE /outcome/:key", "GET /outcome/:key/:sequence", "GET /outcome/all", "POST /send"} {
		method, path, _ := strings.Cut(route, " ")
		s.Router.Group(Open).add(Key{method, path}, nil, func(c *gin.Context) {
			c.String(http.StatusOK, "%s %s %s", c.FullPath(), strings.TrimPrefix(c.Param("key"), "/"),
				c.Param("sequence"))
		})
	}
	for request, want := range map[string]string{
		"GET /kv":                "OK: /kv",
		"GET /kv?prefix":         "OK: /kv",
		"GET /kv/":               "OK: /kv/*key",
		"HEAD /kv/a":             "OK: /kv/*key a",
		"GET /kv/a/b":            "OK: /kv/*key a/b",
		"GET /kv/a//b/":          "OK: /kv/*key a//b/",
		"GET /kv//a":             "OK: /kv/*key /a",
		"GET /kv/../x/.":         "OK: /kv/*key ../x/.",
		"GET /kv/a%2Fb+c%20d":    "OK: /kv/*key a%2Fb+c%20d",
		"GET /kv/a%2541":         "OK: /kv/*key a%2541",
		"GET /kv/%ff":            "OK: /kv/*key %ff",
		"GET /kv/\xff":           "OK: /kv/*key %FF",
		"GET /outcome/a%2F3":     "OK: /outcome/:key a%2F3",
		"GET /outcome/a/3":       "OK: /outcome/:key/:sequence a 3",
		"GET /outcome/all":       "OK: /outcome/all",
		"DELETE /outcome/all":    "OK: /outcome/:key all",
		"DELETE /outcome/%61%6C": "OK: /outcome/:key %61%6C",
		"GET /outcome/":          "Not Found:",
		"GET /outcome/a/":        "Not Found:",
		"GET /outcome/a/3/4":     "Not Found:",
		"POST /send/":            "Not Found:",
		"POST //send":            "Not Found:",
		"GET /":                  "Not Found:",
		"GET /kvx":               "Not Found:",
		"BREW /kvx":              "Not Found:",
		"BREW /kv":               "Method Not Allowed: GET, HEAD",
		"POST /kv/a":             "Method Not Allowed: GET, HEAD, PUT",
		"HEAD /send":             "Method Not Allowed: POST",
		"POST /outcome/a/3":      "Method Not Allowed: GET, HEAD",
	} {
		w := s.Router.record(request)
		detail := w.Header().Get("Allow")
		if w.Code == http.StatusOK {
			detail = w.Body.String()
		}
		if got := strings.TrimSpace(http.StatusText(w.Code) + ": " + detail); got != want {
			t.Errorf("%q: %q, want %q", request, got, want)
		}
	}
}

// The engine's middleware runs around a group's middleware, and no handler runs after one that fails.
func TestMiddlewareRunsInOrder(t *testing.T) {
	var calls []string
	logCall := func(text string) gin.HandlerFunc { return func(*gin.Context) { calls = append(calls, text) } }
	refuse := httpio.Handle(func(*gin.Context) error { return needsCertificate("refused") })
	r := NewRouter(nil)
	r.Engine.Use(func(c *gin.Context) {
		calls = append(calls, "begin")
		c.Next()
		calls = append(calls, "end", http.StatusText(c.Writer.Status()))
	})
	r.Group(Open, logCall("one")).Mount("/all", logCall("two"))
	r.Group(Peers, logCall("one"), refuse).Mount("/refused", logCall("two"))
	r.Engine.NoRoute(logCall("nowhere"))
	for path, want := range map[string]string{
		"/all":     "begin one two end OK",
		"/refused": "begin one end Forbidden",
		"/x":       "begin nowhere end Not Found",
	} {
		calls = nil
		r.record("GET " + path)
		if got := strings.Join(calls, " "); got != want {
			t.Errorf("%s: %s, want %s", path, got, want)
		}
	}
}

// Gin must not write a status to a hijacked connection either: net/http would log that.
func TestStatusCanChangeUntilItIsWritten(t *testing.T) {
	engine := newBareServer(t).Router.Engine
	engine.GET("/late", func(c *gin.Context) {
		c.Status(http.StatusTeapot)
		c.Status(http.StatusCreated)
		c.Writer.Flush()
		c.Status(http.StatusTeapot)
	})
	engine.GET("/empty", func(c *gin.Context) { c.Status(http.StatusNoContent) })
	engine.GET("/taken", func(c *gin.Context) {
		conn, _, err := c.Writer.Hijack()
		if err != nil {
			t.Error(err)
			return
		}
		if !c.Writer.Written() {
			t.Error("gin does not know that the connection is hijacked")
		}
		_, _ = io.WriteString(conn, "HTTP/1.1 299 Mine\r\nContent-Length: 0\r\nConnection: close\r\n\r\n")
		_ = conn.Close()
	})
	s := httptest.NewServer(engine)
	defer s.Close()
	for path, want := range map[string]int{"/late": http.StatusCreated, "/empty": http.StatusNoContent, "/taken": 299} {
		r, err := s.Client().Get(s.URL + path)
		testutil.Must(t, err)
		testutil.Must(t, r.Body.Close())
		if r.StatusCode != want {
			t.Errorf("%s: %s, want %d", path, r.Status, want)
		}
	}
}
