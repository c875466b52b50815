//go:build release && linux

package integration

import (
	"cmp"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"paxos/client"
	"paxos/internal/cluster/local"
	"paxos/paxos"
	"paxos/test/support/greedy"
	"paxos/test/support/harness"
	"paxos/test/support/netns"
	"paxos/test/support/testutil"
)

// hostCluster is three machines, each on a simulated host: its own network namespace and memory cgroup. The test fails
// if a machine exits by itself. If PAXOS_TEST_PROGRAM is set, the machines run that paxosctl.
type hostCluster struct {
	harness.API
	t       *testing.T
	network *netns.World
	hosts   []*host // hosts[0] was the leader at the start
}

// host is one machine's process. Target has its name and the addresses of its APIs.
type host struct {
	greedy.Target
	process harness.Process
	data    string
}

func (h *host) id(role paxos.RoleName) paxos.NodeID { return paxos.NodeOf(h.Name, role) }

// startOnHosts starts and initialises a hostCluster whose machines may each use memory bytes.
func startOnHosts(t *testing.T, memory int, flags ...string) *hostCluster {
	names, dir, enterCgroup := []string{"m1", "m2", "m3"}, t.TempDir(), harness.MemoryCgroups(t, memory)
	world, err := netns.NewFree("hosts", names...)
	testutil.Must(t, err)
	c := &hostCluster{t: t, network: world}
	t.Cleanup(c.close)
	var nodes []local.Node
	var machines []string
	for _, name := range names {
		address := func(port int) string { return fmt.Sprint(world.Address(name), ":", port) }
		h := &host{data: filepath.Join(dir, name), Target: greedy.Target{
			Name: name, Dial: world.Dial, REST: address(6001), Etcd: address(2379), Consul: address(8500),
			DNS: address(8600),
		}}
		h.process.Log = h.data + ".log"
		h.process.Command = func() *exec.Cmd {
			return exec.Command("sh", slices.Concat([]string{
				"-c", enterCgroup + ` && PAXOS_INSECURE=true exec "$@"`, "sh", "nsenter", "--net=" + world.Path(name),
				cmp.Or(os.Getenv("PAXOS_TEST_PROGRAM"), paxosctlPath), "node", "machine",
				"--machine", name, "--machines", strings.Join(machines, ","), "--data", h.data,
				"--etcd-listen", h.Etcd, "--consul-listen", h.Consul, "--dns-listen", h.DNS,
			}, harness.DiskFlags(dir), flags)...)
		}
		for i, role := range paxos.Roles() {
			nodes = append(nodes, local.Node{ID: h.id(role), Role: role, Address: address(3001 + 1000*i)})
		}
		c.hosts, machines = append(c.hosts, h), append(machines, fmt.Sprint(name, "=", world.Address(name)))
	}
	transport := &http.Transport{DialContext: world.Dial, DisableKeepAlives: true}
	c.API = harness.NewAPI(t, &http.Client{Transport: transport, Timeout: testutil.Patience}, nodes)
	c.start(c.hosts...)
	c.initialise()
	return c
}

// initialise runs init, waits until the cluster accepts writes at the newest version, and moves the leader to hosts[0].
func (c *hostCluster) initialise() {
	c.Await(time.Minute, "init", func() bool {
		status, _, _ := c.Post("m1-acceptor", "/init", struct{}{})
		return status == http.StatusOK
	})
	c.awaitWrites(c.hosts...)
	for i, h := range c.hosts {
		c.Await(time.Minute, "the newest cluster version", func() bool {
			var health client.Health
			return c.Get(h.id(paxos.LearnerRole), "/health", &health) && health.ClusterVersion != nil &&
				health.ClusterVersion.Version > 0 && health.ClusterVersion.Next == 0
		})
		if c.metric(h, paxos.ProposerRole, "paxos_leading") == 1 {
			c.hosts[0], c.hosts[i] = h, c.hosts[0]
		}
	}
}

func (c *hostCluster) close() {
	c.kill(c.hosts...)
	for _, h := range c.hosts {
		if c.t.Failed() {
			c.t.Log(h.process.LastLines())
		}
	}
	testutil.Must(c.t, c.network.Close())
}

func (c *hostCluster) start(hosts ...*host) {
	for _, h := range hosts {
		testutil.Must(c.t, h.process.Start(func(err error) { c.t.Error(err) }))
	}
}

func (c *hostCluster) kill(hosts ...*host) {
	for _, h := range hosts {
		testutil.Must(c.t, h.process.Signal(syscall.SIGKILL, true))
	}
	for _, h := range hosts {
		testutil.Must(c.t, h.process.Wait())
	}
}

// awaitWrites waits until a write has succeeded on each of these machines. It uses a delete, which even a full store
// accepts.
func (c *hostCluster) awaitWrites(hosts ...*host) {
	c.t.Helper()
	txn := client.Txn{Then: []client.Operation{client.ThenDelete(client.One("absent"))}}
	for _, h := range hosts {
		c.Await(memoryStepTimeout, "a write at "+h.Name, func() bool {
			if !h.process.Running() {
				c.t.Fatalf("%s has ended", h)
			}
			status, _, _ := c.Post(h.id(paxos.ClientRole), "/txn", txn)
			return status == http.StatusOK
		})
	}
}

// numberAfter returns the number that follows a label at the beginning of a line.
func (c *hostCluster) numberAfter(label string, text []byte) float64 {
	c.t.Helper()
	match := regexp.MustCompile(`(?m)^\s*` + label + `(?:\{.*\})?\s+(\S+)`).FindSubmatch(text)
	if match == nil {
		c.t.Fatalf("no %s in %.500s", label, text)
	}
	n, err := strconv.ParseFloat(string(match[1]), 64)
	testutil.Must(c.t, err)
	return n
}

func (c *hostCluster) metric(h *host, role paxos.RoleName, name string) float64 {
	c.t.Helper()
	text, err := c.Read(h.id(role), "/metrics")
	testutil.Must(c.t, err)
	return c.numberAfter(name, text)
}

// procNumber returns a number from a file of the machine's process in /proc.
func (c *hostCluster) procNumber(h *host, file, label string) float64 {
	c.t.Helper()
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/%s", h.process.PID(), file))
	testutil.Must(c.t, err)
	return c.numberAfter(label+":", text)
}

// runCallers runs groups of callers that load the cluster as hard as they can, for at most limit. It then checks that
// all machines accept writes.
func (c *hostCluster) runCallers(limit time.Duration, groups ...greedy.Group) []greedy.Result {
	c.t.Helper()
	began := time.Now()
	results := greedy.Run(c.t.Context(), limit, groups...)
	took := time.Since(began).Round(time.Millisecond)
	for _, r := range results {
		c.t.Log(r)
	}
	c.awaitWrites(c.hosts...)
	peaks := map[string]int{}
	for _, h := range c.hosts {
		peaks[h.Name] = int(c.procNumber(h, "status", "VmHWM")) >> 10
	}
	c.t.Logf("the callers ran for %v; most resident MiB so far: %v", took, peaks)
	return results
}
