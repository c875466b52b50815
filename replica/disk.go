package replica

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"time"

	"paxos/internal/node/assembly"
	"paxos/internal/rsm/custom"
	"paxos/paxos"
)

// DiskMachine is a state machine that keeps its state in files of its own, such as a database. It survives a restart,
// and is never copied into memory. The rules of [StateMachine] apply, and no [Replica.Read] runs while a batch is open.
// An error of any method but Freeze stops the replica with a [MachineError].
//
// It should be an [Emptier], and may be a [Syncer], a [BatchLimiter], a [ConcurrentReader] or a [Digester]. A digest
// must leave the receipts out, because they differ by replica.
type DiskMachine interface {
	// Begin opens a batch. Only one is open at a time, and no other method is called until it has ended.
	Begin() (Batch, error)
	// Receipts returns a copy of the Data of all stored receipts, in any order. They tell the replica which commands
	// the machine has applied. A new machine has none.
	Receipts() ([][]byte, error)
	// Freeze quickly returns a view of all committed batches. It is called only when another replica or a backup needs
	// the state. The view may include the receipts.
	Freeze() (View, error)
	// Restore replaces the whole state with one that a view wrote. It must be durable, and atomic: after a crash the
	// machine has its old state or the new one. Write a new file, sync it, rename it, and sync the directory.
	Restore(io.Reader) error
}

// Batch is a transaction of a [DiskMachine]. Replicas divide the same commands into different batches.
type Batch = interface {
	// Apply is like [TimedApplier.ApplyAt]. It must see the effects of the batch's earlier commands. index counts the
	// commands from 1, without gaps, and is the same at all replicas. An error is for a failure of the disk: answer a
	// bad command with a result.
	Apply(index uint64, logTime time.Duration, command []byte) (result []byte, err error)
	// Commit stores the effects of the commands and the receipt atomically. They must be durable when it returns,
	// unless the machine is a [Syncer]. A batch may have no command.
	Commit(Receipt) error
	// Rollback ends a batch that is not committed, also after Commit has failed.
	Rollback() error
}

// Receipt records a batch and its results. After a crash, the replica answers repeated calls from it.
type Receipt = struct {
	// Index is the index of the last command so far. Store Data under it, replacing any receipt with the same Index.
	Index uint64
	Data  []byte
	// Obsolete says which receipts to delete: those with a lower Index.
	Obsolete uint64
}

// View is a state that later calls to its machine do not change. Those calls may wait for the view, because WriteTo and
// Close are called on another goroutine, and never wait for them. WriteTo is called at most once, and Close always.
type View = interface {
	io.WriterTo
	io.Closer
}

// Syncer is a [DiskMachine] whose batches are atomic but not durable: a crash may undo the latest ones.
type Syncer interface {
	// Sync makes all committed batches durable. The log is truncated only up to the last Sync.
	Sync() error
}

// BatchLimiter is a [DiskMachine] that limits its batches. With one command in a batch, a command that fails may roll
// the whole transaction back, as INSERT OR ROLLBACK does in SQL. Batch.Apply then begins another one for the receipt.
type BatchLimiter interface {
	// MaxBatch returns the maximum number of commands in a batch, or 0 for no limit. It may differ between replicas.
	MaxBatch() int
}

// Emptier is a [DiskMachine] that can tell whether it has data. OpenDisk refuses it if it has data but no receipts,
// because the other replicas would never get that data: see [Replica.InitFrom].
type Emptier interface {
	// IsEmpty reports whether the machine has no data. It is called only while the machine has applied no command.
	IsEmpty() (bool, error)
}

// OpenDisk is [Open] for a machine that keeps its own disk. It continues after the machine's last command. The
// machine's files and Dir belong together, and OpenDisk refuses one without the other. Close the machine after the
// replica.
func OpenDisk(c Config, machine DiskMachine) (*Replica, error) {
	return OpenIn(osEnvironment(), c, machine)
}

// checkOwnDisk refuses a DiskMachine that has commands if the directory is new, because the commands may be those of
// another cluster.
func (r *Replica) checkOwnDisk(env assembly.Environment) error {
	if !r.machineGuard.HasOwnDisk() {
		return nil
	}
	dir := filepath.Join(r.settings.Data, string(paxos.LearnerRole))
	if names, err := env.Disk.ReadDir(dir); len(names) > 0 || err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil // the learner checks it
	}
	index, err := r.machineGuard.StoredIndex()
	if index > 0 {
		return fmt.Errorf("the machine has %d commands, but %s is empty; %s", index, dir, custom.DiskHint)
	}
	return err
}
