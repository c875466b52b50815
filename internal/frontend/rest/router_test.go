package rest

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/gin-gonic/gin"

	"paxos/internal/http/httpio"
	"paxos/internal/node/config"
	"paxos/internal/store"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// newBareServer returns a server that has only a router, with the middleware InParts and no routes.
func newBareServer(t *testing.T) *Server {
	node := &store.Node{Settings: &config.Settings{Role: paxos.ClientRole}, Life: t.Context()}
	s := &Server{router: newRouter(nil), Endpoint: &httpio.Endpoint{Node: node, PartTimeout: patience}}
	s.router.engine.Use(s.InParts)
	return s
}

// record serves a request such as "GET /kv" without a connection.
func (r *router) record(request string) *httptest.ResponseRecorder {
	method, target, _ := strings.Cut(request, " ")
	w := httptest.NewRecorder()
	r.engine.ServeHTTP(w, httptest.NewRequest(method, target, nil))
	return w
}

// No path is cleaned, unescaped or redirected, so that each key has one path.
func TestPathsAreMatchedAsTheyWereSent(t *testing.T) {
	s := newBareServer(t)
	s.router.engine.NoMethod(httpio.Handle(s.noMethod))
	for _, route := range []string{"GET /kv", "GET /kv/*key", "HEAD /kv/*key", "PUT /kv/*key", "GET /outcome/:key",
		"DELETE /outcome/:key", "GET /outcome/:key/:sequence", "GET /outcome/all", "POST /send"} {
		method, path, _ := strings.Cut(route, " ")
		s.router.group(open).add(routeKey{method, path}, nil, func(c *gin.Context) {
			c.String(http.StatusOK, "%s %s %s", c.FullPath(), httpio.EscapedKey(c), c.Param("sequence"))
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
		"BREW /kv":               "Method Not Allowed: GET",
		"POST /kv/a":             "Method Not Allowed: GET, HEAD, PUT",
		"HEAD /send":             "Method Not Allowed: POST",
		"POST /outcome/a/3":      "Method Not Allowed: GET",
	} {
		w := s.router.record(request)
		detail := w.Header().Get("Allow")
		if w.Code == http.StatusOK {
			detail = w.Body.String()
		}
		if got := strings.TrimSpace(http.StatusText(w.Code) + ": " + detail); got != want {
			t.Errorf("%q: %q, want %q", request, got, want)
		}
	}
}

// Releases have sent these values. Gin lists methods in the order in which each got its first route.
func TestAllowKeepsItsOrder(t *testing.T) {
	bothWays(t, testAllowKeepsItsOrder)
}

func testAllowKeepsItsOrder(t *testing.T) {
	book := newBook()
	acceptor, client := start(t, book, "acceptor1"), start(t, book, "client1", "--pprof")
	for _, c := range []struct {
		node       *testNode
		path, want string
	}{
		{acceptor, "/highest", "GET, HEAD, POST"},
		{client, "/kv/a", "GET, HEAD, POST, DELETE, PUT"},
		{client, "/election/a", "GET, HEAD, POST, DELETE, PUT"},
		{client, "/auth/users//roles/a", "DELETE, PUT"},
		{client, "/debug/pprof/cmdline", "GET, HEAD"},
	} {
		r, b := c.node.call(t, http.MethodPatch, c.path, nil)
		wantProblem(t, c.path, r, b, http.StatusMethodNotAllowed, "it takes "+c.want+`"`)
		if got := r.Header.Get("Allow"); got != c.want {
			t.Errorf("%s allows %q, want %q", c.path, got, c.want)
		}
	}
}

func TestAllowListsTheMethodsThatHaveARoute(t *testing.T) {
	t.Parallel()
	for _, id := range []paxos.NodeID{"acceptor1", "proposer1", "learner1", "client1"} {
		r := start(t, newBook(), id, "--pprof").server.router
		for _, route := range r.routes {
			path := concrete(route.path)
			allow := r.record("PATCH " + path).Header().Get("Allow")
			for _, method := range []string{"GET", "HEAD", "POST", "PUT", "DELETE"} {
				if want := r.has(method, path); strings.Contains(allow, method) != want {
					t.Errorf("%s at %s allows %q; it has a route for %s: %v", path, id, allow, method, want)
				}
			}
		}
	}
}

// The engine's middleware surrounds that of a group, and a handler that fails is the last one.
func TestHandlersAreCalledInTurn(t *testing.T) {
	var calls []string
	note := func(text string) gin.HandlerFunc { return func(*gin.Context) { calls = append(calls, text) } }
	refuse := httpio.Handle(func(*gin.Context) error { return needsCertificate("refused") })
	r := newRouter(nil)
	r.engine.Use(func(c *gin.Context) {
		calls = append(calls, "begin")
		c.Next()
		calls = append(calls, "end", http.StatusText(c.Writer.Status()))
	})
	r.group(open, note("one")).mount("/all", note("two"))
	r.group(peers, note("one"), refuse).mount("/refused", note("two"))
	r.engine.NoRoute(note("nowhere"))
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
	engine := newBareServer(t).router.engine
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
