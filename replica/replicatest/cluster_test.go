package replicatest_test

import (
	"bytes"
	"context"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/gin-gonic/gin"

	"paxos/replica/replicatest"
	"paxos/test/support/testutil"
)

// This test cannot be in package replica, whose tests link the store, which does change process-wide state.
func TestOpenLeavesTheProcessAsItWas(t *testing.T) {
	t.Setenv("PAXOS_MAX_VALUE_BYTES", "1")
	var printed bytes.Buffer
	before := gin.DefaultWriter
	defer func() { gin.DefaultWriter = before }()
	defer gin.SetMode(gin.Mode())
	gin.SetMode(gin.DebugMode)
	gin.DefaultWriter = &printed
	c := replicatest.NewCluster(t, 1, func() *guests { return &guests{Present: map[string]bool{}} })
	ctx, cancel := context.WithTimeout(t.Context(), testutil.Patience)
	defer cancel()
	_, err := c.Replicas[0].Propose(ctx, []byte("more than a byte"))
	testutil.Must(t, err)
	c.Stop(0)
	if _, pattern := http.DefaultServeMux.Handler(httptest.NewRequest("GET", "/debug/pprof/", nil)); pattern != "" {
		t.Errorf("the default mux has %s", pattern)
	}
	if !gin.IsDebugging() || printed.Len() > 0 {
		t.Errorf("gin is in mode %s, and has printed %q", gin.Mode(), &printed)
	}
}
