package local

import (
	"net"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"paxos/paxos"
	"paxos/test/support/testutil"
)

func TestPortsOfFrontEnds(t *testing.T) {
	// Each port offset maps to the etcd/Consul ports of the three client services. A port above 65535 is left out.
	for offset, want := range map[int]string{
		0:     "2379/8500 22379/18500 22380/18501",
		100:   "2479/8600 22479/18600 22480/18601",
		43156: "45535/51656 65535/61656 /61657",
	} {
		c, err := New(Options{Dir: "x", PortOffset: offset, Clients: 3})
		testutil.Must(t, err)
		var got []string
		for _, n := range c.Nodes() {
			if n.Etcd+n.Consul != "" {
				got = append(got, strings.ReplaceAll(n.Etcd+"/"+n.Consul, "127.0.0.1:", ""))
			}
		}
		if strings.Join(got, " ") != want {
			t.Errorf("offset %d: ports = %s, want %s", offset, got, want)
		}
	}
}

func TestClustersShareNoPort(t *testing.T) {
	// Each case lays out several clusters whose port offsets are spacing apart.
	for _, x := range []struct{ spacing, clusters, clients int }{{20, 45, 2}, {100, 4, maxNodes}} {
		used := map[string]bool{}
		for i := range x.clusters {
			o := Options{PortOffset: i * x.spacing, Proposers: 8, Acceptors: 8, Clients: x.clients}
			for _, n := range o.nodes() {
				for _, address := range []string{n.Address, n.Gossip, n.Etcd, n.Consul, n.DNS} {
					if used[address] && address != "127.0.0.1:"+standardDNSPort { // also Consul's port at offset 100
						t.Errorf("%+v: %s at offset %d has %s, which another node has too", x, n.ID, i*x.spacing,
							address)
					}
					used[address] = address != ""
				}
			}
		}
	}
}

// The web page lists the nodes before each request to a node, and that time counts against the request's timeout. So
// listing must be cheap.
func TestListingNodesParsesTheFlagsOnce(t *testing.T) {
	o := Options{Machines: 3}
	parsing := testing.AllocsPerRun(1, func() { requiresCertificates(o.Args) })
	listing := testing.AllocsPerRun(1, func() { o.nodes() })
	if listing > 10*parsing {
		t.Errorf("listing the nodes takes %.0f allocations, and parsing the flags %.0f", listing, parsing)
	}
}

func TestFrontEndsAreOpenedByVariables(t *testing.T) {
	t.Setenv("PAXOS_ETCD_LISTEN", "127.0.0.1:1")
	c, err := New(Options{Dir: "x"})
	testutil.Must(t, err)
	n, _ := c.Node("client2")
	args := strings.Join(c.arguments(n), " ")
	if strings.Contains(args, "--etcd") || strings.Contains(args, "--consul") {
		t.Errorf("arguments = %s, want no --etcd or --consul flags", args)
	}
	env := (&exec.Cmd{Env: environment(n, nil)}).Environ()
	for v, want := range map[string]bool{"PAXOS_ETCD_LISTEN=127.0.0.1:22379": true,
		"PAXOS_CONSUL_LISTEN=127.0.0.1:18500": true, "PAXOS_ETCD_LISTEN=127.0.0.1:1": false} {
		if slices.Contains(env, v) != want {
			t.Errorf("environment contains %s: want %t", v, want)
		}
	}
}

func TestEmptyFlagClosesAFrontEnd(t *testing.T) {
	c, err := New(Options{Dir: "x", Args: []string{"--etcd-listen="}})
	testutil.Must(t, err)
	testutil.Must(t, c.Check())
	for _, n := range c.Nodes() {
		if slices.Contains(c.arguments(n), "--etcd-listen=") != (n.Role == paxos.ClientRole) {
			t.Errorf("%s: arguments = %q, want --etcd-listen= only for client services", n.ID, c.arguments(n))
		}
	}
}

func TestNodeStartsAlthoughAFrontEndPortIsTaken(t *testing.T) {
	c := newFakeCluster(t, t.TempDir())
	n, _ := c.Node("client1")
	if l, err := net.Listen("tcp", n.Etcd); err == nil { // otherwise the port is taken already
		defer func() { _ = l.Close() }()
	}
	testutil.Must(t, c.Start(n.ID))
	testutil.Must(t, c.WaitAnswering(testContext(t), nil, n.ID))
}
