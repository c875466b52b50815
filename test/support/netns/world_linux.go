package netns

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// World is a test network: a namespace for each host, joined by a bridge in a further namespace. The names of its
// namespaces begin with its prefix. It is safe for concurrent use.
type World struct {
	prefix string
	hosts  []string
	lock   *os.File
	bridge *os.File // the bridge's namespace

	mu  sync.Mutex // held while rules are changed
	cut map[Link]bool
}

// All worlds use the same addresses, because they are isolated from each other.
const (
	network    = "10.77.0."
	netmask    = "/24"
	bridgeHost = "254"
)

const (
	buildTimeout = 10 * time.Second
	maxWorlds    = 64
)

// namespaceDir is the directory in which iproute2 keeps named namespaces.
const namespaceDir = "/run/netns"

// originalNamespace is this process's original namespace.
var originalNamespace = sync.OnceValues(func() (*os.File, error) { return os.Open("/proc/self/ns/net") })

// Possible returns why this host cannot create a world, or nil. It finds out by trying, once.
func Possible() error { return possible() }

var possible = sync.OnceValue(func() error {
	if os.Getuid() != 0 {
		return errors.New("only root can make network namespaces")
	}
	for tool, from := range map[string]string{"ip": "iproute2", "iptables-restore": "iptables"} {
		if _, err := exec.LookPath(tool); err != nil {
			return fmt.Errorf("there is no %s (package %s)", tool, from)
		}
	}
	w, err := NewFree("possible", "one", "two")
	if err != nil {
		return err
	}
	return errors.Join(w.Cut(Link{From: "one", To: "two"}), w.Heal(), w.Close())
})

// New creates a world. It first removes a dead process's world with the same prefix, including its processes. If a
// running process has the prefix, it returns ErrInUse.
func New(prefix string, hosts ...string) (*World, error) {
	if err := checkNames(prefix, hosts); err != nil {
		return nil, err
	}
	if _, err := originalNamespace(); err != nil {
		return nil, err
	}
	lock, err := lockPrefix(prefix)
	if err != nil {
		return nil, err
	}
	w := &World{prefix: prefix, hosts: slices.Clone(hosts), lock: lock, cut: map[Link]bool{}}
	err = w.clear()
	if err == nil {
		err = w.build()
	}
	if err == nil {
		w.bridge, err = os.Open(filepath.Join(namespaceDir, w.namespace(bridgeName)))
	}
	if err != nil {
		return nil, errors.Join(err, w.Close())
	}
	return w, nil
}

// NewFree creates a world with the first of the prefixes base0, base1 and so on that no running process has. So several
// test runs may share a machine, and each removes what a killed run has left under its prefix.
func NewFree(base string, hosts ...string) (*World, error) {
	var err error
	for i := range maxWorlds {
		var w *World
		if w, err = New(base+strconv.Itoa(i), hosts...); !errors.Is(err, ErrInUse) {
			return w, err
		}
	}
	return nil, err
}

