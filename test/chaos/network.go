//go:build linux

package chaos

import (
	"context"
	"errors"
	"net"
	"os/exec"
	"slices"
	"strconv"

	"paxos/test/support/netns"
	"paxos/test/support/ports"
)

// clusterNetwork is the network in which the processes run. It assigns addresses and cuts links.
type clusterNetwork interface {
	// addresses returns a node's addresses for HTTP and for gossip.
	addresses(id string) (rest, gossip string)
	// Command returns a command that runs on a node's host.
	Command(ctx context.Context, id, program string, args ...string) *exec.Cmd
	// Dial connects this process to a node. Cuts do not affect it.
	Dial(ctx context.Context, network, address string) (net.Conn, error)
	// Cut makes links drop all packets. Heal restores them.
	Cut(links ...netns.Link) error
	Heal(links ...netns.Link) error
	Close() error
}

func newNetwork(cuts bool, ids []string) (clusterNetwork, error) {
	if cuts {
		w, err := netns.NewFree("chaos", ids...)
		if err != nil {
			return nil, err
		}
		return namespaceNetwork{w}, nil
	}
	offset, release, err := ports.Reserve()
	if err != nil {
		return nil, err
	}
	return loopbackNetwork{offset: offset, release: release, ids: ids}, nil
}

// loopbackNetwork runs all nodes at one address, so no link can be cut.
type loopbackNetwork struct {
	offset  int
	release func() error // frees the ports
	ids     []string
}

func (l loopbackNetwork) addresses(id string) (rest, gossip string) {
	port := 3001 + l.offset + slices.Index(l.ids, id)
	return "127.0.0.1:" + strconv.Itoa(port), "127.0.0.1:" + strconv.Itoa(port+10000)
}

func (loopbackNetwork) Command(ctx context.Context, _, program string, args ...string) *exec.Cmd {
	return exec.CommandContext(ctx, program, args...)
}

func (loopbackNetwork) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	return new(net.Dialer).DialContext(ctx, network, address)
}

func (loopbackNetwork) Cut(...netns.Link) error {
	return errors.New("one address for all cannot be cut")
}
func (loopbackNetwork) Heal(...netns.Link) error { return nil }
func (l loopbackNetwork) Close() error           { return l.release() }

// namespaceNetwork has a network namespace for each node.
type namespaceNetwork struct{ *netns.World }

func (w namespaceNetwork) addresses(id string) (rest, gossip string) {
	at := w.Address(id).String()
	return net.JoinHostPort(at, "7000"), net.JoinHostPort(at, "17000")
}
