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

// PortError says that a node cannot have its port.
type PortError struct {
	ID      paxos.NodeID
	Address string
	Err     error
	// Cluster is the directory of the local cluster that has the port, "" if none is
	// known to have it.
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

// Taken reports whether another process has the port.
func (e *PortError) Taken() bool { return errors.Is(e.Err, syscall.EADDRINUSE) }

// Unwrap gives the system's error.
func (e *PortError) Unwrap() error { return e.Err }

// Start starts the nodes of these ids, all when there are none, and does not
// wait for them. Those that run already, paused ones too, are left alone. If
// a port is taken nothing is started at all (*PortError), unless it is that of
// a front end: a client service goes on without it.
func (c *Cluster) Start(ids ...paxos.NodeID) error {
	picked, err := c.pick(ids)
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
	for _, n := range picked {
		_, status, err := c.find(n.ID)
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
	if err := c.checkVoters(); err != nil {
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
		if err := (&Faults{Dir: c.opts.Dir}).forgetTransient(); err != nil {
			return err
		}
		if err := c.forgetTLSRule(); err != nil {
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

func (c *Cluster) checkPorts(n Node) error {
	// A process that another goroutine forks meanwhile would hold these sockets until its exec.
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	for _, address := range []string{n.Address, n.Gossip} {
		l, err := net.Listen("tcp", address)
		if err != nil {
			return &PortError{n.ID, address, inner(err), clusterAt(address)}
		}
		_ = l.Close()
	}
	p, err := net.ListenPacket("udp", n.Gossip)
	if err != nil {
		return &PortError{n.ID, n.Gossip + " (UDP)", inner(err), clusterAt(n.Gossip)}
	}
	return p.Close()
}

// inner is what the system said, without the layers that repeat the address.
func inner(err error) error {
	if number, ok := errors.AsType[syscall.Errno](err); ok {
		return number
	}
	return err
}

// launch starts one node's process and writes its pid file.
func (c *Cluster) launch(n Node) error {
	log, err := os.OpenFile(c.LogFile(n.ID), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer func() { _ = log.Close() }()
	argv := append(slices.Clone(c.opts.Program), c.arguments(n)...)
	cmd := exec.Command(argv[0], argv[1:]...) // #nosec G204 -- a copy of this program, and no shell reads it
	cmd.Stdout, cmd.Stderr, cmd.Dir, cmd.Env = log, log, c.opts.Dir, environment(n, argv)
	cmd.Env = append(cmd.Env, DirVariable+"="+c.opts.Dir)
	start := Spawn
	if !c.opts.Attached {
		start, cmd.SysProcAttr = (*exec.Cmd).Start, apart(false)
	}
	if err := start(cmd); err != nil {
		return err
	}
	if err := c.record(n.ID, cmd.Process.Pid); err != nil {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
		return err
	}
	go func() { _ = cmd.Wait() }() // or it would stay a zombie; State tells its fate
	return nil
}

// arguments are a node's role and flags.
func (c *Cluster) arguments(n Node) []string {
	args := Arguments(n, c.opts.first()) // the seeds stay those that the cluster began with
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
	args = append(args, knownTo(n.Role, c.opts.Args)...) // a user's own --gossip-key-file counts more
	switch n.Role {
	case paxos.AcceptorRole:
		args = append(append(args, "--data", c.DataDir(n.ID)), c.opts.AcceptorArgs...)
	case paxos.LearnerRole:
		args = append(append(args, "--data", c.DataDir(n.ID)), knownTo(n.Role, c.opts.AcceptorArgs)...)
	}
	return args
}

// Arguments are the role of a node, and the flags that say who it is and who all are. For the client service of a
// machine, they are those of the machine.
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
	own := []string{string(n.Role), "--id", string(n.ID), "--listen", n.Address, "--advertise", n.Address}
	if n.ID.Machine() != "" {
		own = machineArguments(n, all)
	}
	return append(own, "--gossip-listen", n.Gossip, "--gossip-advertise", n.Gossip, "--local",
		"--join", strings.Join(paxos.Union(seeds), ","),
		"--acceptors", strings.Join(acceptors, ","), "--learners", strings.Join(learners, ","))
}

// environment is this process's, without what would send a local node
// elsewhere, and with what keeps its runtime tuning.
func environment(n Node, argv []string) []string {
	env := slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "PAXOS_PEERS=") })
	if n.Role == paxos.ClientRole {
		// These are variables, so that the user's flags override them.
		env = append(env, config.EnvName("etcd-listen")+"="+n.Etcd, config.EnvName("consul-listen")+"="+n.Consul,
			config.EnvName("dns-listen")+"="+n.DNS)
		env = slices.Insert(env, 0, config.EnvName("check-networks")+"=127.0.0.0/8,::1") // the user's own comes later
	}
	return tuning.Environment(env, argv)
}

// Spawn starts a process that the kernel kills when this one ends. It does so when
// the *thread* that started it ends, so that thread is one that stays.
func Spawn(cmd *exec.Cmd) error {
	if cmd.SysProcAttr == nil {
		cmd.SysProcAttr = apart(true)
	}
	done := make(chan error)
	spawner() <- func() { done <- cmd.Start() }
	return <-done
}

var spawner = sync.OnceValue(func() chan<- func() {
	work := make(chan func())
	go spawn(work)
	return work
})

func spawn(work <-chan func()) {
	runtime.LockOSThread()
	for do := range work {
		do()
	}
}

// lockPatience is how long another command may be at work in the directory.
const lockPatience = 10 * time.Second

// lock takes the directory, for as long as processes are being started.
func lock(dir string) (unlock func(), err error) {
	f, err := os.OpenFile(filepath.Join(dir, "LOCK"), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), lockPatience)
	defer cancel()
	err = poll(ctx, pollEvery, func() (bool, string, error) {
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
