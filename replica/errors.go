package replica

import (
	"errors"
	"fmt"
	"path/filepath"

	"paxos/learner"
	"paxos/paxos"
)

// Every error of Propose and ProposeOnce matches exactly one of these two with [errors.Is].
var (
	// ErrNotApplied means that this call has had no effect, and never will. It is safe to propose the command again.
	ErrNotApplied = errors.New("not applied")
	// ErrUnknown means that the command may have been applied, or may be applied later. To retry safely, use
	// [Replica.ProposeOnce] from the first attempt on.
	ErrUnknown = errors.New("unknown whether applied")
)

// An error may also match one of these, or the error of its context.
var (
	// ErrClosed means that the replica is closed.
	ErrClosed = errors.New("the replica is closed")
	// ErrTooLarge means that a command, a key or a result exceeds its limit. Retrying does not help.
	ErrTooLarge = errors.New("too large")
	// ErrKeyReused means that the idempotency key was used for another command.
	ErrKeyReused = errors.New("the idempotency key was used for another command")
	// ErrNotLeading means that the context is that of [Replica.Lead], and another replica leads or may soon lead.
	ErrNotLeading = errors.New("this replica no longer leads")
	// ErrDiverged means that this replica's results or digest differ from those of the others, or that it has seen
	// another violation of consensus. It has stopped applying, and has kept its state as evidence.
	ErrDiverged = errors.New("the replica has diverged")
)

// divergedError adds advice to the error of a learner that has seen a broken invariant. dir is Config.Dir.
func divergedError(cause error, dir string) error {
	dir = filepath.Join(dir, string(paxos.LearnerRole))
	return fmt.Errorf("%w: %w. First make the state machine deterministic. If most replicas have diverged, only "+
		"their files broken.backup have the state: open all replicas on new directories with new machines, do not "+
		"call Init, and run paxosctl restore %s (or another replica's, if paxosctl backup show finds more commands "+
		"in it). Only if most replicas still serve, move %s and a DiskMachine's files aside instead",
		ErrDiverged, cause, filepath.Join(dir, "broken.backup"), dir)
}

// MachineError reports that a method of the StateMachine has panicked or returned an error. Its fields are Method, Slot
// and Err.
type MachineError = learner.MachineError
