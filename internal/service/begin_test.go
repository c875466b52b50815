package service_test

import (
	"errors"
	"net/http"
	"testing"
	"time"

	"paxos/test/support/testcluster"
	"paxos/test/support/testutil"
)

func TestNodeIsReadyWhenItHasCaughtUp(t *testing.T) {
	testcluster.Run(t, fourHosts, func(t *testing.T, c *testcluster.Cluster) {
		acceptor := startInitialisedAcceptor(t, c)
		learner, client := start(c.Host("learner1")), start(c.Host("client1"))
		c.Within(testcluster.SettleTime, "readiness", func() error {
			return errors.Join(learner.Ready(), client.Ready())
		})
		if readHealth(t, learner).Cluster.IsZero() {
			t.Error("the learner is ready and knows no cluster")
		}
		acceptor.Stop() // a node's readiness does not depend on other nodes
		testutil.Must(t, learner.Ready(), client.Ready())

		// A learner whose acceptors do not answer may have missed everything.
		isolated := start(c.NewCluster(fourHosts).Host("learner1"))
		c.Sleep(4900 * time.Millisecond)
		ready := isolated.Do(isolated.Role, "GET /readyz", "")
		testutil.Must(t, ready.Want(http.StatusServiceUnavailable, "urn:paxos:starting"))
	})
}

// An empty disk may have replaced a lost disk. If the acceptor were ready at once, a rollout would stop the next
// acceptor.
func TestBlankAcceptorIsNotReadyAtOnce(t *testing.T) {
	testcluster.Run(t, fourHosts, func(t *testing.T, c *testcluster.Cluster) {
		a := start(c.Host("acceptor1"))
		for range 2 {
			testutil.Must(t, a.Do(a.Role, "GET /readyz", "").Want(http.StatusServiceUnavailable, ""))
			c.Sleep(4900 * time.Millisecond)
		}
	})
}
