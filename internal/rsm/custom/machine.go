// Package custom runs a program's own state machine as an application of package rsm. Package replica is its public
// API, and documents the methods that such a machine has.
//
// The machine is the user's code, so this package does not trust it. A Guard turns its panics into errors and reports
// slow calls. Equal machines may write different snapshots, so learners compare checkpoints instead: a hash of all
// results, and the machine's own digest if it offers one.
package custom

import (
	"crypto/sha256"
	"errors"
	"io"
	"slices"
	"sync/atomic"
	"time"

	"paxos/internal/rsm"
	"paxos/paxos"
)

// StateMachine is replica.StateMachine.
type StateMachine interface {
	Apply(command []byte) (result []byte)
	Snapshot(io.Writer) error
	Restore(io.Reader) error
}

// These are the optional interfaces of package replica.
type (
	timedApplier interface {
		ApplyAt(slot uint64, logTime time.Duration, command []byte) []byte
	}
	freezer  interface{ Freeze() io.WriterTo }
	digester interface{ Digest() []byte }
	syncer   interface{ Sync() error }

	concurrentReader interface{ ReadsBesideWrites() bool }
	batchLimiter     interface{ MaxBatch() int }
	emptyChecker     interface{ IsEmpty() (bool, error) }
)

// restorer is a StateMachine or a DiskMachine.
type restorer interface{ Restore(io.Reader) error }

// InitialState stores the snapshot of a StateMachine before its first command. A machine that keeps its state in a
// file is not new at the next start, and would otherwise apply the log twice.
type InitialState interface {
	Exists() (bool, error)
	Write(func(io.Writer) error) error
	Read(func(io.Reader) error) error
}

// Config holds a Machine's settings.
type Config struct {
	rsm.Options
	// Initial may be nil if the user's machine is always new.
	Initial InitialState
	// OldestSnapshot is for a DiskMachine. It returns the slot of the older of the learner's two snapshots, or 0.
	OldestSnapshot func() paxos.Slot
}

// Machine implements node.Machine over a user's state machine. Only one goroutine may use it.
type Machine struct {
	*rsm.Machine
	config       Config
	state        State // without data, which is in the user's machine
	guard        *Guard
	parts        [][]byte // the commands of a bundle
	scratch      []byte   // for their results
	decoded      []any    // for each command of the slot: the result of decode
	mayHaveState bool     // the user's machine may hold state from an earlier run
	disk         diskState

	progress atomic.Uint64

	checkpoint       paxos.StateIs
	needsCheckpoint  bool          // results may have changed since the checkpoint
	nextCheckpointAt paxos.LogTime // no check is proposed before this time
}

// New returns the machine before the first slot. It takes over the user's machine from any earlier Machine of guard.
// Call Restore if there is a snapshot, and then Start.
func New(guard *Guard, c Config) *Machine {
	m := &Machine{config: c, guard: guard, state: State{State: rsm.NewState()}}
	m.Machine = rsm.New(&m.state.State, application{m}, c.Options)
	method, prepare := "Snapshot", m.saveInitial
	if m.HasOwnDisk() {
		method, prepare = "Receipts", m.readReceipts
	}
	_ = guard.run(method, 0, func() error { // Start returns the error
		guard.owner.Store(m)
		return prepare()
	})
	return m
}

func (m *Machine) saveInitial() (err error) {
	if m.config.Initial == nil {
		return nil
	}
	if m.mayHaveState, err = m.config.Initial.Exists(); m.mayHaveState || err != nil {
		return err
	}
	return m.config.Initial.Write(m.guard.memory.Snapshot)
}

// Start makes sure that the user's machine can continue from the restored state. If no snapshot was restored, and the
// machine may hold state from an earlier run, Start resets it to Config.Initial.
func (m *Machine) Start() error {
	return m.guard.callRestore(m.Applied()-1, func() error {
		if m.HasOwnDisk() {
			abortOnError("Receipts", m.checkReceipts())
		}
		if m.mayHaveState {
			return m.config.Initial.Read(m.guard.restore)
		}
		if m.HasOwnDisk() && m.Index() == 0 {
			abortOnError("IsEmpty", m.guard.checkEmpty())
			_, m.needsCheckpoint = m.guard.machine.(digester) // the replicas may have begun with different data
		}
		return nil
	})
}

// Stop rolls back the batch that a failed turn has left open.
func (m *Machine) Stop() {
	if m.guard.batch != nil {
		_ = m.guard.run("Rollback", m.Applied()-1, func() error { m.guard.rollBack(); return nil })
	}
}

