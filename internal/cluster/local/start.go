package local

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"paxos/internal/base/tuning"
	"paxos/internal/node/config"
	"paxos/paxos"
)

// PortError says that a node cannot listen on its port.
type PortError struct {
	ID      paxos.NodeID
	Address string
	Err     error
	// Cluster is the directory of the local cluster that uses the port, or "" if none is known to.
	Cluster string
}

// Error implements error.
func (e *PortError) Error() string {
	switch {
	case e.Cluster != "":
		return fmt.Sprintf("%s needs %s, which the local cluster in %s uses", e.ID, e.Address, e.Cluster)
	case e.Taken():
		return fmt.Sprintf("%s needs %s, which a process outside this cluster uses (%v)", e.ID, e.Address, e.Err)
	case errors.Is(e.Err, syscall.EADDRNOTAVAIL):
		return fmt.Sprintf("%s needs %s, but this host has no address %s (%v)", e.ID, e.Address, host, e.Err)
	}
	return fmt.Sprintf("%s needs %s, but cannot listen there (%v)", e.ID, e.Address, e.Err)
}

// Taken reports whether another process uses the port.
func (e *PortError) Taken() bool { return errors.Is(e.Err, syscall.EADDRINUSE) }

// Unwrap returns the system's error.
func (e *PortError) Unwrap() error { return e.Err }

// Start starts the nodes with these ids, or all nodes if no id is given, and does not wait for them. It skips nodes
// that are running or paused. If a port is taken, it starts no node and returns a *PortError. A front end's port is an
// exception: a client service runs without it.
func (c *Cluster) Start(ids ...paxos.NodeID) error {
	nodes, err := c.selectNodes(ids)
	if err != nil {
		return err
	}
	if len(c.opts.Program) == 0 {
		return errors.New("there is no program to start nodes with")
	}
	for _, sub := range []string{"log", "run", "data"} {
		if err := os.MkdirAll(filepath.Join(c.opts.Dir, sub), 0o750); err != nil {
			return err
		}
	}
	unlock, err := lock(c.opts.Dir)
	if err != nil {
		return err
	}
	defer unlock()
	var missing []Node
	for _, n := range nodes {
		_, status, err := c.findProcess(n.ID)
		if err != nil {
			return err
		}
		if status == Stopped {
			missing = append(missing, n)
		}
	}
	for _, n := range missing {
		if err := c.checkPorts(n); err != nil {
			return err
		}
	}
	if err := c.checkNodeCounts(); err != nil {
		return err
	}
	if c.opts.TLS {
		if err := c.Secrets().Make(c.nodes); err != nil {
			return err
		}
	}
	if err := closeInherited(); err != nil {
		return err
	}
	if err := c.saveProgram(); err != nil {
		return err
	}
	if len(missing) == len(c.nodes) {
		if err := (&Faults{Dir: c.opts.Dir}).dropTransient(); err != nil {
			return err
		}
		if err := c.removeTLSRequirement(); err != nil {
			return err
		}
	}
	for _, n := range c.processes(missing) {
		if err := c.launch(n); err != nil {
			return fmt.Errorf("%s: %w", ProcessOf(n.ID), err)
		}
	}
	return c.save()
}

// checkPorts returns a *PortError if a node's HTTP or gossip port is not free.
func (c *Cluster) checkPorts(n Node) error {
	// A process that another goroutine forks meanwhile would hold these sockets until its exec.
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	for _, address := range []string{n.Address, n.Gossip} {
		l, err := net.Listen("tcp", address)
		if err != nil {
			return &PortError{n.ID, address, errnoOf(err), clusterAt(address)}
		}
		_ = l.Close()
	}
	p, err := net.ListenPacket("udp", n.Gossip)
	if err != nil {
		return &PortError{n.ID, n.Gossip + " (UDP)", errnoOf(err), clusterAt(n.Gossip)}
	}
	return p.Close()
}

// errnoOf returns the system's error number in err, without the wrappers that repeat the address. If there is none, it
// returns err.
func errnoOf(err error) error {
	if number, ok := errors.AsType[syscall.Errno](err); ok {
		return number
	}
	return err
}

