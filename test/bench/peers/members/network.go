package members

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"paxos/test/support/netns"
)

// Machines are the names of the machines of a Network, by number.
var Machines = [Size]string{"m1", "m2", "m3"}

// Network is a network namespace for each machine. Without a delay, packets cross a bridge and never leave the
// kernel. With one, the routes between machines lead through a relay in this process. It needs root and iproute2.
type Network struct {
	Login Login

	world      *netns.World
	addresses  []netip.Addr
	namespaces []*os.File
	relay      relay
}

// NewNetwork creates a network with the given one-way delay between machines.
func NewNetwork(ctx context.Context, delay time.Duration) (*Network, error) {
	world, err := netns.NewFree("bench", Machines[:]...)
	if err != nil {
		return nil, fmt.Errorf("make network namespaces, which needs root and iproute2: %w", err)
	}
	n := &Network{world: world}
	if err = n.openNamespaces(ctx); err == nil && delay > 0 {
		err = n.delayLinks(ctx, delay)
	}
	if err != nil {
		return nil, errors.Join(err, n.Close())
	}
	return n, nil
}

func (n *Network) openNamespaces(ctx context.Context) error {
	for i, machine := range Machines {
		name, err := n.ip(ctx, i, "netns identify\n")
		if err != nil {
			return err
		}
		namespace, err := os.Open(filepath.Join("/run/netns", name))
		if err != nil {
			return err
		}
		n.addresses, n.namespaces = append(n.addresses, n.world.Address(machine)), append(n.namespaces, namespace)
	}
	return nil
}

// ip runs commands of iproute2 on a machine, and returns their output.
func (n *Network) ip(ctx context.Context, machine int, commands string) (string, error) {
	cmd := n.world.Command(ctx, Machines[machine], "ip", "-batch", "-")
	cmd.Stdin = strings.NewReader(commands)
	out, err := cmd.CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("ip on %s: %q: %w: %s", Machines[machine], commands, err, out)
	}
	return strings.TrimSpace(string(out)), nil
}

// tunName is the name of each machine's TUN device.
const tunName = "delay0"

func (n *Network) delayLinks(ctx context.Context, delay time.Duration) error {
	n.relay.line = delayLine{delay: delay, addresses: n.addresses}
	for i, own := range n.addresses {
		if err := n.inNamespace(i, n.addDevice); err != nil {
			return fmt.Errorf("make a TUN device: %w", err)
		}
		commands := "link set " + tunName + " txqueuelen 10000 up\n" // so that no burst loses packets
		for _, other := range n.addresses {
			if other != own {
				commands += fmt.Sprintf("route add %s dev %s src %s\n", other, tunName, own)
			}
		}
		if _, err := n.ip(ctx, i, commands); err != nil {
			return err
		}
	}
	n.relay.start()
	return nil
}

// addDevice makes a TUN device in the namespace of the calling thread.
func (n *Network) addDevice() error {
	request, err := unix.NewIfreq(tunName)
	if err != nil {
		return err
	}
	fd, err := unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	if err != nil {
		return err
	}
	n.relay.devices = append(n.relay.devices, unix.PollFd{Fd: int32(fd), Events: unix.POLLIN})
	request.SetUint16(unix.IFF_TUN | unix.IFF_NO_PI)
	return unix.IoctlIfreq(fd, unix.TUNSETIFF, request)
}

// inNamespace calls do in a machine's network namespace. A socket or device that do creates stays in that namespace.
func (n *Network) inNamespace(machine int, do func() error) error {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	original, err := os.Open("/proc/thread-self/ns/net")
	if err != nil {
		return err
	}
	defer func() { _ = original.Close() }()
	if err := unix.Setns(int(n.namespaces[machine].Fd()), unix.CLONE_NEWNET); err != nil {
		return fmt.Errorf("enter the namespace of %s: %w", Machines[machine], err)
	}
	err = do()
	if leaveErr := unix.Setns(int(original.Fd()), unix.CLONE_NEWNET); leaveErr != nil {
		runtime.LockOSThread() // a second time, so that no other goroutine gets this thread
		return errors.Join(err, fmt.Errorf("leave the namespace of %s: %w", Machines[machine], leaveErr))
	}
	return err
}

// Host returns the IP address of a machine.
func (n *Network) Host(machine int) string { return n.addresses[machine].String() }

// Addresses returns host:port of each machine.
func (n *Network) Addresses(port uint16) (list []string) {
	for _, host := range n.addresses {
		list = append(list, netip.AddrPortFrom(host, port).String())
	}
	return list
}

// Dial connects over TCP to a machine from that same machine, and so without delay. It refuses other addresses.
func (n *Network) Dial(ctx context.Context, address string) (net.Conn, error) {
	return n.DialOver(ctx, "tcp", address)
}

// DialOver is like Dial, over "tcp" or "udp".
func (n *Network) DialOver(ctx context.Context, protocol, address string) (conn net.Conn, _ error) {
	to, err := netip.ParseAddrPort(address)
	machine := slices.Index(n.addresses, to.Addr())
	if err != nil || machine < 0 {
		return nil, fmt.Errorf("%q is not an address of a machine", address)
	}
	err = n.inNamespace(machine, func() (err error) {
		conn, err = new(net.Dialer).DialContext(ctx, protocol, address)
		return err
	})
	return conn, err
}

// Start starts a command on a machine. No wrapper runs before it, so its processor time is its own.
func (n *Network) Start(machine int, cmd *exec.Cmd) error { return n.inNamespace(machine, cmd.Start) }

// Delay returns a quantile of the time that packets between machines have taken so far; 0 without a delay.
func (n *Network) Delay(q float64) time.Duration {
	n.relay.mu.Lock()
	defer n.relay.mu.Unlock()
	return n.relay.delays.Quantile(q)
}

// onMachine wraps p so that it runs in a machine's namespace. The wrapper execs p, so the process id is that of p.
func (n *Network) onMachine(machine int, p Program) Program {
	cmd := n.world.Command(context.Background(), Machines[machine], p.Path, p.Args...)
	p.Path, p.Args = cmd.Path, cmd.Args[1:]
	return p
}

// Close kills the processes on the machines, and removes the namespaces with their links.
func (n *Network) Close() error {
	err := errors.Join(n.relay.close(), n.world.Close())
	for _, namespace := range n.namespaces {
		err = errors.Join(err, namespace.Close())
	}
	return err
}

// Login is what callers on a network present. The zero value stands for plain connections without a user.
type Login struct {
	TLS            *tls.Config
	User, Password string
}

// URL returns the URL of host:port.
func (l Login) URL(address string) string {
	if l.TLS != nil {
		return "https://" + address
	}
	return "http://" + address
}