// Apply implements learner.Machine. If the user's machine fails, the error is a *learner.MachineError.
func (m *Machine) Apply(entry paxos.Entry) (outcomes []paxos.Outcome, err error) {
	if !m.needsGuard(entry.Value.Commands) {
		return m.Machine.Apply(entry)
	}
	if failed := m.guard.run("Apply", entry.Slot, func() error {
		outcomes, err = m.Machine.Apply(entry)
		return nil
	}); failed != nil {
		return nil, failed
	}
	return outcomes, err
}

// digestWait is how long a check command, which makes the learners take a checkpoint, waits for the readers of the
// user's machine. New readers queue behind it meanwhile.
const digestWait = 20 * time.Millisecond

// needsGuard reports whether a slot must be applied within Guard.run, which locks the user's machine against readers.
// That is so if the slot has the user's commands, which come in bundles, or if the guard is locked already or has
// failed. This package's own commands do not wait for readers. Only a check command that needs the user's Digest tries
// to take the lock, for at most digestWait.
func (m *Machine) needsGuard(commands []paxos.Command) bool {
	if m.guard.isLocked || m.guard.failure() != nil || slices.ContainsFunc(commands, isBundle) {
		return true
	}
	_, hasDigest := m.guard.machine.(digester)
	return hasDigest && slices.ContainsFunc(commands, isCheckpoint) && m.guard.lockWithin(digestWait)
}

// Restore implements learner.Machine, for a state that Skim returned.
func (m *Machine) Restore(state paxos.State) error {
	s := state.(*State)
	return m.guard.callRestore(s.Applied()-1, func() error {
		m.commit()
		m.state, m.Bounds.KeyLife = State{State: s.Thaw(), ownState: s.ownState}, s.keyLife
		m.checkpoint, m.needsCheckpoint, m.mayHaveState = paxos.StateIs{}, true, false
		m.Restored()
		data, _ := s.data.(storedData)
		switch {
		case m.HasOwnDisk():
			return m.restoreDisk(data)
		case data == nil:
			return errors.New("the directory belongs to a DiskMachine: use OpenDisk")
		}
		return data.open(m.guard.restore)
	})
}

// Checkpoint returns the slot of the last check, and a digest of the state there. See learner.Config.Checkpoint.
func (m *Machine) Checkpoint() paxos.StateIs { return m.checkpoint }

// A checkpoint is proposed at most once per checkEvery, and rarely enough that Digest takes about 1/digestTimeFactor of
// the time.
const (
	checkEvery       = time.Second
	digestTimeFactor = 100
)

// takeCheckpoint applies a check command: it hashes the results so far, and the user's digest if there is one. It takes
// no checkpoint if readers have kept it from locking the user's machine, and another check is proposed later.
func (m *Machine) takeCheckpoint(slot paxos.Slot) {
	if m.Replaying() {
		return // the user's digest is that of a later slot
	}
	hash, begun := sha256.New(), time.Now()
	hash.Write(m.state.results[:])
	if d, ok := m.guard.machine.(digester); ok && !m.guard.isLocked { // a slow reader holds the lock
		m.nextCheckpointAt = m.Time() + paxos.LogTime(checkEvery.Milliseconds())
		return
	} else if ok {
		m.commit()
		hash.Write(d.Digest())
	}
	m.checkpoint, m.needsCheckpoint = paxos.StateIs{Slot: slot, Digest: paxos.Digest(hash.Sum(nil))}, false
	m.nextCheckpointAt = m.Time() + paxos.LogTime(max(checkEvery, digestTimeFactor*time.Since(begun)).Milliseconds())
}

// stampInterval is how often an idle learner proposes Stamp, a command that only records the log time, in milliseconds.
// A new leader continues from the last time in the log, so this is the most that an idle cluster loses in a failover.
const stampInterval = 1000

// Chores implements node.Machine. It returns the housekeeping commands that are due.
func (m *Machine) Chores(now paxos.LogTime) (bodies [][]byte) {
	if m.needsCheckpoint && now >= m.nextCheckpointAt {
		bodies = append(bodies, checkpointBody)
	} else if m.guard.UsesLogTime() && now >= m.Time()+stampInterval {
		bodies = append(bodies, Stamp)
	}
	return m.AppendChores(bodies, now)
}

// Progress counts the commands that m has passed through the user's machine. Any goroutine may call it.
func (m *Machine) Progress() uint64 { return m.progress.Load() }

// Empty implements node.Machine.
func (m *Machine) Empty() bool { return m.state.commands == 0 }

// Sweeping implements node.Machine.
func (m *Machine) Sweeping() bool { return false }

// Full implements node.Machine. The size of a user's state is not known.
func (m *Machine) Full() bool { return false }
