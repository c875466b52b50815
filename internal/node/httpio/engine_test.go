package httpio

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/gin-gonic/gin"

	"paxos/internal/node/config"
	"paxos/internal/node/serve"
)

func TestEngineTrustsNoProxy(t *testing.T) {
	engine := NewEngine()
	engine.GET("/", func(c *gin.Context) { c.String(http.StatusOK, c.ClientIP()) })
	r, w := httptest.NewRequest(http.MethodGet, "/", nil), httptest.NewRecorder()
	r.RemoteAddr = "192.0.2.1:1"
	r.Header.Set("X-Forwarded-For", "192.0.2.2")
	if engine.ServeHTTP(w, r); w.Body.String() != "192.0.2.1" {
		t.Errorf("the client is %s, want 192.0.2.1", w.Body)
	}
}

func TestProblemReplacesTheContentType(t *testing.T) {
	engine := NewEngine()
	engine.GET("/", Handle(func(c *gin.Context) error {
		c.Header("Content-Type", "text/event-stream")
		return io.EOF
	}))
	w := httptest.NewRecorder()
	engine.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/", nil))
	if got := w.Header().Get("Content-Type"); got != "application/problem+json" {
		t.Errorf("Content-Type is %s", got)
	}
}

// deadlineRecorder counts the write deadlines that are set for it.
type deadlineRecorder struct {
	httptest.ResponseRecorder
	deadlines int
}

func (w *deadlineRecorder) SetWriteDeadline(time.Time) error {
	w.deadlines++
	return nil
}

func TestControllerStaysWithItsConnection(t *testing.T) {
	var kept *http.ResponseController
	engine := NewEngine()
	engine.GET("/", func(c *gin.Context) {
		if kept == nil {
			kept = Controller(c)
		}
	})
	var first, second deadlineRecorder
	engine.ServeHTTP(&first, httptest.NewRequest(http.MethodGet, "/", nil))
	engine.ServeHTTP(&second, httptest.NewRequest(http.MethodGet, "/", nil)) // reuses the context
	if err := kept.SetWriteDeadline(time.Now()); err != nil || first.deadlines != 1 || second.deadlines != 0 {
		t.Errorf("error %v, %d deadlines for the own request and %d for the next; want nil, 1 and 0",
			err, first.deadlines, second.deadlines)
	}
}

func TestStringsAreWrittenInParts(t *testing.T) {
	e := &Endpoint{Node: &serve.Node{Settings: &config.Settings{}, Life: t.Context()}}
	engine := NewEngine()
	engine.GET("/", e.InParts, func(c *gin.Context) {
		_, _ = c.Writer.WriteString(strings.Repeat("x", 4*PartBytes))
	})
	var w deadlineRecorder
	if engine.ServeHTTP(&w, httptest.NewRequest(http.MethodGet, "/", nil)); w.deadlines < 4 {
		t.Errorf("a write of 4 parts set %d deadlines, want at least 4", w.deadlines)
	}
}

func TestWithReleaseModeRestoresTheMode(t *testing.T) {
	defer gin.SetMode(gin.Mode())
	gin.SetMode(gin.DebugMode)
	var within string
	if WithReleaseMode(func() { within = gin.Mode() }); within != gin.ReleaseMode || !gin.IsDebugging() {
		t.Errorf("the mode is %s within, and %s afterwards", within, gin.Mode())
	}
}
