package replica

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sirupsen/logrus"

	"paxos/internal/base/logging"
	"paxos/internal/base/sleep"
	"paxos/internal/disk/snapshot"
	"paxos/internal/node/assembly"
	"paxos/internal/node/config"
	"paxos/internal/node/routes"
	"paxos/internal/node/serve"
	"paxos/internal/rsm/custom"
	"paxos/learner"
	"paxos/paxos"
)

// Replica is one copy of a replicated state machine. Its methods are safe for concurrent use.
type Replica struct {
	settings        *config.Settings
	host            *assembly.Machine
	machineGuard    *custom.Guard
	slowCalls       atomic.Int64 // calls of the state machine that were reported as slow
	isOpen          atomic.Bool  // Open has succeeded
	proposalPool    sync.Pool    // of *proposal
	log             *logrus.Entry
	initial         snapshot.ChecksummedFile // the state machine's state before the first command
	initialInMemory memoryState              // holds that state if the directory lacks the file; see initialState
	keyLife         time.Duration
	name            string
	isReader        bool
	tasks           sync.Map              // the names for which LeadTask runs
	snapshotErr     atomic.Pointer[error] // the result of the latest snapshot

	calls, leadCalls atomic.Int64    // running calls (see beginCall), and how many of them are LeadTask
	closing          context.Context // ends when Close is called
	beginClosing     context.CancelFunc

	// The services of the replica's nodes. Each is nil while its node restarts, and after it has stopped.
	client, learner, acceptor atomic.Pointer[service]

	stopNodes context.CancelFunc
	closed    context.Context // ends when all nodes have stopped; its cause is never nil then
	fail      func(error)     // sets err once, and closes failed
	failed    chan struct{}
	err       error
}

// retryEvery is the pause before a call tries again.
const retryEvery = 10 * time.Millisecond

// Open starts a replica. It replaces the state of machine with that in Dir, and the replica then catches up. On a new
// Dir, machine must have applied nothing. Open does not wait for the other replicas. If the replica's own host name
// does not resolve yet, Open waits for it, for a minute at most.
func Open(c Config, machine StateMachine) (*Replica, error) {
	if _, ok := machine.(DiskMachine); ok {
		return nil, errors.New("replica: the machine is a DiskMachine: use OpenDisk")
	}
	return OpenIn(osEnvironment(), c, machine)
}

// OpenIn is Open or OpenDisk on a simulated network and disk. Only the packages of this module can build one.
func OpenIn(env assembly.Environment, c Config, machine any) (*Replica, error) {
	if machine == nil {
		return nil, errors.New("replica: the state machine is nil")
	}
	r, err := open(env, &c, machine)
	if err != nil {
		return nil, fmt.Errorf("replica: %w", err)
	}
	return r, nil
}

// open starts the replica's nodes, and waits until their services run. A reader has no acceptor.
func open(env assembly.Environment, c *Config, machine any) (*Replica, error) {
	s, warnings, err := c.settings(env.Network)
	if err != nil {
		return nil, err
	}
	log, err := logging.New(cmp.Or[io.Writer](c.Log, os.Stderr), s.Common.LogLevel, s.Common.LogFormat, s.Name)
	if err != nil {
		return nil, err
	}
	for _, warning := range warnings {
		log.Warn(warning)
	}
	r := &Replica{settings: s.Common, failed: make(chan struct{}), log: log, keyLife: c.KeyLife,
		name: s.Name, isReader: c.Reader, initial: snapshot.NewChecksummedFile(env.Disk,
			filepath.Join(s.Common.Data, "initial"))}
	r.closing, r.beginClosing = context.WithCancel(context.Background())
	var once sync.Once
	r.fail = func(err error) { once.Do(func() { r.err = err; close(r.failed) }) }
	r.machineGuard = custom.NewGuard(machine, custom.GuardOptions{OnSlow: r.noteSlow, OnSnapshot: r.noteSnapshot})
	if err := cmp.Or(r.checkOwnDisk(env), r.checkReader(env)); err != nil {
		return nil, err
	}
	r.host = assembly.NewMachine(s, assembly.Options{Environment: env, Application: application{r}, Log: log,
		Version: "library", Custom: true, Busy: r.machineGuard.IsBusy})
	r.host.OnLearnerStop = func(err error) {
		if errors.As(err, new(*learner.InvariantError)) {
			r.fail(divergedError(err, r.settings.Data))
		} else if !errors.Is(err, custom.ErrInterrupted) {
			r.fail(err)
		}
	}
	r.start()
	for r.client.Load() == nil || r.learner.Load() == nil || r.acceptor.Load() == nil && !r.isReader {
		if r.Err() != nil {
			return nil, r.Close()
		}
		sleep.For(r.closed, time.Millisecond)
	}
	r.isOpen.Store(true)
	return r, nil
}

