//go:build full

package cluster

import (
	"net/netip"
	"testing"
	"time"

	"paxos/test/support/testcluster"
)

func TestCheckReportsWhyAnInstanceIsCriticalAndRemoved(t *testing.T) {
	t.Parallel()
	runCheckCluster(t, withClients(1), func(s *checkCluster) {
		ip := netip.MustParseAddr("192.0.2.200")
		s.register(ip, "web", `"HTTP":"http://localhost:8080",`+deregisterAfter1m)
		s.awaitStatus(testcluster.Bound, "web", "critical: connection refused at 192.0.2.200; a server that listens")
		s.serveAt(ip).failures.Store(1000)
		s.awaitStatus(40*time.Second, "web", "critical: HTTP status 503")
		s.awaitStatus(time.Minute, "web", "gone")
		checker, _ := s.checkerAndOthers()
		checker.AwaitLog("removed the instance")
	})
}
