package cluster

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"paxos/client"
	"paxos/paxos"
	"paxos/test/support/memnet"
	"paxos/test/support/testcluster"
	"paxos/test/support/testutil"
)

// checkCluster is a cluster for tests of health checks. Each registered service runs on its own host. No host has a
// loopback address, because the catalog would then treat them all as one host.
type checkCluster struct {
	*testcluster.Cluster
	t       *testing.T
	servers int
}

func runCheckCluster(t *testing.T, o testcluster.Options, test func(*checkCluster)) {
	o.Stopped, o.Flags = true, append(o.Flags, "--check-networks=192.0.2.0/24,127.0.0.0/8", "--insecure=true")
	testcluster.Run(t, o, func(t *testing.T, c *testcluster.Cluster) {
		for i, h := range c.Hosts {
			h.IP = netip.AddrFrom4([4]byte{192, 0, 2, byte(i + 1)})
		}
		c.Start()
		c.Init()
		test(&checkCluster{Cluster: c, t: t})
	})
}

// withClientServices returns the options of the smallest cluster that has n client services.
func withClientServices(n int, flags ...string) testcluster.Options {
	nodes := testcluster.OneOfEach()
	nodes[paxos.ClientRole] = n
	return testcluster.Options{Nodes: nodes, Flags: flags}
}

// checkedServer answers HTTP at port 8080.
type checkedServer struct {
	ip       netip.Addr
	failures atomic.Int64 // how many more requests get 503
}

func (s *checkCluster) addServer() *checkedServer {
	s.servers++
	return s.serveAt(netip.AddrFrom4([4]byte{192, 0, 2, byte(100 + s.servers)}))
}

func (s *checkCluster) serveAt(ip netip.Addr) *checkedServer {
	server, process := &checkedServer{ip: ip}, s.Net.Start(ip)
	l, err := process.Listen(netip.AddrPortFrom(ip, 8080))
	testutil.Must(s.t, err)
	s.t.Cleanup(process.Kill)
	go func() {
		_ = http.Serve(l, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			if server.failures.Add(-1) >= 0 {
				w.WriteHeader(http.StatusServiceUnavailable)
			}
		}))
	}()
	return server
}

// agentPut sends a request below /v1/agent/ from a host.
func (s *checkCluster) agentPut(from netip.Addr, path, body string) testcluster.Response {
	process, url := s.Net.Start(from), s.With(paxos.ClientRole)[0].URL(testcluster.ConsulPort)+"/v1/agent/"+path
	defer process.Kill()
	transport := &http.Transport{DialContext: func(ctx context.Context, _, to string) (net.Conn, error) {
		return process.Dial(ctx, netip.MustParseAddrPort(to))
	}}
	request, err := http.NewRequest(http.MethodPut, url, strings.NewReader(body))
	testutil.Must(s.t, err)
	response, err := transport.RoundTrip(request)
	testutil.Must(s.t, err)
	text, err := io.ReadAll(response.Body)
	testutil.Must(s.t, err, response.Body.Close())
	return testcluster.Response{Status: response.StatusCode, Body: string(text)}
}

// register registers a service from its own host, with a check that has these fields and runs every second.
func (s *checkCluster) register(ip netip.Addr, name, fields string) {
	s.t.Helper()
	body := fmt.Sprintf(`{"Name":%q,"Address":"%v","Check":{"Interval":"1s",%s}}`, name, ip, fields)
	testutil.Must(s.t, s.agentPut(ip, "service/register", body).Err())
}

const deregisterAfter1m = `"DeregisterCriticalServiceAfter":"1m"`

// addRemovableService starts a server, and registers it with a check that removes it after a minute of failures.
func (s *checkCluster) addRemovableService(name string) *checkedServer {
	server := s.addServer()
	s.register(server.ip, name, fmt.Sprintf(`"HTTP":"http://%v:8080",%s`, server.ip, deregisterAfter1m))
	s.awaitStatus(testcluster.SettleTime, name, "passing")
	return server
}

// status returns the status and output of the one check of a service, or "gone".
func (s *checkCluster) status(name string) string {
	for _, h := range s.With(paxos.ClientRole) {
		var list client.Services
		if h.Do(paxos.ClientRole, "GET /services?name="+name, "").Decode(&list) != nil {
			continue
		} else if len(list.Instances) == 0 {
			return "gone"
		}
		return list.Instances[0].Status + ": " + list.Instances[0].Checks[0].Output
	}
	return "unknown"
}

