//go:build full

package cluster

import (
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"testing"
	"time"

	"paxos/paxos"
	"paxos/test/support/testcluster"
	"paxos/test/support/testutil"
)

// A check may name its target as localhost, in any spelling. It must then probe the host that registered it, and not
// the checker's own loopback address, where a decoy answers.
func TestCheckOfLocalhostProbesTheHostThatRegistered(t *testing.T) {
	t.Parallel()
	for _, o := range []testcluster.Options{{Machines: 3}, withClientServices(1, "--catalog-one-node=true")} {
		runCheckCluster(t, o, func(s *checkCluster) {
			decoy := s.serveAt(netip.MustParseAddr("127.0.0.1"))
			s.Net.SetName("myself.test", decoy.ip)
			healthy, broken := s.addServer().ip, netip.MustParseAddr("192.0.2.200")
			for i, host := range []string{"127.0.0.1", "localhost", "LocalHost.", "web.localhost", "127.0.1.1", "[::1]",
				"[::ffff:127.0.0.1]", "0.0.0.0", "[::]", "", "ip6-localhost", "myself.test"} {
				want := map[string]string{}
				for ip, status := range map[netip.Addr]string{healthy: "passing", broken: "critical: connection ref"} {
					web, db := fmt.Sprint("web-", i, "-", ip), fmt.Sprint("db-", i, "-", ip)
					s.register(ip, web, `"HTTP":"http://`+host+`:8080/"`)
					service := fmt.Sprintf(`{"Name":%q,"Address":"%v"}`, db, ip)
					check := fmt.Sprintf(`{"Name":%q,"ServiceID":%[1]q,"Interval":"1m","TCP":"%s:8080"}`, db, host)
					testutil.Must(s.t, s.agentPut(ip, "service/register", service).Err())
					testutil.Must(s.t, s.agentPut(ip, "check/register", check).Err())
					want[web], want[db] = status, status
				}
				for name, status := range want {
					s.awaitStatus(2*testcluster.SettleTime, name, status)
				}
			}
		})
	}
}

// If the checker cannot reach a service, the other client services probe it too. Here the checker reaches "near", only
// one other client service reaches "far", and none reaches "dead".
func TestCheckRemovesOnlyWhatNoClientServiceReaches(t *testing.T) {
	t.Parallel()
	runCheckCluster(t, testcluster.Options{Machines: 3}, func(s *checkCluster) {
		s.addRemovableService("near")
		far, dead := s.addRemovableService("far"), s.addRemovableService("dead")
		checker, others := s.checkerAndOthers()
		s.cutServerFrom(far, checker, others[0])
		s.cutServerFrom(dead, s.Hosts...)
		s.Sleep(80 * time.Second)
		s.awaitStatus(testcluster.SettleTime, "dead", "gone")
		s.wantStatusFor(time.Second, "far", "passing")
		far.failures.Store(1000)
		s.awaitStatus(testcluster.SettleTime, "far", "critical: HTTP status 503")
		far.failures.Store(0)
		s.awaitStatus(testcluster.SettleTime, "far", "passing")
		others[1].Kill() // its probe result must expire when it dies
		s.awaitStatus(time.Minute, "far", "critical: timeout")
	})
}

func TestCheckRemovalWaitsForAClientServiceThatIsDown(t *testing.T) {
	t.Parallel()
	runCheckCluster(t, withClientServices(2), func(s *checkCluster) {
		server := s.addRemovableService("silent")
		checker, others := s.checkerAndOthers()
		others[0].Kill()
		s.cutServerFrom(server, checker, others[0])
		s.register(netip.MustParseAddr("192.0.2.200"), "refusing", `"TCP":":8080",`+deregisterAfter1m)
		s.Sleep(85 * time.Second)
		s.wantStatusFor(time.Second, "silent", "critical")
		s.wantStatusFor(time.Second, "refusing", "critical") // a firewall may refuse only the checker
		others[0].Start()
		s.awaitStatus(time.Minute, "silent", "gone")
		s.awaitStatus(time.Minute, "refusing", "gone")
	})
}

func TestCheckRemovalWorksWithAuthEnabled(t *testing.T) {
	t.Parallel()
	secret := filepath.Join(t.TempDir(), "secret")
	testutil.Must(t, os.WriteFile(secret, []byte("a long password"), 0o600))
	runCheckCluster(t, withClientServices(2, "--catalog-user=dns", "--catalog-password-file="+secret),
		func(s *checkCluster) {
			run := func(args ...string) {
				if got := s.Paxosctl(args...); got.Code != 0 {
					s.t.Fatalf("%s: %v", args, got)
				}
			}
			far, dead := s.addRemovableService("far"), s.addRemovableService("dead")
			run("role", "add", "dns")
			run("role", "grant", "dns", "readwrite", "_catalog/", "--prefix")
			for _, name := range []string{"root", "dns"} {
				run("user", "add", name, "--new-password-file", secret)
				run("user", "grant-role", name, name)
			}
			run("auth", "enable")
			checker, _ := s.checkerAndOthers()
			s.cutServerFrom(far, checker)
			s.cutServerFrom(dead, s.Hosts...)
			s.Sleep(100 * time.Second)
			plain := "--endpoints=http://" + checker.Address(testcluster.Port(paxos.ClientRole))
			run("auth", "disable", "--user=root", "--password-file", secret, plain)
			s.wantStatusFor(time.Millisecond, "dead", "gone")
			s.awaitStatus(time.Minute, "far", "passing")
		})
}

// The checker's assistants are the other client services. Each holds a lease while it helps to probe a service that
// does not answer.
func TestCheckPassesSoonAfterAllHostsWereSilent(t *testing.T) {
	t.Parallel()
	runCheckCluster(t, withClientServices(2), func(s *checkCluster) {
		first, second := s.addRemovableService("first"), s.addRemovableService("second")
		s.cutServerFrom(first, s.Hosts...)
		s.cutServerFrom(second, s.Hosts...)
		s.Sleep(75 * time.Second)
		s.Heal()
		s.cutServerFrom(second, s.Hosts...)
		s.awaitStatus(3*time.Second, "first", "passing")
		s.wantStatusFor(5*time.Second, "second", "critical")
		s.Heal()
		s.awaitStatus(3*time.Second, "second", "passing")
		s.Until("the assistant has given up its lease", func() bool {
			var list struct{ Leases []any }
			err := s.Host("client1").Do(paxos.ClientRole, "GET /lease", "").Decode(&list)
			return err == nil && len(list.Leases) == 1
		})
	})
}
