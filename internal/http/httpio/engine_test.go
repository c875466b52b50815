package httpio

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/gin-gonic/gin"

	"paxos/internal/http/httpbase"
	"paxos/internal/store"
)

// Gin reads GIN_MODE before main begins, so this test starts its own binary again.
func TestGinModeIsReleaseWhateverTheEnvironmentSays(t *testing.T) {
	const child = "PAXOS_TEST_GIN_MODE"
	if os.Getenv(child) != "" {
		NewEngine().GET("/", func(*gin.Context) {})
		fmt.Println(gin.Mode(), os.Getenv("GIN_MODE"))
		return
	}
	for _, value := range []string{"", "debug", "production"} {
		cmd := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
		cmd.Env = append(os.Environ(), child+"=1", "GIN_MODE="+value)
		out, err := cmd.CombinedOutput()
		if want := "release " + value + "\nPASS\n"; err != nil || !strings.HasPrefix(string(out), want) {
			t.Errorf("GIN_MODE=%s: %v, output %q, want %q", value, err, out, want)
		}
	}
}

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
		BeginEvents(c)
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
		t.Errorf("%v; %d deadlines for its own request, %d for the next", err, first.deadlines, second.deadlines)
	}
}

func TestStringsAreWrittenInParts(t *testing.T) {
	e := &Endpoint{Node: &store.Node{Life: t.Context()}}
	engine := NewEngine()
	engine.GET("/", e.InParts, func(c *gin.Context) {
		_, _ = c.Writer.WriteString(strings.Repeat("x", 4*httpbase.PartBytes))
	})
	var w deadlineRecorder
	if engine.ServeHTTP(&w, httptest.NewRequest(http.MethodGet, "/", nil)); w.deadlines < 4 {
		t.Errorf("4 parts have %d deadlines", w.deadlines)
	}
}
