//go:build full

package cluster

import (
	"errors"
	"maps"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"paxos/client"
	"paxos/gossip"
	"paxos/internal/base/exit"
	"paxos/internal/service"
	"paxos/paxos"
	"paxos/test/support/testcluster"
)

// leaveLoopback gives all hosts addresses that other hosts can reach. They must not have started yet.
func (c *driver) leaveLoopback() {
	for i, h := range c.cluster.Hosts {
		h.IP = netip.AddrFrom4([4]byte{192, 0, 2, byte(i + 1)})
	}
}

// diskContents returns the files of a host by name.
func (c *driver) diskContents(h *testcluster.Host) map[string]string {
	contents := map[string]string{}
	for _, name := range h.Disk.Files() {
		content, err := h.Disk.Content(name)
		c.must(err)
		contents[name] = string(content)
	}
	return contents
}

// wantStartRefused restarts a host with flags that expose it. It must end, name the cause and both ways out, and leave
// its disk unchanged.
func (c *driver) wantStartRefused(h *testcluster.Host, cause string, flags ...string) {
	c.t.Helper()
	if h.Running() {
		h.Stop()
	}
	before := c.diskContents(h)
	h.Flags = flags
	h.Start()
	if c.cluster.Sleep(time.Second); h.Running() {
		c.t.Fatalf("%s runs with %q", h, flags)
	}
	err := h.Wait()
	for _, text := range []string{cause, "TLS and a gossip key", "--insecure"} {
		if !errors.Is(err, service.ErrUsage) || !strings.Contains(err.Error(), text) {
			c.t.Errorf("%s with %q ends with %v, want a usage error with %q", h, flags, err, text)
		}
	}
	if !maps.Equal(before, c.diskContents(h)) {
		c.t.Errorf("%s with %q has changed its disk", h, flags)
	}
}

func TestExposedMachineRefusesToStart(t *testing.T) {
	runWithDriver(t, machinesWithoutTLS(1), func(_ *testing.T, c *driver) {
		c.mustCtl("put k v")
		m1 := c.host("m1")
		for _, flag := range []string{"--bind=0.0.0.0", "--gossip-listen=0.0.0.0:16001", "--etcd-listen=0.0.0.0:2379",
			"--consul-listen=0.0.0.0:8500"} {
			c.wantStartRefused(m1, "without TLS", flag)
		}
		for _, flags := range []string{"--bind=0.0.0.0 --insecure=true",
			"--dns-listen=0.0.0.0:8600 --metrics-listen=0.0.0.0:2381"} {
			m1.Flags = strings.Fields(flags)
			m1.Start()
			c.awaitCtl("get k", exit.OK, "v")
			m1.Stop()
		}
		m1.Wipe()
		c.wantStartRefused(m1, "without TLS", "--bind=0.0.0.0")
	})
}

func TestExposedNodeOfEachRoleRefusesToStart(t *testing.T) {
	o := testcluster.Options{TLS: true, GossipKey: true, Flags: []string{"--insecure=true"}}
	testcluster.Run(t, o, func(t *testing.T, cluster *testcluster.Cluster) {
		c, plain := newDriver(t, cluster), filepath.Join(t.TempDir(), "gossip.key")
		c.must(os.WriteFile(plain, []byte(gossip.NewKey()+"plain\n"), 0o600))
		for _, role := range paxos.Roles() {
			for cause, flags := range map[string]string{
				"without TLS":             "--tls-cert= --tls-key= --tls-ca=",
				"with --tls-require none": "--tls-require=none", // although the cluster enforces all
				"without a gossip key":    "--gossip-key-file=",
				"with the line plain":     "--gossip-key-file=" + plain,
			} {
				h := cluster.With(role)[0]
				flags += " --insecure=false --listen=0.0.0.0:7000 --advertise=" + h.Address(7000)
				c.wantStartRefused(h, cause, strings.Fields(flags)...)
			}
		}
	})
}

// runOpenClusterWithTLS runs a test on a cluster that other hosts can reach, with TLS, --insecure, no users, and the
// key app/k.
func runOpenClusterWithTLS(t *testing.T, machines int, test func(*testing.T, *driver)) {
	runClosedCluster(t, machines, func(t *testing.T, c *driver) {
		c.leaveLoopback()
		c.adoptHosts()
		for _, h := range c.hosts() {
			h.Flags = []string{"--insecure=true"}
		}
		c.start()
		c.mustCtl("init")
		c.mustCtl("put app/k private")
		test(t, c)
	})
}

