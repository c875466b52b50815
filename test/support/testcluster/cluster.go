// Package testcluster runs a whole cluster inside one test, in the simulated time of a testing/synctest bubble: ten
// nodes, machines or replicas, with gossip and all front ends. Each process has a host of its own, on a network in
// memory (memnet) and with a disk in memory (memfs).
//
//	testcluster.Run(t, testcluster.Options{Machines: 3}, func(t *testing.T, c *testcluster.Cluster) {
//		c.Isolate(c.Leader())
//		c.Sleep(5 * time.Second)
//		…
//	})
//
// It is not deterministic, because goroutines run in any order, and computing takes no simulated time. It has no
// signals, no limit on memory and no older releases: test/support/harness starts real processes for those.
package testcluster

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"paxos/gossip"
	"paxos/internal/base/sleep"
	"paxos/internal/disk/wal/memfs"
	"paxos/paxos"
	"paxos/replica"
	"paxos/test/support/memnet"
	"paxos/test/support/testutil"
)

// Options describe a cluster. The zero value is the README's ten nodes.
type Options struct {
	// Machines is the number of machines, which are named m1, m2 and so on. With 0 the cluster has single nodes.
	Machines int
	// Nodes replaces the number of single nodes of some roles. They are named proposer1, proposer2 and so on.
	Nodes map[paxos.RoleName]int
	// StateMachine, if set, makes the machines replicas. It is called each time a replica starts.
	StateMachine func(host string) replica.StateMachine
	// DiskMachine is like StateMachine. The test must manage the state machine's own disk.
	DiskMachine func(host string) replica.DiskMachine
	// KeyLife sets replica.Config.KeyLife.
	KeyLife time.Duration
	// Flags, in the form --name=value, go to every process that has such a flag.
	Flags []string
	// Names makes the hosts refer to each other by NAME.test, not by IP address.
	Names bool
	// TLS gives every process a certificate, and the test an operator's certificate.
	TLS bool
	// GossipKey encrypts the gossip. With TLS too, a new cluster is closed: it requires a credential from its first
	// start.
	GossipKey bool
	// RandomTLS lets testutil.Secure decide whether TLS is set.
	RandomTLS bool
	// Memory is the bytes that each process divides into its memory budget. It does not change the limit on the state's
	// size.
	Memory int64
	// Stopped leaves Start and Init to the test.
	Stopped bool
}

// ResolveTLS returns the options with RandomTLS resolved into TLS.
func (o Options) ResolveTLS(t testing.TB) Options {
	t.Helper()
	o.TLS, o.RandomTLS = o.TLS || o.RandomTLS && testutil.Secure(t), false
	return o
}

var tenNodes = map[paxos.RoleName]int{
	paxos.ProposerRole: 3, paxos.AcceptorRole: 3, paxos.LearnerRole: 2, paxos.ClientRole: 2,
}

// Cluster is a cluster in a bubble. Any goroutine may send requests, but only the test's may start or end a host.
type Cluster struct {
	*bubble
	Hosts         []*Host
	GossipKeyFile string // "" without Options.GossipKey

	options      Options
	initialHosts []*Host // the hosts that the cluster began with
}

// Run calls test in a bubble, with a cluster that is initialised and serves. A failure prints what was done to the
// cluster, and the logs of its nodes. The test also fails if a process ends by itself and Host.Wait is not called, or
// if a socket or a goroutine outlives its process. A bubble allows neither t.Run nor t.Parallel: call them outside.
func Run(t *testing.T, o Options, test func(*testing.T, *Cluster)) {
	t.Helper()
	o = o.ResolveTLS(t)
	inBubble(t, o.TLS, func(b *bubble) { test(b.t, b.NewCluster(o)) })
}

// NewCluster adds another cluster to the network. Its hosts have other addresses, and may have the same names.
func (b *bubble) NewCluster(o Options) *Cluster {
	c := &Cluster{bubble: b, options: o.ResolveTLS(b.t)}
	if o.GossipKey {
		c.GossipKeyFile = filepath.Join(b.t.TempDir(), "gossip.key")
		testutil.Must(b.t, os.WriteFile(c.GossipKeyFile, []byte(gossip.NewKey()), 0o600))
	}
	for i := range o.Machines {
		c.AddHost(fmt.Sprint("m", i+1), "")
	}
	for _, role := range paxos.Roles() {
		for i := 0; o.Machines == 0 && i < cmp.Or(o.Nodes[role], tenNodes[role]); i++ {
			c.AddHost(fmt.Sprint(role, i+1), role)
		}
	}
	if c.initialHosts = slices.Clone(c.Hosts); !o.Stopped {
		c.Start()
		c.Init()
	}
	return c
}

// AddHost adds a host for a single node of a role, or for a machine if role is "". It does not start the host, and
// does not make it a member.
func (c *Cluster) AddHost(name string, role paxos.RoleName) *Host {
	// The addresses are in the loopback range, so that a dial that escapes the bubble stays on this machine.
	h := &Host{Name: name, Role: role, IP: netip.AddrFrom4([4]byte{127, 62, 0, byte(len(c.allHosts) + 1)}),
		Disk: memfs.New(), cluster: c}
	c.Hosts, c.allHosts = append(c.Hosts, h), append(c.allHosts, h)
	if c.options.Names {
		c.Net.SetName(h.HostName(), h.IP)
	}
	return h
}

