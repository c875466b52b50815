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

// slowDownLearning makes a value of 1 MB take a second or two to reach the learners.
func (c *driver) slowDownLearning() {
	for _, to := range c.cluster.With(paxos.LearnerRole) {
		for _, from := range c.cluster.With(paxos.AcceptorRole) {
			c.cluster.Net.SetLink(from.IP, to.IP, memnet.Link{Bandwidth: 4e6})
		}
	}
}

// A learner that lags admits a right password, and answers a wrong one with its lag. That tells them apart.
func TestGuessesAtLearnersThatLagAreLimited(t *testing.T) {
	runClosedCluster(t, 0, func(t *testing.T, c *driver) {
		c.start()
		c.mustCtl("init")
		app := c.addAppUser()
		c.AwaitEqualStates()
		c.slowDownLearning()
		at := c.host("client1")
		for range 20 {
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

// A restarted learner checks no password until it has replayed the newest change of the users.
func TestRightPasswordIsNoGuessAtALearnerThatCatchesUp(t *testing.T) {
	runClosedCluster(t, 0, func(t *testing.T, c *driver) {
		c.start()
		c.mustCtl("init")
		app := c.addAppUser()
		for range 6 {
			c.host("client1").Do(paxos.ClientRole, "PUT /kv/app/k", strings.Repeat("v", 1e6), app)
		}
		c.mustCtl("role add newest")
		c.AwaitEqualStates()
		c.slowDownLearning()
		c.kill("learner1")
		c.start("learner1")
		c.cluster.Sleep(time.Second)
		for refused := 0; ; refused++ {
			r := c.host("learner1").Do(paxos.LearnerRole, "GET /kv/app/k?consistency=stale", "", app)
			if r.Status == http.StatusOK && refused > 10 {
				return
			}
			if r.Status < http.StatusInternalServerError || refused > 100 {
				t.Fatalf("after %d refusals: %.200v", refused, r)
			}
		}
	})
}
