package storeio

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/gin-gonic/gin"

	"paxos/internal/node/httpio"
	"paxos/internal/node/serve"
)

// A browser's EventSource never reconnects after a status other than 200. A client that accepts problems gets the real
// status.
func TestFailWatchAsksABrowserToReconnect(t *testing.T) {
	for _, code := range []serve.Code{serve.Overloaded, serve.NoLearner, serve.BadRequest} {
		engine := httpio.NewEngine()
		engine.Handle(http.MethodGet, "/watch", func(c *gin.Context) {
			FailWatch(c, &serve.Error{Code: code, Detail: "not here", Hint: "ask another"})
		})
		ask := func(accept string) *httptest.ResponseRecorder {
			r := httptest.NewRequest(http.MethodGet, "/watch", nil)
			r.Header.Set("Accept", accept)
			w := httptest.NewRecorder()
			engine.ServeHTTP(w, r)
			return w
		}
		isTemporary := code != serve.BadRequest
		w := ask("text/event-stream")
		text := w.Body.String()
		isStream := w.Code == http.StatusOK && w.Header().Get("Content-Type") == "text/event-stream" &&
			strings.HasPrefix(text, "retry: 2000\nevent: unavailable\ndata: {") &&
			strings.Contains(text, "urn:paxos:"+string(code)) &&
			strings.HasSuffix(text, "}\n\n")
		if isStream != isTemporary {
			t.Errorf("%s: a browser gets %d %s", code, w.Code, text)
		}
		for _, accept := range []string{"*/*", "application/x-ndjson", "text/event-stream, application/problem+json"} {
			if w := ask(accept); w.Code < 400 || w.Header().Get("Content-Type") != "application/problem+json" {
				t.Errorf("%s: Accept %s: got %d %s, want a problem", code, accept, w.Code, w.Body)
			}
		}
	}
}
