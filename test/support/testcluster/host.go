package testcluster

import (
	"cmp"
	"context"
	"io"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing/synctest"
	"time"

	"paxos/internal/base/budget"
	"paxos/internal/base/network"
	"paxos/internal/disk/wal/memfs"
	"paxos/internal/service"
	"paxos/paxos"
	"paxos/replica"
	"paxos/test/support/memnet"
)

// endLimit is how long Wait waits for a process to end by itself.
const endLimit = 2 * time.Minute

// Host is a host with one process: a single node, a machine or a replica. A test may change its fields while it is
// down.
type Host struct {
	Name string
	Role paxos.RoleName // of a single node; "" for a machine or a replica
	IP   netip.Addr
	// Flags, in the form --name=value, replace the cluster's flags of the same names.
	Flags []string
	// Configure, if set, changes the settings of a replica.
	Configure func(*replica.Config)
	// Limits are those of the process. Limits.Memory replaces Options.Memory.
	Limits budget.Limits
	// Disk is replaced by a copy at each Kill.
	Disk *memfs.Disk

	cluster *Cluster
	limits  diskLimits
	log     syncBuffer
	life    *life // nil while the host is down
}

// life is one run of a host's process.
type life struct {
	process *memnet.Process
	alive   context.Context // ends when the process is killed
	kill    func()
	stop    func()
	log     io.Writer
	replica atomic.Pointer[replica.Replica]
	status  atomic.Value // the last STATUS for systemd
	ended   chan struct{}
	err     error // may be read once ended is closed
}

// Write logs a line, unless the process is killed.
func (l *life) Write(line []byte) (int, error) {
	if l.alive.Err() != nil {
		return len(line), nil
	}
	return l.log.Write(line)
}

func (l *life) notify(state string) error {
	_, status, _ := strings.Cut(state, "STATUS=")
	l.status.Store(status)
	return nil
}

// SystemdStatus returns the last status that the running process has reported to systemd.
func (h *Host) SystemdStatus() string {
	status, _ := h.life.status.Load().(string)
	return status
}

func (h *Host) String() string { return h.Name }

// Has reports whether the host has a node of a role.
func (h *Host) Has(role paxos.RoleName) bool { return h.Role == role || h.Role == "" }

// ID returns the id of the host's node of a role.
func (h *Host) ID(role paxos.RoleName) paxos.NodeID {
	if h.Role != "" {
		return paxos.NodeID(h.Name)
	}
	return paxos.NodeOf(h.Name, role)
}

// Log returns what the host's process has logged in all its lives.
func (h *Host) Log() string { return h.log.String() }

// Running reports whether the process was started, and has not ended.
func (h *Host) Running() bool {
	if h.life == nil {
		return false
	}
	select {
	case <-h.life.ended:
		return false
	default:
		return true
	}
}

// Start starts the process. No simulated time passes, so the process may not listen yet.
func (h *Host) Start() {
	c := h.cluster
	if h.Running() {
		c.t.Fatalf("%s is already running", h)
	}
	h.bury()
	c.Logf("start %s", h)
	l := &life{process: c.Net.Start(h.IP), log: io.MultiWriter(&h.log, &c.logs), ended: make(chan struct{})}
	l.alive, l.kill = context.WithCancel(context.Background())
	ctx, stop := context.WithCancel(l.alive)
	h.life, l.stop = l, stop
	disk := &volume{Disk: h.Disk, limits: &h.limits, alive: l.alive}
	env := service.Environment{Log: l, Systemd: l.notify}
	env.Network, env.Disk = network.New(l.process), disk
	env.Limits = h.Limits
	env.Limits.Memory = cmp.Or(h.Limits.Memory, c.options.Memory)
	run := h.program(env, l)
	c.lives.Go(func() {
		defer close(l.ended)
		l.err = run(ctx)
	})
	synctest.Wait()
}

// Terminate tells the process to stop, as SIGTERM does. Call Wait afterwards.
func (h *Host) Terminate() {
	h.cluster.Logf("stop %s", h)
	h.life.stop()
}

// Stop terminates the process, and waits for it to end without an error.
func (h *Host) Stop() {
	h.cluster.t.Helper()
	h.Terminate()
	if err := h.Wait(); err != nil {
		h.cluster.t.Errorf("%s ended: %v", h, err)
	}
}

// Wait waits until the process has ended by itself, and returns its error.
func (h *Host) Wait() (err error) {
	h.cluster.t.Helper()
	select {
	case <-h.life.ended:
	case <-time.After(endLimit):
		h.cluster.t.Fatalf("%s still runs after %v", h, endLimit)
	}
	err, h.life.err = h.life.err, nil
	h.bury()
	return err
}

// bury checks for leftovers of a process that has ended.
func (h *Host) bury() {
	l, t := h.life, h.cluster.t
	if l == nil {
		return
	}
	if l.err != nil {
		t.Errorf("%s ended: %v", h, l.err)
	}
	synctest.Wait()
	if open := l.process.OpenSockets(); len(open) > 0 {
		t.Errorf("sockets outlive %s: %q", h, open)
	}
	l.process.Kill()
	h.life = nil
}

// Kill ends the process as SIGKILL does: its ports close, and the disk keeps all that it has written.
func (h *Host) Kill() {
	h.cluster.Logf("kill %s", h)
	h.fence((*memnet.Process).Kill)
}

// PowerOff ends the process as a power cut does: the host falls silent, and the disk loses what was not synced.
func (h *Host) PowerOff() {
	h.cluster.Logf("power off %s", h)
	h.fence((*memnet.Process).PowerOff)
	h.Disk.Crash(memfs.Lose)
}

// fence takes the network and the disk away from the process. Goroutines cannot be killed, so it then stops unseen.
func (h *Host) fence(disconnect func(*memnet.Process)) {
	synctest.Wait() // nothing runs until the disk is copied
	if !h.Running() {
		h.bury()
		return
	}
	h.Disk = h.Disk.Clone()
	disconnect(h.life.process)
	h.life.kill()
	h.life = nil
}

// Replica waits until the host's replica is open, and returns it.
func (h *Host) Replica() *replica.Replica {
	h.cluster.t.Helper()
	for h.life.replica.Load() == nil {
		if !h.Running() {
			h.cluster.t.Fatalf("%s did not open: %v", h, h.Wait())
		}
		h.cluster.Sleep(time.Millisecond)
	}
	return h.life.replica.Load()
}
