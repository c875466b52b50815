package replica

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"paxos/internal/base/sleep"
	"paxos/internal/disk/snapshot"
	"paxos/internal/node/serve"
	"paxos/paxos"
)

// Read calls f when this replica has applied every command that was acknowledged, at any replica, before the call. No
// method of the state machine runs during f, unless it is a [ConcurrentReader]. So a slow f delays the next command,
// and the reads after that. Calls of f may overlap, so f must only read. It must not call the replica. After an error f
// was not called. Read waits until ctx ends, but no longer than a minute unless the state machine is busy.
func (r *Replica) Read(ctx context.Context, f func()) error {
	return r.read(ctx, func(ctx context.Context, n *service) error { return n.readLatest(ctx, f) })
}

func (s *service) readLatest(ctx context.Context, f func()) error {
	if s.isOutside() {
		return errNotMember
	}
	// An attempt ends before the deadline, so that the error can name its cause.
	if err := s.awaitSharedRead(ctx, min(s.Settings.RequestTimeout, time.Until(deadlineOf(ctx))/2)); err != nil {
		return err
	}
	return s.machine.ReadCaughtUp(ctx, f)
}

// ReadStale is Read without a quorum: f sees the commands that this replica has applied, however old they are. After a
// restart it may see an older state than before. A replica that began with neither a snapshot nor a [DiskMachine] that
// has commands must first catch up once, so that an empty state is not mistaken for the real one. The replica must be a
// member.
func (r *Replica) ReadStale(ctx context.Context, f func()) error {
	return r.read(ctx, func(ctx context.Context, n *service) error {
		if err := cmp.Or(r.Err(), n.checkState(ctx)); err != nil {
			return err
		}
		return n.machine.Read(ctx, f)
	})
}

// checkState returns why the learner cannot serve stale reads, or nil. After its first success it does not wait for the
// loop.
func (s *service) checkState(ctx context.Context) (refusal error) {
	if s.hasState.Load() && !s.isOutside() {
		return nil
	}
	err := s.Loop.Inspect(ctx, func() { refusal = s.noteState() })
	return cmp.Or(err, refusal)
}

// noteState returns why the learner cannot serve stale reads, or nil, and records the result for checkState. It must be
// called in the loop.
func (s *service) noteState() (refusal error) {
	if why := s.Behind(); why != "" {
		refusal = errors.New(why)
	} else if !s.isResumed && !s.Learner.Status().CaughtUp {
		refusal = errors.New("this replica began without a state, and needs a quorum to catch up once")
	}
	s.hasState.Store(refusal == nil)
	return refusal
}

var errNotMember = errors.New("this replica is not a member of the cluster: see AddMember")

// isOutside reports whether the learner knows that it is not a member.
func (s *service) isOutside() bool {
	c := s.Loop.Configuration()
	return c != nil && !c.ListsLearner(s.Settings.ID)
}

// Backup writes the file that paxosctl restore takes. It has every command that was acknowledged before the call.
// Backup waits for that state as Read does, and then writes until ctx ends. After an error, restore refuses the output.
//
// The view of a [Freezer] or [DiskMachine] is streamed, and stays open until w has taken it. Neither ctx nor Close
// interrupts a Write that blocks.
func (r *Replica) Backup(ctx context.Context, w io.Writer) error {
	var writeErr error // the error of the only attempt that writes
	err := r.withLearner(ctx, "backup", func(attemptCtx context.Context, n *service) error {
		if err := n.readLatest(attemptCtx, func() {}); err != nil {
			return err
		}
		var state paxos.State
		var nodeHeader paxos.Header
		if err := n.Loop.Inspect(attemptCtx, func() {
			state, nodeHeader = n.machine.Freeze(), n.Learner.Header()
		}); err != nil {
			return err
		}
		defer paxos.Release(state)
		// A view that is not written soon is released. Without the buffer, writing the header could block on w before
		// the writing of the view has begun.
		out := bufio.NewWriter(backupWriter{w, ctx, n.Life})
		header := snapshot.Header{Cluster: nodeHeader.Cluster, Config: nodeHeader.Config, Slot: state.Applied() - 1}
		if _, writeErr = snapshot.Write(out, header, state); writeErr == nil {
			writeErr = out.Flush()
		}
		return nil
	})
	if writeErr != nil {
		return fmt.Errorf("replica: backup: %w", writeErr)
	}
	return err
}

// backupWriter fails once the call has ended or the learner has stopped.
type backupWriter struct {
	to         io.Writer
	call, life context.Context
}

func (w backupWriter) Write(b []byte) (int, error) {
	if w.life.Err() != nil {
		return 0, errors.New("the replica is stopping")
	} else if err := contextError(w.call); err != nil {
		return 0, err
	}
	return w.to.Write(b)
}

// withLearner runs a public call at the learner; name is for errors. It repeats attempt until that succeeds, within the
// time limit of Read.
func (r *Replica) withLearner(ctx context.Context, name string, attempt func(context.Context, *service) error) error {
	if !r.beginCall() {
		return callError(name, ErrClosed)
	}
	defer r.endCall()
	return callError(name, r.repeat(ctx, serve.MaxTimeout, nil, attempt))
}

// read is withLearner for Read and ReadStale. It starts the timer of the time limit only after a failed attempt,
// because that timer costs more than the rest of a read. One attempt needs no timer: the learner refuses a read at its
// timeout, and all other waits are for a busy state machine, which suspends the limit.
func (r *Replica) read(ctx context.Context, attempt func(context.Context, *service) error) (err error) {
	if !r.beginCall() {
		return callError("read", ErrClosed)
	}
	defer r.endCall()
	begun := time.Now()
	if n := r.learner.Load(); n != nil {
		if err = attempt(ctx, n); err == nil {
			return nil
		}
	}
	return callError("read", r.repeat(ctx, serve.MaxTimeout-time.Since(begun), err, attempt))
}

// repeat calls attempt until that succeeds, for at most limit unless the state machine is busy. last is why the
// previous attempt failed, or nil if there was none.
func (r *Replica) repeat(ctx context.Context, limit time.Duration, last error,
	attempt func(context.Context, *service) error) error {
	ctx, cancel := sleep.Limit(ctx, limit, r.machineGuard.IsBusy)
	defer cancel()
	for {
		if last != nil {
			if err := cmp.Or(r.Err(), r.pause(ctx)); err != nil {
				return fmt.Errorf("%v: %w", last, err)
			}
		}
		n, err := r.await(ctx, &r.learner)
		if err != nil {
			return errors.Join(last, err)
		}
		if err = attempt(ctx, n); err == nil {
			return nil
		}
		if last == nil || ctx.Err() == nil {
			last = err
		}
	}
}

// callError adds the name of a public call to its error, which may be nil.
func callError(name string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("replica: %s: %w", name, err)
}