// launch starts one node's process and writes its pid file.
func (c *Cluster) launch(n Node) error {
	logFile, err := os.OpenFile(c.LogFile(n.ID), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer func() { _ = logFile.Close() }()
	argv := append(slices.Clone(c.opts.Program), c.arguments(n)...)
	cmd := exec.Command(argv[0], argv[1:]...) // #nosec G204 -- a copy of this program, and no shell reads it
	cmd.Stdout, cmd.Stderr, cmd.Dir, cmd.Env = logFile, logFile, c.opts.Dir, environment(n, argv)
	cmd.Env = append(cmd.Env, DirVariable+"="+c.opts.Dir)
	start := Spawn
	if !c.opts.Attached {
		start, cmd.SysProcAttr = (*exec.Cmd).Start, processAttrs(false)
	}
	if err := start(cmd); err != nil {
		return err
	}
	if err := c.writePIDFile(n.ID, cmd.Process.Pid); err != nil {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
		return err
	}
	go func() { _ = cmd.Wait() }() // reaps the process; State reports how it ended
	return nil
}

// arguments returns a node's role and flags.
func (c *Cluster) arguments(n Node) []string {
	args := Arguments(n, c.opts.initialNodes()) // the seeds are always the cluster's initial nodes
	for _, other := range c.nodes {
		if slices.Contains(c.opts.Added, other.ID) {
			args = append(args, "--join", other.Gossip)
		}
	}
	if c.opts.TLS {
		args = append(args, c.Secrets().Arguments(n.ID)...)
	}
	if n.ID.Machine() != "" {
		return slices.Concat(args, c.opts.Args, []string{"--data", c.DataDir(ProcessOf(n.ID))}, c.opts.AcceptorArgs)
	}
	args = append(args, argsOfRole(n.Role, c.opts.Args)...) // last, so that a user's --gossip-key-file wins
	switch n.Role {
	case paxos.AcceptorRole:
		args = append(append(args, "--data", c.DataDir(n.ID)), c.opts.AcceptorArgs...)
	case paxos.LearnerRole:
		args = append(append(args, "--data", c.DataDir(n.ID)), argsOfRole(n.Role, c.opts.AcceptorArgs)...)
	}
	return args
}

// Arguments returns a node's role, and the flags that identify the node and its cluster. For the client service of a
// machine, it returns the machine's arguments.
func Arguments(n Node, all []Node) []string {
	var seeds, acceptors, learners []string
	for _, other := range all {
		seeds = append(seeds, other.Gossip)
		switch other.Role {
		case paxos.AcceptorRole:
			acceptors = append(acceptors, string(other.ID))
		case paxos.LearnerRole:
			learners = append(learners, string(other.ID))
		}
	}
	identityArgs := []string{string(n.Role), "--id", string(n.ID), "--listen", n.Address, "--advertise", n.Address}
	if n.ID.Machine() != "" {
		identityArgs = machineArguments(n, all)
	}
	return append(identityArgs, "--gossip-listen", n.Gossip, "--gossip-advertise", n.Gossip, "--local",
		"--join", strings.Join(paxos.Union(seeds), ","),
		"--acceptors", strings.Join(acceptors, ","), "--learners", strings.Join(learners, ","))
}

// environment returns a node's environment: that of this process, without PAXOS_PEERS, which would point the node at
// another cluster, and with the variables for runtime tuning.
func environment(n Node, argv []string) []string {
	env := slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "PAXOS_PEERS=") })
	if n.Role == paxos.ClientRole {
		// These are environment variables, so that the user's flags override them.
		env = append(env, config.EnvName("etcd-listen")+"="+n.Etcd, config.EnvName("consul-listen")+"="+n.Consul,
			config.EnvName("dns-listen")+"="+n.DNS)
		// This variable comes first, so that a value that the user has set overrides it.
		env = slices.Insert(env, 0, config.EnvName("check-networks")+"=127.0.0.0/8,::1")
	}
	return tuning.Environment(env, argv)
}

// Spawn starts a process that the kernel kills when this process ends. Linux does that as soon as the thread that
// started the process ends, so Spawn uses a thread that never ends.
func Spawn(cmd *exec.Cmd) error {
	if cmd.SysProcAttr == nil {
		cmd.SysProcAttr = processAttrs(true)
	}
	done := make(chan error)
	spawner() <- func() { done <- cmd.Start() }
	return <-done
}

// spawner returns the channel of a goroutine that runs functions on a thread that never ends.
var spawner = sync.OnceValue(func() chan<- func() {
	work := make(chan func())
	go runOnLockedThread(work)
	return work
})

func runOnLockedThread(work <-chan func()) {
	runtime.LockOSThread()
	for do := range work {
		do()
	}
}

// lockTimeout is how long lock waits for another process to release the directory.
const lockTimeout = 10 * time.Second

// lock takes an exclusive lock on a directory, through the file LOCK in it.
func lock(dir string) (unlock func(), err error) {
	f, err := os.OpenFile(filepath.Join(dir, "LOCK"), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), lockTimeout)
	defer cancel()
	err = poll(ctx, pollInterval, func() (bool, string, error) {
		switch err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); {
		case err == nil:
			return true, "", nil
		case errors.Is(err, syscall.EWOULDBLOCK), errors.Is(err, syscall.EINTR):
			return false, "another process that is starting nodes in this directory", nil
		default:
			return false, "", fmt.Errorf("flock: %w", err)
		}
	})
	if err != nil {
		_ = f.Close()
		return nil, fmt.Errorf("%s: %w", dir, err)
	}
	return func() { _ = f.Close() }, nil
}
