//go:build release

package cluster

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"paxos/client"
	"paxos/paxos"
	"paxos/test/support/memnet"
)

// A learner that lags admits a right password, and answers a wrong one with its lag. That tells them apart.
func TestGuessesAtLearnersThatLagAreLimited(t *testing.T) {
	runClosedCluster(t, 0, func(t *testing.T, c *driver) {
		c.start()
		c.mustCtl("init")
		app := c.addAppUser()
		c.AwaitEqualStates()
		for _, to := range c.cluster.With(paxos.LearnerRole) {
			for _, from := range c.cluster.With(paxos.AcceptorRole) {
				c.cluster.Net.SetLink(from.IP, to.IP, memnet.Link{Bandwidth: 4e6})
			}
		}
		at := c.host("client1")
		for range 20 { // each takes the learners a second or two
			at.Do(paxos.ClientRole, "PUT /kv/app/k?timeout=100ms", strings.Repeat("v", 1e6), app)
		}
		began, checked, lagged := time.Now(), 0, false
		for i := range 16 {
			guess := "Authorization: " + client.Basic("app", fmt.Sprint(i))
			switch r := at.Do(paxos.ClientRole, "GET /kv/app/k?consistency=stale", "", guess); r.Status {
			case http.StatusGatewayTimeout:
				checked, lagged = checked+1, true
			case http.StatusUnauthorized:
				checked++
			case http.StatusTooManyRequests:
			default:
				t.Fatalf("guess %d: %v", i, r)
			}
		}
		if took := time.Since(began); !lagged || checked > 10+int(took/(5*time.Second)) {
			t.Errorf("%d guesses were checked in %v, want 10 and one more every 5 s; a learner lagged: %v",
				checked, took, lagged)
		}
	})
}
