package relay

import (
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/gin-gonic/gin"
	"golang.org/x/sync/semaphore"

	"paxos/internal/config"
	"paxos/internal/httpbase"
	"paxos/internal/rest/httpio"
	"paxos/internal/store"
	"paxos/internal/store/query"
)

func queryRelay(t *testing.T, learner gin.HandlerFunc) (r *Relay, address string, q question) {
	engine := httpio.NewEngine()
	engine.POST("/query", learner)
	server := httptest.NewServer(engine)
	t.Cleanup(server.Close)
	node := &store.Node{Settings: &config.Settings{RequestTimeout: time.Second}}
	r = &Relay{Endpoint: &httpio.Endpoint{Node: node}, http: server.Client(), querying: semaphore.NewWeighted(1)}
	q = question{method: http.MethodPost, query: &query.Query{}, path: func(time.Duration) string { return "/query" }}
	return r, server.Listener.Addr().(*net.TCPAddr).String(), q
}

func TestQueryWaitsForALearnerThatWorks(t *testing.T) {
	const share = 800 * time.Millisecond
	r, address, q := queryRelay(t, func(c *gin.Context) {
		_, _ = io.Copy(io.Discard, c.Request.Body)
		httpio.WhileWorking(c, share/16, func() { <-time.After(2 * share) })
		c.String(http.StatusOK, "late")
	})
	if a, err := r.requestQuery(t.Context(), q, address, share); err != nil || string(a.body) != "late" {
		t.Errorf("%+v, %v", a, err)
	}
}

func TestQueryThatFindsNoRoomIsOverload(t *testing.T) {
	r, address, q := queryRelay(t, func(*gin.Context) { t.Error("the learner was asked") })
	r.querying.TryAcquire(1)
	a := attempts{relay: r, question: q, end: time.Now()}
	a.ask(t.Context(), address, 1)
	if _, err := a.last(); httpbase.Problem(err).Kind() != string(store.Overloaded) {
		t.Error(err)
	}
}