// wantOnlyOperatorsServed checks that a host says how to go on, is not ready, and serves an operator but no outsider.
func (c *driver) wantOnlyOperatorsServed(id paxos.NodeID, role paxos.RoleName) {
	c.t.Helper()
	h, o := c.host(id), c.startOutsider(id)
	c.cluster.Sleep(2 * time.Second)
	o.TryAll()
	o.Stop()
	h.AwaitLog("paxosctl auth enable")
	for _, way := range []string{"paxosctl auth enable", "--insecure"} {
		c.must(h.Do(role, "GET /readyz", "").Want(http.StatusServiceUnavailable, way))
		c.must(h.Do(role, "GET /kv/app/k", "", "Authorization: "+client.Basic("nobody", "x")).
			Want(http.StatusServiceUnavailable, way))
	}
	if h.Ready() == nil || !strings.Contains(h.SystemdStatus(), "only operators") {
		c.t.Errorf("%s is ready, or tells systemd %q", h, h.SystemdStatus())
	}
	c.must(h.Do(role, "GET /kv/app/k", "").Want(http.StatusOK, "private"))
	if _, out := c.ctl("explain"); !strings.Contains(out, "only operators are served at "+string(id)) {
		c.t.Errorf("paxosctl explain:\n%s", out)
	}
}

func TestNodeWithTLSAndWithoutUsersServesOnlyOperators(t *testing.T) {
	for _, w := range []struct {
		machines     int
		first, other paxos.NodeID // first loses --insecure, and other has a client service that keeps it
		role         paxos.RoleName
	}{
		{3, "m1", "m2", paxos.ClientRole},
		{0, "client1", "client2", paxos.ClientRole},
		{0, "learner1", "client2", paxos.LearnerRole},
	} {
		t.Run(string(w.first), func(t *testing.T) {
			runOpenClusterWithTLS(t, w.machines, func(_ *testing.T, c *driver) {
				c.restart("--insecure=false", w.first)
				c.wantOnlyOperatorsServed(w.first, w.role)
				// The rest of the cluster is still open, and ignores logins.
				app, other := "Authorization: "+client.Basic("app", "secret"), c.host(w.other)
				c.must(other.Do(paxos.ClientRole, "PUT /kv/app/other", "v", app).Err())
				c.must(other.Do(paxos.ClientRole, "GET /kv/app/k", "", app).Want(http.StatusOK, "private"))

				c.addAppUser()
				c.mustCtl("auth enable --add-root")
				c.cluster.AwaitReady()
				c.must(c.host(w.first).Do(w.role, "GET /kv/app/k", "", app).Want(http.StatusOK, "private"))
				c.restartWith("--insecure=false")
				c.cluster.AwaitReady()
				c.wantOutput("auth disable", exit.Usage, "is closed", "--insecure")
			})
		})
	}
}

func TestRecoveryOfAnOpenClusterServesOnlyOperators(t *testing.T) {
	runOpenClusterWithTLS(t, 3, func(_ *testing.T, c *driver) {
		c.restartWith("--insecure=false")
		c.loseDisks("m2-acceptor", "m3-acceptor")
		c.runRecovery("")
		c.wantOnlyOperatorsServed("m1", paxos.ClientRole)
		c.addAppUser()
		c.mustCtl("auth enable --add-root")
		c.cluster.AwaitReady()
	})
}

func TestOpenClusterWithTLSNeedsNoUsersOnLoopbackOrWithCertificates(t *testing.T) {
	for name, flags := range map[string][]string{
		"loopback":     {"--insecure=false"},
		"certificates": {"--insecure=false", "--bind=0.0.0.0", "--tls-require=certificates", "--dns-listen="},
	} {
		t.Run(name, func(t *testing.T) {
			o := testcluster.Options{Machines: 1, TLS: true, GossipKey: true, Flags: []string{"--insecure=true"}}
			testcluster.Run(t, o, func(t *testing.T, cluster *testcluster.Cluster) {
				c := newDriver(t, cluster)
				c.restartWith(flags...)
				cluster.AwaitReady()
				c.awaitCtl("auth status", exit.OK, "false")
			})
		})
	}
}
