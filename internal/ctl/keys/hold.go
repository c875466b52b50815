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

// holding is a lock or a leadership.
type holding interface {
	Context() context.Context
	Place() client.Place
}

// holder runs a program while it has a lock or a leadership.
type holder struct {
	env       *cli.Env
	cluster   *cli.Cluster
	program   []string       // empty if the holder waits for an interrupt
	deadlines chan time.Time // has the time by which the program must be dead, after each renewal
}

func newHolder(env *cli.Env, p *cli.Cluster, program []string) *holder {
	return &holder{env, p, program, make(chan time.Time, 1)}
}

// renewals returns the option that tells the holder how long its lease lasts. The client gives the lease up at 90 % of
// its TTL, so the program has 5 % between SIGTERM and SIGKILL.
func (h *holder) renewals() client.LockOption {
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

// hold runs the program while held lasts, or waits for an interrupt, and then releases it.
func (h *holder) hold(ctx context.Context, held holding, letGo func(context.Context) error, variables ...string) error {
	place := held.Place()
	// Once taken has ended, another process may hold the lock. Until then, a lease that is not renewed still lasts.
	taken, lose := context.WithCancelCause(context.WithoutCancel(ctx))
	defer lose(nil)
	go h.watchKey(taken, place, lose)
	running, stop := context.WithCancel(ctx)
	defer stop()
	defer context.AfterFunc(held.Context(), func() {
		cause := context.Cause(held.Context())
		if errors.Is(cause, client.ErrNotFound) || errors.Is(cause, client.ErrConflict) {
			lose(cause)
		} else {
			stop()
		}
	})()
	var ended error
	if len(h.program) > 0 {
		ended = h.run(running, taken, append(variables, "PAXOS_LEASE="+place.Lease.String(),
			"PAXOS_TOKEN="+strconv.FormatUint(uint64(place.Token), 10)))
	} else if ended = printPlace(h.env, place); ended == nil {
		select {
		case <-running.Done():
		case <-taken.Done():
		}
	}
	if errors.Is(ended, errNotRenewed) {
		return lostError(place, ended)
	} else if cause := cmp.Or(context.Cause(held.Context()), context.Cause(taken)); cause != nil {
		return lostError(place, cause)
	}
	// Release even after an interrupt, so that the next holder need not wait for the TTL.
	after, cancel := context.WithTimeout(context.WithoutCancel(ctx), grace)
	defer cancel()
	if err := letGo(after); err != nil {
		sentence := cli.Sentence(err)
		h.env.Note("%q was not released, and ends with its lease: %s", place.Name, sentence)
		if ended == nil {
			return (&exit.Error{Code: cli.ExitCode(err), Err: errors.New(sentence)}).Because(err)
		}
	}
	return ended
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

// watchKey calls lose when the key of a place is deleted, because the next holder starts at that moment. If the watch
// is refused, the client's own reads notice the loss some seconds later.
func (h *holder) watchKey(ctx context.Context, p client.Place, lose context.CancelCauseFunc) {
	for _, from := range []uint64{uint64(p.Token), 0} { // after a long wait, the token's revision is compacted
		deletions := h.cluster.Watch(ctx, client.One(p.Key), client.WatchFrom(from), client.WatchOnly("delete"))
		for changes, err := range deletions {
			if len(changes.Events) > 0 {
				lose(errDeleted)
				return
			} else if err != nil && !errors.Is(err, client.ErrCompacted) {
				return
			}
		}
	}
}

// run runs the program under a guard. It terminates the program when running ends, and kills it when taken ends.
func (h *holder) run(running, taken context.Context, variables []string) error {
	if err := cmp.Or(running.Err(), taken.Err()); err != nil {
		return err
	}
	env, name := h.env, h.program[0]
	report, err := guard.Run(guard.Options{
		Cmd: &exec.Cmd{Args: h.program, Env: append(os.Environ(), variables...), Stdin: env.In, Stdout: env.Out,
			Stderr: env.Err},
		OwnGroup:  !cli.IsTerminal(env.In),
		Adopt:     env.TakeSignals != nil,
		Deadlines: h.deadlines,
		Terminate: running.Done(),
		Kill:      taken.Done(),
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
		return noProgram(name, errors.New(report.StartError))
	case report.Status != 0:
		return exit.Status(report.Status)
	}
	return nil
}
