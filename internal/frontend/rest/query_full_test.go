//go:build full

package rest

import (
	"io"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/gin-gonic/gin"

	"paxos/internal/node/httpio"
	"paxos/internal/security/tlsnet"
	"paxos/internal/store"
	"paxos/internal/store/learners"
	"paxos/internal/store/storetest"
	"paxos/paxos"
)

// oneAddress has one address for all nodes.
type oneAddress string

func (b oneAddress) Addresses(paxos.NodeID) []string { return []string{string(b)} }
func (oneAddress) Changed() <-chan struct{}          { return nil }

// The fake learner needs twice the query's timeout, but httpio.WhileWorking signals that it is still working.
func TestQueryOutlastsTimeoutWhileLearnerSignalsProgress(t *testing.T) {
	const timeout = 800 * time.Millisecond
	engine := httpio.NewEngine()
	engine.POST("/query", func(c *gin.Context) {
		_, _ = io.Copy(io.Discard, c.Request.Body)
		httpio.WhileWorking(c, timeout/16, func() { <-time.After(2 * timeout) })
		_, _ = c.Writer.Write((&store.Answer{Revision: 7}).Append(nil))
	})
	learner := httptest.NewServer(engine)
	defer learner.Close()
	s, _ := storetest.New(t)
	s.Settings.Learners, s.Settings.RequestTimeout = []string{"learner1"}, time.Second
	c := learners.New(s.Shared, oneAddress(learner.Listener.Addr().String()), tlsnet.Dialer{}, nil)
	defer c.Close()
	if a, err := c.Query(t.Context(), store.Read{Timeout: timeout}, &store.Query{}); err != nil || a.Revision != 7 {
		t.Errorf("Query = %+v, %v; want revision 7", a, err)
	}
}
