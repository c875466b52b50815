package custom

import (
	"context"
	"errors"
	"fmt"

	"golang.org/x/sync/semaphore"
)

var (
	// ErrReplaced means that a learner has stopped or restarted, and its earlier Machine is no longer valid.
	ErrReplaced = errors.New("the learner has stopped, or started anew")
	// ErrAhead means that a DiskMachine has applied more commands than the log has. ReadCaughtUp wraps it.
	ErrAhead = errors.New("the machine has more commands than the log")
)

// Read calls f while no method of the user's machine runs, and no batch (a DiskMachine's uncommitted commands) is open.
// If the machine allows reads during its writes, f only excludes Restore. Any goroutine may call Read, and several
// calls of f may overlap. It fails with ErrReplaced if a restarted learner's Machine has taken over the user's machine.
func (m *Machine) Read(ctx context.Context, f func()) error {
	if m.guard.hasConcurrentReads {
		return m.readUnder(ctx, m.guard.restoring, f)
	}
	return m.readUnder(ctx, m.guard.lock, f)
}

// ReadCaughtUp is like Read, for a learner that has applied everything that was chosen when it started. A DiskMachine
// that is still ahead at that point has the commands of another log. ReadCaughtUp always waits for an open batch, whose
// results may already have been sent.
func (m *Machine) ReadCaughtUp(ctx context.Context, f func()) (ahead error) {
	err := m.readUnder(ctx, m.guard.lock, func() {
		if m.Replaying() {
			ahead = fmt.Errorf("%w (%d, %d); %s", ErrAhead, m.Index(), m.state.commands, DiskHint)
		} else if !m.guard.hasConcurrentReads {
			f()
		}
	})
	switch {
	case err != nil:
		return err
	case ahead == nil && m.guard.hasConcurrentReads:
		return m.Read(ctx, f)
	}
	return ahead
}

func (m *Machine) readUnder(ctx context.Context, lock *semaphore.Weighted, f func()) error {
	if err := lock.Acquire(ctx, 1); err != nil {
		return fmt.Errorf("the state machine is busy: %w", err)
	}
	defer lock.Release(1)
	if err := m.guard.failure(); err != nil {
		return err
	} else if m.guard.owner.Load() != m {
		return ErrReplaced
	}
	f()
	return nil
}
