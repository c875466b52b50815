//go:build linux

package chaos

import (
	"context"
	"net/netip"
	"slices"
	"strconv"

	"paxos/internal/cluster/local"
	"paxos/paxos"
	"paxos/test/support/harness"
)

// roleStep is the distance between the ports of a machine's roles.
const roleStep = 1000

// makeMachines describes three machines. Each has one disk for both of its directories.
func (c *cluster) makeMachines(o Options) (err error) {
	names := []string{"host1", "host2", "host3"}
	if c.network, err = newNetwork(o.hasFault("cut"), names); err != nil {
		return err
	}
	for i, name := range names {
		h := &host{name: name}
		c.hosts = append(c.hosts, h)
		if err := c.makeDisk(h, o); err != nil {
			return err
		}
		c.add(c.newMachine("m"+strconv.Itoa(i+1), h))
	}
	for _, n := range c.endpoints() {
		c.seeds = append(c.seeds, n.Node)
	}
	for _, m := range c.all() {
		c.setCommand(m, o.Program, slices.Concat(roleFlags[paxos.AcceptorRole], roleFlags[paxos.LearnerRole]))
	}
	return nil
}

// newMachine returns the client service that represents a machine. Its field otherRoles has the other three nodes. The
// roles' ports begin at the host's port.
func (c *cluster) newMachine(name string, h *host) *node {
	m := &node{host: h, secure: c.tls}
	first, gossip := c.network.addresses(h.name)
	address := netip.MustParseAddrPort(first)
	for _, role := range paxos.Roles() {
		n := local.Node{ID: paxos.NodeOf(name, role), Role: role, Address: address.String(), Gossip: gossip}
		if role == paxos.ClientRole {
			m.Node = n
		} else {
			m.otherRoles = append(m.otherRoles, &node{Node: n, secure: c.tls})
		}
		address = netip.AddrPortFrom(address.Addr(), address.Port()+roleStep)
	}
	return m
}

// nodeWithRole returns a machine's proposer, acceptor or learner.
func (n *node) nodeWithRole(role paxos.RoleName) *node {
	return n.otherRoles[slices.Index(paxos.Roles(), role)]
}

// endpoints returns all nodes in service, including those that share a process.
func (c *cluster) endpoints() (list []*node) {
	for _, n := range c.all() {
		list = append(append(list, n), n.otherRoles...)
	}
	return list
}

// processesOf returns the processes that run a role.
func (c *cluster) processesOf(role paxos.RoleName) []*node {
	if c.machines {
		return c.all()
	}
	return c.nodesOf(role)
}

// acceptorsAnswer reports whether all acceptors have read their disks, and answer.
func (c *cluster) acceptorsAnswer(ctx context.Context) bool {
	return !slices.ContainsFunc(c.nodesOf(paxos.AcceptorRole), func(n *node) bool {
		return !c.get(ctx, n, "/health", &struct{}{})
	})
}

// keepsServing waits until all nodes of a machine answer or the machine has exited, and reports whether they answer.
// A machine that fails takes some seconds to stop its roles in order.
func (c *cluster) keepsServing(m *node) bool {
	ctx := context.Background()
	silent := func(n *node) bool { return !c.get(ctx, n, "/health", &struct{}{}) }
	return harness.Until(ctx, exitTimeout, "the machine to answer or exit", func() bool {
		return !m.Running() || !silent(m) && !slices.ContainsFunc(m.otherRoles, silent)
	}) == nil && m.Running()
}

// shuffledMachines returns the machines in a random order.
func (n *nemesis) shuffledMachines() []*node {
	list := slices.Clone(n.c.all())
	n.rng.Shuffle(len(list), func(i, j int) { list[i], list[j] = list[j], list[i] })
	return list
}
