package testcluster

import (
	"cmp"
	"context"
	"io"
	"net/netip"
	"strings"
	"sync"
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

// exitTimeout is how long Wait waits for a process to end by itself.
const exitTimeout = 2 * time.Minute

// Host is a simulated host with one process: a single node, a machine, or a replica (a machine with a test's own state
// machine). A test may change its fields while it is down.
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
	current *processRun // nil while the host is down
}

// processRun is one run of a host's process, from its start to its end.
type processRun struct {
	process *memnet.Process
	alive   context.Context // ends when the process is killed
	kill    func()
	stop    func()
	log     io.Writer
	replica atomic.Pointer[replica.Replica]
	status  atomic.Value // the last STATUS for systemd
	cuts    sync.Map     // for each node's id, the function that sets its cuts
	ended   chan struct{}
	err     error // may be read once ended is closed
}

// Write logs a line, unless the process is killed.
func (run *processRun) Write(line []byte) (int, error) {
	if run.alive.Err() != nil {
		return len(line), nil
	}
	return run.log.Write(line)
}

func (run *processRun) notify(state string) error {
	_, status, _ := strings.Cut(state, "STATUS=")
	run.status.Store(status)
	return nil
}

// SystemdStatus returns the last status that the running process has reported to systemd.
func (h *Host) SystemdStatus() string {
	status, _ := h.current.status.Load().(string)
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

// Log returns what the host's process has logged in all its runs.
func (h *Host) Log() string { return h.log.String() }

// Running reports whether the process was started, and has not ended.
func (h *Host) Running() bool {
	if h.current == nil {
		return false
	}
	select {
	case <-h.current.ended:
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
	h.cleanUpProcess()
	c.Logf("start %s", h)
	run := &processRun{process: c.Net.Start(h.IP), log: io.MultiWriter(&h.log, &c.logs), ended: make(chan struct{})}
	run.alive, run.kill = context.WithCancel(context.Background())
	ctx, stop := context.WithCancel(run.alive)
	h.current, run.stop = run, stop
	disk := &volume{Disk: h.Disk, limits: &h.limits, alive: run.alive}
	env := service.Environment{Log: run, Systemd: run.notify}
	env.Network, env.Disk = network.New(run.process), disk
	env.OfferCut = func(id paxos.NodeID, cut func([]paxos.NodeID)) { run.cuts.Store(id, cut) }
	env.Limits = h.Limits
	env.Limits.Memory = cmp.Or(h.Limits.Memory, c.options.Memory)
	runProgram := h.program(env, run)
	c.processes.Go(func() {
		defer close(run.ended)
		run.err = runProgram(ctx)
	})
	synctest.Wait()
}

// Terminate tells the process to stop, as SIGTERM does. Call Wait afterwards.
func (h *Host) Terminate() {
	h.cluster.Logf("stop %s", h)
	h.current.stop()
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
	case <-h.current.ended:
	case <-time.After(exitTimeout):
		h.cluster.t.Fatalf("%s still runs after %v", h, exitTimeout)
	}
	err, h.current.err = h.current.err, nil
	h.cleanUpProcess()
	return err
}

// cleanUpProcess forgets a process that has ended. It fails the test if the process failed or left sockets open.
func (h *Host) cleanUpProcess() {
	run, t := h.current, h.cluster.t
	if run == nil {
		return
	}
	if run.err != nil {
		t.Errorf("%s ended: %v", h, run.err)
	}
	synctest.Wait()
	if open := run.process.OpenSockets(); len(open) > 0 {
		t.Errorf("sockets outlive %s: %q", h, open)
	}
	run.process.Kill()
	h.current = nil
}

// Kill ends the process as SIGKILL does: its ports close, and the disk keeps all that it has written.
func (h *Host) Kill() {
	h.cluster.Logf("kill %s", h)
	h.killWith((*memnet.Process).Kill)
}

// PowerOff ends the process as a power cut does: the host falls silent, and the disk loses what was not synced.
func (h *Host) PowerOff() {
	h.cluster.Logf("power off %s", h)
	h.killWith((*memnet.Process).PowerOff)
	h.Disk.Crash(memfs.Lose)
}

// killWith simulates a kill. Goroutines cannot be killed, so it takes the network and the disk away from the process,
// which then shuts down without any visible effect.
func (h *Host) killWith(disconnect func(*memnet.Process)) {
	synctest.Wait() // nothing runs until the disk is copied
	if !h.Running() {
		h.cleanUpProcess()
		return
	}
	h.Disk = h.Disk.Clone()
	disconnect(h.current.process)
	h.current.kill()
	h.current = nil
}

// Replica waits until the host's replica is open, and returns it.
func (h *Host) Replica() *replica.Replica {
	h.cluster.t.Helper()
	for h.current.replica.Load() == nil {
		if !h.Running() {
			h.cluster.t.Fatalf("%s did not open: %v", h, h.Wait())
		}
		h.cluster.Sleep(time.Millisecond)
	}
	return h.current.replica.Load()
}
