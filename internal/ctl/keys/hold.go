package keys

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"time"

	"paxos/client"
	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/internal/ctl/cli"
	"paxos/internal/ctl/guard"
)

// heldLock is an acquired lock, or the leadership of an election. Its context ends when the lock is lost. Place returns
// the holder's entry in the lock's queue: its key, lease and fencing token.
type heldLock interface {
	Context() context.Context
	Place() client.Place
}

// holder runs a program while paxosctl holds a lock or leads an election.
type holder struct {
	env       *cli.Env
	cluster   *cli.Cluster
	program   []string       // empty if the holder waits for an interrupt
	deadlines chan time.Time // after each renewal, the time by which the program must be dead
}

func newHolder(env *cli.Env, p *cli.Cluster, program []string) *holder {
	return &holder{env, p, program, make(chan time.Time, 1)}
}

// renewalOption returns the option that sends a new deadline to h.deadlines at each renewal of the lease. The client
// gives the lease up at 90 % of its TTL, and the deadline is at 95 %, so the program has 5 % between SIGTERM and
// SIGKILL.
func (h *holder) renewalOption() client.LockOption {
	return client.OnRenewal(func(since time.Time, ttl time.Duration) {
		select {
		case <-h.deadlines:
		default:
		}
		h.deadlines <- since.Add(ttl - ttl/20)
	})
}

var (
	errNotRenewed = errors.New("its lease could not be renewed in time")
	errDeleted    = errors.New("its key was deleted, or its lease has ended")
)

// hold runs the program while the lock is held, or without a program waits for an interrupt. Then it releases the lock.
func (h *holder) hold(ctx context.Context, held heldLock, release func(context.Context) error,
	variables ...string) error {
	place := held.Place()
	// lockCtx ends when another process may hold the lock, and the program is then killed at once. runCtx ends at an
	// interrupt or a failed renewal. The lease is still valid then, so the program gets SIGTERM first.
	lockCtx, markLost := context.WithCancelCause(context.WithoutCancel(ctx))
	defer markLost(nil)
	go h.watchKey(lockCtx, place, markLost)
	runCtx, stop := context.WithCancel(ctx)
	defer stop()
	defer context.AfterFunc(held.Context(), func() {
		cause := context.Cause(held.Context())
		if errors.Is(cause, client.ErrNotFound) || errors.Is(cause, client.ErrConflict) {
			markLost(cause)
		} else {
			stop()
		}
	})()
	var runErr error
	if len(h.program) > 0 {
		runErr = h.run(runCtx, lockCtx, append(variables, "PAXOS_LEASE="+place.Lease.String(),
			"PAXOS_TOKEN="+strconv.FormatUint(uint64(place.Token), 10)))
	} else if runErr = printPlace(h.env, place); runErr == nil {
		select {
		case <-runCtx.Done():
		case <-lockCtx.Done():
		}
	}
	if errors.Is(runErr, errNotRenewed) {
		return lostError(place, runErr)
	} else if cause := cmp.Or(context.Cause(held.Context()), context.Cause(lockCtx)); cause != nil {
		return lostError(place, cause)
	}
	// Release even after an interrupt, so that the next holder need not wait for the TTL.
	releaseCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), killGrace)
	defer cancel()
	if err := release(releaseCtx); err != nil {
		sentence := cli.Sentence(err)
		h.env.Note("%q was not released, and ends with its lease: %s", place.Name, sentence)
		if runErr == nil {
			return (&exit.Error{Code: cli.ExitCode(err), Err: errors.New(sentence)}).Because(err)
		}
	}
	return runErr
}

func lostError(p client.Place, cause error) error {
	sentence := cli.Sentence(cause)
	if errors.Is(cause, client.ErrUnknown) {
		sentence = errNotRenewed.Error()
	}
	hint := "any new holder has a higher token, so writes with --fence are safe"
	return (&exit.Error{Code: exit.Conflict, Hint: hint, Err: fmt.Errorf("%q was lost: %s", p.Name, sentence)}).
		Because(cause)
}

// watchKey calls markLost when the lock's key is deleted, because the next holder starts at that moment. If the watch
// is refused, the client's own reads notice the loss some seconds later.
func (h *holder) watchKey(ctx context.Context, p client.Place, markLost context.CancelCauseFunc) {
	for _, from := range []uint64{uint64(p.Token), 0} { // 0 (now) if the token's revision is compacted
		deletions := h.cluster.Watch(ctx, client.One(p.Key), client.WatchFrom(from), client.WatchOnly("delete"))
		for changes, err := range deletions {
			if len(changes.Events) > 0 {
				markLost(errDeleted)
				return
			} else if err != nil && !errors.Is(err, client.ErrCompacted) {
				return
			}
		}
	}
}

// run runs the program under a guard, a helper process that kills the program by its deadline even if paxosctl dies.
// The program is terminated when runCtx ends, and killed when lockCtx ends.
func (h *holder) run(runCtx, lockCtx context.Context, variables []string) error {
	if err := cmp.Or(runCtx.Err(), lockCtx.Err()); err != nil {
		return err
	}
	env, name := h.env, h.program[0]
	report, err := guard.Run(guard.Options{
		Cmd: &exec.Cmd{Args: h.program, Env: append(os.Environ(), variables...), Stdin: env.In, Stdout: env.Out,
			Stderr: env.Err},
		OwnGroup:  !cli.IsTerminal(env.In),
		Adopt:     env.TakeSignals != nil,
		Deadlines: h.deadlines,
		Terminate: runCtx.Done(),
		Kill:      lockCtx.Done(),
	})
	if report.Abandoned {
		env.Note("ended the processes that %s had left running", human.Cell(name))
	}
	switch {
	case err != nil:
		return exit.Errorf(exit.Failure, "", "%s: %w", name, err)
	case report.Expired:
		return errNotRenewed
	case report.StartError != "":
		return errCannotRun(name, errors.New(report.StartError))
	case report.Status != 0:
		return exit.Status(report.Status)
	}
	return nil
}