// lockPrefix locks the prefix until this process exits or the world is closed.
func lockPrefix(prefix string) (*os.File, error) {
	for {
		lock, err := os.OpenFile(filepath.Join(os.TempDir(), "paxos-netns-"+prefix+".lock"), os.O_RDWR|os.O_CREATE,
			0o600)
		if err != nil {
			return nil, err
		}
		err = syscall.Flock(int(lock.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
		if errors.Is(err, syscall.EWOULDBLOCK) {
			err = ErrInUse
		}
		if err != nil {
			_ = lock.Close()
			return nil, fmt.Errorf("%s: %w", prefix, err)
		}
		// The previous owner removed the file when it closed its world. A lock on a removed file excludes nobody.
		held, err := lock.Stat()
		named, statErr := os.Stat(lock.Name())
		if err == nil && statErr == nil && os.SameFile(held, named) {
			return lock, nil
		}
		if err = errors.Join(err, lock.Close()); err != nil {
			return nil, err
		}
	}
}

// namespace returns the name of a host's namespace. Prefixes have no dot, so one world's names never begin with
// another's prefix.
func (w *World) namespace(host string) string { return w.prefix + "." + host }

func (w *World) build() error {
	for _, host := range append([]string{bridgeName}, w.hosts...) {
		if err := ip("", "netns", "add", w.namespace(host)); err != nil {
			return err
		}
	}
	bridgeCommands := "link set lo up\nlink add br0 type bridge\naddr add " + network + bridgeHost + netmask +
		" dev br0\nlink set br0 up\n"
	for i, host := range w.hosts {
		port := "v" + strconv.Itoa(i+1)
		// Both ends are created in their namespaces, never in the host's own. The kernel reports the link as up at once
		// if its ends have different indexes, and otherwise up to a second late.
		if err := ip("", "link", "add", port, "index", strconv.Itoa(100+i), "netns", w.namespace(bridgeName),
			"type", "veth", "peer", "name", "eth0", "netns", w.namespace(host)); err != nil {
			return err
		}
		bridgeCommands += "link set " + port + " master br0\nlink set " + port + " up\n"
		hostCommands := "link set lo up\naddr add " + w.Address(host).String() + netmask +
			" dev eth0\nlink set eth0 up\n"
		if err := ip(hostCommands, "-n", w.namespace(host), "-batch", "-"); err != nil {
			return err
		}
	}
	if err := ip(bridgeCommands, "-n", w.namespace(bridgeName), "-batch", "-"); err != nil {
		return err
	}
	return w.waitForBridge()
}

// waitForBridge waits until the bridge forwards what each host sends.
func (w *World) waitForBridge() error {
	ticker := time.NewTicker(10 * time.Millisecond)
	defer ticker.Stop()
	for begun := time.Now(); ; <-ticker.C {
		out, err := run("", "ip", "-n", w.namespace(bridgeName), "-details", "-oneline", "link", "show", "master",
			"br0")
		n := strings.Count(string(out), " state forwarding ")
		if err != nil || n == len(w.hosts) {
			return err
		}
		if time.Since(begun) > buildTimeout {
			return fmt.Errorf("after %v the bridge forwards for %d of %d hosts", buildTimeout, n, len(w.hosts))
		}
	}
}

func ip(stdin string, args ...string) error {
	_, err := run(stdin, "ip", args...)
	return err
}

func run(stdin, name string, args ...string) ([]byte, error) {
	cmd := exec.Command(name, args...)
	cmd.Stdin = strings.NewReader(stdin)
	out, err := cmd.CombinedOutput()
	if err != nil {
		return nil, fmt.Errorf("%s %s: %w: %s", name, strings.Join(args, " "), err, strings.TrimSpace(string(out)))
	}
	return out, nil
}

// Address returns a host's address, or the zero Addr if the host is not in this world.
func (w *World) Address(host string) netip.Addr {
	i := slices.Index(w.hosts, host)
	if i < 0 {
		return netip.Addr{}
	}
	return netip.MustParseAddr(network + strconv.Itoa(i+1))
}

// Command returns a command that runs on a host. It is killed when ctx ends, and when this process ends in any way.
func (w *World) Command(ctx context.Context, host, name string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "ip", append([]string{"netns", "exec", w.namespace(host), name}, args...)...)
	// ip execs the program, so the process is the program's. With its own process group, Ctrl-C reaches only the
	// caller.
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL, Setpgid: true}
	if !slices.Contains(w.hosts, host) {
		cmd.Err = w.unknownHostError(host)
	}
	return cmd
}

func (w *World) unknownHostError(host string) error {
	return fmt.Errorf("there is no host %q in the world; there are %s", host, strings.Join(w.hosts, ", "))
}

// Dial connects to a host from the bridge, so cuts do not affect it. It accepts host names, and fits
// http.Transport.DialContext.
func (w *World) Dial(ctx context.Context, kind, address string) (net.Conn, error) {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	if at := w.Address(host); at.IsValid() {
		host = at.String()
	}
	if _, err := netip.ParseAddr(host); err != nil {
		return nil, w.unknownHostError(host)
	}
	// A socket stays in the namespace of the thread that created it. For a numeric address, Dial creates it in the
	// caller's thread.
	runtime.LockOSThread()
	if err := enterNamespace(w.bridge); err != nil {
		runtime.UnlockOSThread()
		return nil, err
	}
	conn, err := new(net.Dialer).DialContext(ctx, kind, net.JoinHostPort(host, port))
	original, _ := originalNamespace()
	if restoreErr := enterNamespace(original); restoreErr != nil {
		// A thread in another namespace must not be reused: it stays locked, and ends with its goroutine.
		if conn != nil {
			_ = conn.Close()
		}
		return nil, fmt.Errorf("a thread is lost in another network: %w", restoreErr)
	}
	runtime.UnlockOSThread()
	return conn, err
}

func enterNamespace(namespace *os.File) error {
	if err := unix.Setns(int(namespace.Fd()), unix.CLONE_NEWNET); err != nil {
		return fmt.Errorf("setns: %w", err)
	}
	return nil
}

// Close kills what runs on the hosts, and removes the world.
func (w *World) Close() error {
	err := w.clear()
	if w.bridge != nil {
		err = errors.Join(err, w.bridge.Close())
	}
	return errors.Join(err, os.Remove(w.lock.Name()), w.lock.Close())
}

// clear removes every namespace of the prefix, and kills what runs in it.
func (w *World) clear() error {
	entries, err := os.ReadDir(namespaceDir)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), w.prefix+".") {
			err = errors.Join(err, killAllIn(e.Name()), ip("", "netns", "del", e.Name()))
		}
	}
	return err
}

func killAllIn(namespace string) error {
	out, err := run("", "ip", "netns", "pids", namespace)
	for _, field := range strings.Fields(string(out)) {
		pid, killErr := strconv.Atoi(field)
		if killErr == nil {
			killErr = syscall.Kill(pid, syscall.SIGKILL)
		}
		if killErr != nil && !errors.Is(killErr, syscall.ESRCH) {
			err = errors.Join(err, fmt.Errorf("kill %s: %w", field, killErr))
		}
	}
	return err
}