func (s *checkCluster) awaitStatus(limit time.Duration, name, want string) {
	s.t.Helper()
	s.Within(limit, name+" to be "+want, func() error {
		if got := s.status(name); !strings.HasPrefix(got, want) {
			return fmt.Errorf("it is %s", got)
		}
		return nil
	})
}

func (s *checkCluster) wantStatusFor(d time.Duration, name, want string) {
	s.t.Helper()
	for end := time.Now().Add(d); time.Now().Before(end); s.Sleep(500 * time.Millisecond) {
		if got := s.status(name); !strings.HasPrefix(got, want) {
			s.t.Fatalf("%s is %s, want %s", name, got, want)
		}
	}
}

// checkerAndOthers returns the first checker, and the other client services.
func (s *checkCluster) checkerAndOthers() (checker *testcluster.Host, others []*testcluster.Host) {
	for _, h := range s.With(paxos.ClientRole) {
		if strings.Contains(h.Log(), "is the checker") {
			checker = h
		} else {
			others = append(others, h)
		}
	}
	return checker, others
}

// cutServerFrom cuts the links from the given hosts to a server.
func (s *checkCluster) cutServerFrom(server *checkedServer, from ...*testcluster.Host) {
	for _, h := range from {
		s.Net.SetLink(h.IP, server.ip, memnet.Link{Cut: true})
	}
}

func TestCheckOfLocalhostObeysCheckNetworks(t *testing.T) {
	t.Parallel()
	runCheckCluster(t, withClientServices(1), func(s *checkCluster) {
		const body = `{"Name":"web","Check":{"Interval":"1s","TCP":"localhost:8500"}}`
		unlisted := netip.MustParseAddr("198.51.100.1")
		testutil.Must(s.t, s.agentPut(unlisted, "service/register", body).Want(400, "198.51.100.1 is in no range"),
			s.agentPut(s.Host("client1").IP, "service/register", body).Want(400, "store itself"))
	})
}

func TestCheckOfLoopbackBesideAClientServicePassesWithAnyChecker(t *testing.T) {
	t.Parallel()
	runCheckCluster(t, withClientServices(2), func(s *checkCluster) {
		s.serveAt(netip.MustParseAddr("127.0.0.1")) // in the simulated network, all hosts share this address
		for _, h := range s.With(paxos.ClientRole) {
			s.register(h.IP, h.Name, `"TCP":"localhost:8080"`)
			s.awaitStatus(2*testcluster.SettleTime, h.Name, "passing")
		}
	})
}

func TestCheckThatIsNotProbedRemovesNothing(t *testing.T) {
	t.Parallel()
	runCheckCluster(t, withClientServices(1), func(s *checkCluster) {
		server := s.addServer()
		s.Net.SetName("web.test", netip.MustParseAddr("198.51.100.1"))
		s.register(server.ip, "web", `"TCP":"web.test:8080",`+deregisterAfter1m)
		s.Sleep(75 * time.Second)
		s.wantStatusFor(time.Second, "web", "critical: not probed")
	})
}

func TestCheckThresholdsDelayAChangeOfStatus(t *testing.T) {
	t.Parallel()
	runCheckCluster(t, withClientServices(2), func(s *checkCluster) {
		server := s.addServer()
		s.register(server.ip, "web", `"HTTP":"http://localhost:8080",`+
			`"SuccessBeforePassing":8,"FailuresBeforeWarning":3,"FailuresBeforeCritical":6`)
		s.awaitStatus(testcluster.SettleTime, "web", "passing") // the very first probe sets the status at once
		checker, _ := s.checkerAndOthers()
		server.failures.Store(2)
		checker.Stop() // but the first probe of the next checker must obey the thresholds
		s.wantStatusFor(20*time.Second, "web", "passing")
		server.failures.Store(6)
		for _, step := range []struct {
			status string
			probes int64
		}{{"warning", 3}, {"critical", 6}, {"passing", 6 + 8}} {
			s.awaitStatus(time.Minute, "web", step.status)
			if probes := 6 - server.failures.Load(); probes != step.probes {
				s.t.Errorf("%s after %d probes, want %d", step.status, probes, step.probes)
			}
		}
	})
}
