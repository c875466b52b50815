//go:build full

package cluster

import (
	"net/netip"
	"testing"
	"time"

	"paxos/test/support/testcluster"
)

// The test registers a service with a health check, first without a server behind it, and then with one that answers
// 503. The check's output must give the reason each time.
func TestCheckReportsWhyAnInstanceIsCriticalAndRemoved(t *testing.T) {
	t.Parallel()
	runCheckCluster(t, withClientServices(1), func(s *checkCluster) {
		ip := netip.MustParseAddr("192.0.2.200")
		s.register(ip, "web", `"HTTP":"http://localhost:8080",`+deregisterAfter1m)
		s.awaitStatus(testcluster.SettleTime, "web",
			"critical: connection refused at 192.0.2.200; a server that listens")
		s.serveAt(ip).failures.Store(1000)
		s.awaitStatus(40*time.Second, "web", "critical: HTTP status 503")
		s.awaitStatus(time.Minute, "web", "gone")
		checker, _ := s.checkerAndOthers()
		checker.AwaitLog("removed the instance")
	})
}