func (r *Replica) noteSlow(method string, slot paxos.Slot) {
	r.slowCalls.Add(1)
	r.log.Warnf("the state machine's %s at slot %d has not returned within %v", method, slot, custom.SlowAfter)
}

func (r *Replica) noteSnapshot(err error) {
	if r.snapshotErr.Store(&err); err != nil {
		r.log.Warnf("%v; the replica goes on, and its log grows until a snapshot succeeds", err)
	}
}

func (r *Replica) start() {
	running, stop := context.WithCancel(context.Background())
	closed, markClosed := context.WithCancelCause(context.Background())
	r.stopNodes, r.closed = stop, closed
	go func() {
		err := r.host.Run(running)
		if err != nil {
			r.fail(err)
			markClosed(fmt.Errorf("%w: %w", ErrClosed, err))
		}
		markClosed(ErrClosed)
	}()
}

// Check returns nil if this replica has caught up, reaches a leader with a quorum, and does not count as failed because
// its disk is full. Otherwise it returns the reason. It makes the same checks as /machine/readyz, but the replica must
// also be a member.
//
// If the state machine is busy, Check waits until it has applied one more command. It fails if the machine has been
// working on the same backlog for 10 s.
func (r *Replica) Check(ctx context.Context) error {
	if n := r.learner.Load(); n != nil && n.isOutside() {
		return errNotMember
	}
	host := routes.HostHealth{Host: r.host}
	return cmp.Or(context.Cause(r.closed), r.Err(), host.JudgeUnderLoad(ctx).Err(), host.CheckReady(ctx),
		host.CheckRoom(ctx))
}

// deadlineOf returns when a call that begins now must end, unless the state machine is busy then.
func deadlineOf(ctx context.Context) time.Time {
	latest := time.Now().Add(serve.MaxTimeout)
	if deadline, ok := ctx.Deadline(); ok && deadline.Before(latest) {
		return deadline
	}
	return latest
}

// await returns a node's service as soon as it runs.
func (r *Replica) await(ctx context.Context, node *atomic.Pointer[service]) (*service, error) {
	for {
		if s := node.Load(); s != nil {
			return s, nil
		}
		if err := r.Err(); err != nil && node == &r.learner {
			return nil, err
		}
		if err := r.pause(ctx); err != nil {
			return nil, err
		}
	}
}

// pause waits before another attempt. It returns an error if the caller must not try again.
func (r *Replica) pause(ctx context.Context) error {
	sleep.For(ctx, retryEvery)
	if r.closing.Err() != nil {
		return cmp.Or(context.Cause(r.closed), ErrClosed)
	}
	return cmp.Or(context.Cause(r.closed), contextError(ctx))
}

// Failed returns a channel that is closed when Err is no longer nil.
func (r *Replica) Failed() <-chan struct{} { return r.failed }

// Err returns why this replica has stopped applying commands by itself, or nil. After a [MachineError] or
// [ErrDiverged] it still votes and passes proposals on, until it is closed. After any other error, such as that of a
// failed disk, it may have closed itself. A full disk is not such an error: an open replica waits for room,
// unless a [DiskMachine] meets it.
func (r *Replica) Err() error {
	select {
	case <-r.failed:
		return r.err
	default:
		return nil
	}
}