// Host returns the host with a name, or the host of the node with that id.
func (c *Cluster) Host(name string) *Host {
	for _, h := range c.Hosts {
		if h.Name == name || h.Name == paxos.NodeID(name).Machine() {
			return h
		}
	}
	panic("testcluster: no host is named " + name)
}

// With returns the hosts that have a node of a role.
func (c *Cluster) With(role paxos.RoleName) []*Host {
	return slices.DeleteFunc(slices.Clone(c.Hosts), func(h *Host) bool { return !h.Has(role) })
}

// Except returns all other hosts.
func (c *Cluster) Except(hosts ...*Host) []*Host {
	return slices.DeleteFunc(slices.Clone(c.Hosts), func(h *Host) bool { return slices.Contains(hosts, h) })
}

// Start starts the hosts that are down.
func (c *Cluster) Start() {
	for _, h := range c.Hosts {
		if !h.Running() {
			h.Start()
		}
	}
}

// Init initialises the cluster, and waits until it serves with the newest version.
func (c *Cluster) Init() {
	c.t.Helper()
	first := c.With(paxos.AcceptorRole)[0]
	c.Await("init", func() error { return first.Do(paxos.AcceptorRole, "POST /init", "").Err() })
	c.AwaitReady()
	// A new cluster raises its version step by step up to paxos.Reads, the newest that this release can read.
	for _, h := range c.With(paxos.LearnerRole) {
		c.Await("the newest version", func() error {
			health, err := h.Health(paxos.LearnerRole)
			if err == nil && health.ClusterVersion.Version < paxos.Reads {
				return fmt.Errorf("%s has %+v", h, *health.ClusterVersion)
			}
			return err
		})
	}
	c.Sleep(time.Second) // the learners tell the other nodes
}

// AwaitReady waits until these hosts, or else all running hosts, are ready.
func (c *Cluster) AwaitReady(hosts ...*Host) {
	c.t.Helper()
	for _, h := range c.Hosts {
		if slices.Contains(hosts, h) || len(hosts) == 0 && h.Running() {
			c.Await(h.Name+" to be ready", h.Ready)
		}
	}
}

// Leader waits until exactly one running proposer leads, and returns its host.
func (c *Cluster) Leader() *Host {
	c.t.Helper()
	var leaders []*Host
	c.Await("one leader", func() error {
		leaders = slices.DeleteFunc(c.With(paxos.ProposerRole), func(h *Host) bool {
			return !h.Running() || h.Metric(paxos.ProposerRole, "paxos_leading") != 1
		})
		if len(leaders) != 1 {
			return fmt.Errorf("%v lead", leaders)
		}
		return nil
	})
	return leaders[0]
}

// SetLink sets the faults of one direction between two hosts.
func (c *Cluster) SetLink(from, to *Host, run memnet.Link) {
	c.Logf("link %s > %s: %+v", from, to, run)
	c.Net.SetLink(from.IP, to.IP, run)
}

// Cut drops all traffic from one host to another, in that direction only.
func (c *Cluster) Cut(from, to *Host) { c.SetLink(from, to, memnet.Link{Cut: true}) }

// Block closes one port of a host to the other hosts.
func (c *Cluster) Block(h *Host, port int) {
	c.Logf("block port %d of %s", port, h)
	for _, from := range c.Except(h) {
		c.Net.Block(from.IP, netip.AddrPortFrom(h.IP, uint16(port)))
	}
}

// Isolate cuts a group off from the cluster's other hosts, in both directions. The test still reaches all hosts.
func (c *Cluster) Isolate(group ...*Host) {
	c.Logf("isolate %v", group)
	for _, inside := range group {
		for _, outside := range c.Except(group...) {
			c.Net.SetLink(inside.IP, outside.IP, memnet.Link{Cut: true})
			c.Net.SetLink(outside.IP, inside.IP, memnet.Link{Cut: true})
		}
	}
}

// CutMessages makes the running nodes of a store drop their protocol messages to the nodes that from returns, as
// paxosctl local cut and the web page do. Gossip and HTTP requests still pass. It replaces the previous cuts, which
// Heal does not end.
func (c *Cluster) CutMessages(from func(paxos.NodeID) []paxos.NodeID) {
	c.Logf("cut messages")
	for _, h := range c.Hosts {
		if h.Running() {
			for id, cut := range h.current.cuts.Range {
				cut.(func([]paxos.NodeID))(from(id.(paxos.NodeID)))
			}
		}
	}
}

// Heal repairs all links.
func (c *Cluster) Heal() {
	c.Logf("heal")
	c.Net.Heal()
}

// Sleep lets simulated time pass.
func (c *Cluster) Sleep(d time.Duration) { sleep.For(context.Background(), d) }

// Await calls Within with a limit of 30 s.
func (c *Cluster) Await(what string, check func() error) {
	c.t.Helper()
	c.Within(30*time.Second, what, check)
}

// Within calls check until it returns nil. It fails the test if the limit passes first.
func (c *Cluster) Within(limit time.Duration, what string, check func() error) {
	c.t.Helper()
	for began := time.Now(); ; c.Sleep(100 * time.Millisecond) {
		err := check()
		if took := time.Since(began); took > limit {
			c.t.Fatalf("waited %v for %s, longer than %v; last error: %v", took, what, limit, err)
		} else if err == nil {
			return
		}
	}
}
