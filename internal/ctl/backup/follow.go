package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"paxos/client/api"
	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/internal/base/sleep"
	"paxos/internal/ctl/cli"
	"paxos/internal/disk/archive"
	"paxos/internal/disk/backups"
	"paxos/internal/wire/httpcall"
	"paxos/paxos"
)

const (
	defaultSegmentTime = 10 * time.Second
	reconnectPause     = 2 * time.Second
	// reportPause is the time without a report to the learners after which the follower reports a problem by itself. It
	// is longer than the interval between the reports of a follower that is reading the log.
	reportPause = 5 * time.Second
	minKeepFor  = time.Minute
)

var errCustomState = exit.Errorf(exit.Usage, "use --every instead of --follow",
	"the cluster runs a program's own state machine, whose log only that program can apply")

// followCmd implements paxosctl backup --follow, the follower. It writes an archive to a place (a directory or a
// bucket): full backups, called bases, and the log after them in files called segments. It reports its progress to the
// learners, and also any problem: a reason why it cannot store or read.
type followCmd struct {
	*scheduleCmd
	cmd   *cobra.Command
	abort context.CancelCauseFunc

	reported atomic.Int64 // time of the last report to the learners, in Unix ms

	printMu sync.Mutex
	// lastReport is the error that the method report printed last, and hasStored is set once a file has been stored.
	lastReport  string
	hasStored   bool
	pageTimeout time.Duration // the time limit for reading one page of the log; see learnerPool.readPage
}

// runFollower maintains an archive until it is interrupted. It ends early if its credentials expire, or if it
// would write in clear among encrypted files. Other errors that need an operator end it only if it has stored nothing.
func (k *scheduleCmd) runFollower(cmd *cobra.Command) (err error) {
	if k.TakeSignals != nil { // by default a crash exits with 2, after which a supervisor gives up
		debug.SetTraceback("crash")
	}
	ctx, abort := context.WithCancelCause(cmd.Context())
	defer abort(nil)
	f := &followCmd{scheduleCmd: k, cmd: cmd, abort: abort, pageTimeout: minPageTimeout}
	waits := &waitReporter{every: time.Minute, note: func(text string) { f.note("%s", text) }}
	k.s3.Waiting = func(waited time.Duration, last error) {
		if waits.add(waited, last); last != nil && time.Since(f.reportedAt()) > reportPause {
			f.reportProblem(ctx, placeError(last))
		}
	}
	if err := k.openPlace(); err != nil {
		return err
	}
	defer k.place.Close()
	err = f.keepFollowing(ctx, &archive.Follower{Place: k.place, Address: reportedName(k.to),
		Every: cmp.Or(k.every, defaultSegmentTime), KeepFor: k.keepFor.Duration, Anew: k.anew,
		Now: k.Now, Stored: f.printStored, Failed: f.report, Note: f.note, Waiting: waits.current})
	if errors.Is(context.Cause(ctx), backups.ErrExpired) {
		return exit.Status(exit.Unavailable)
	}
	return err
}

// keepFollowing runs the follower, and restarts it after errors, until ctx ends. It returns nil only if the archive has
// all writes that were acknowledged before then. Otherwise it prints why not. In the outcome of a run,
// archive.ErrUnstored means that some writes are not stored, and archive.ErrUnconfirmed that the cluster could not
// confirm that all are.
func (f *followCmd) keepFollowing(ctx context.Context, follower *archive.Follower) error {
	outcome, isPrepared := fmt.Errorf("%w: the follower had not begun", archive.ErrUnstored), false
	for ; ctx.Err() == nil; sleep.For(ctx, reconnectPause) {
		var err error
		if !isPrepared {
			err = f.place.Prepare(ctx)
			isPrepared = err == nil
		}
		if isPrepared {
			err = f.follow(ctx, follower)
		}
		isPlaceError := !isPrepared || errors.Is(err, backups.ErrUnreachable) || errors.Is(err, backups.ErrRefused)
		switch {
		case err == nil, errors.Is(err, archive.ErrUnstored), errors.Is(err, archive.ErrUnconfirmed):
			outcome = err
		case ctx.Err() != nil:
		case isPlaceError || !follower.IsComplete() || cli.ExitCode(err) != exit.Unavailable:
			outcome = exit.Status(cli.ExitCode(followerError(placeError(err))))
		default: // the cluster is unreachable, and everything it sent is stored
			outcome = fmt.Errorf("%w: the cluster does not answer", archive.ErrUnconfirmed)
		}
		if err = placeError(err); err == nil || ctx.Err() != nil {
			continue
		} else if isPlaceError {
			f.reportProblem(ctx, err)
		}
		needsOperator := slices.Contains([]int{exit.Usage, exit.NotFound, exit.Denied}, cli.ExitCode(err))
		cannotBegin := needsOperator && !f.hasStored && !httpcall.IsCertificateRefused(err) // new files may arrive
		if cannotBegin || errors.Is(err, archive.ErrWasEncrypted) {
			return err
		}
		f.report(err)
	}
	return f.reportOutcome(outcome)
}

// reportOutcome explains why a stopped follower has not stored everything, and returns the error for its exit code.
func (f *followCmd) reportOutcome(outcome error) error {
	var hint string
	switch {
	case errors.Is(outcome, archive.ErrTruncated):
		hint = "start the follower again, and let it run until it prints a new base; the archive then has a gap"
	case errors.Is(outcome, archive.ErrUnstored), errors.Is(outcome, archive.ErrUnconfirmed):
		hint = "start the follower again while the cluster runs: it stores what is missing"
	default:
		return outcome
	}
	f.report(exit.Errorf(exit.Failure, hint, "%w", outcome))
	return exit.Status(exit.Failure) // any other error would be reported as an interrupt
}

// followerError reserves exit code 2 for a wrong command line, because systemd does not restart the follower after that
// code.
func followerError(err error) error {
	e, ok := errors.AsType[*exit.Error](err)
	switch {
	case !ok || e.Code != exit.Usage:
	case errors.Is(err, backups.ErrExpired):
		e.Code = exit.Unavailable
	case errors.Is(err, backups.ErrRefused), errors.Is(err, backups.ErrCredentials):
		e.Code = exit.Denied
	}
	return err
}

// reportedName returns the name by which learners distinguish places. A directory's name includes the host, because two
// hosts may use the same path.
func reportedName(address string) string {
	if isBucket(address) {
		return strings.TrimSuffix(address, "/")
	}
	host, _ := os.Hostname()         // empty after an error
	path, _ := filepath.Abs(address) // empty after an error
	return host + ":" + path
}

func (f *followCmd) reportedAt() time.Time { return time.UnixMilli(f.reported.Load()) }

// reportProblem tells the learners why the follower cannot begin, so that paxosctl explain and the alert show it.
func (f *followCmd) reportProblem(ctx context.Context, obstacle error) {
	p, err := f.FindCluster(ctx)
	if err != nil {
		return
	}
	defer p.Close()
	pool := f.newPool(p)
	pool.Report(ctx, api.Archive{Place: reportedName(f.to), Empty: true, Problem: fmt.Sprintf("%.500s", obstacle)})
}

// follow runs the follower once. It looks up the cluster each time, because the cluster may have been replaced.
func (f *followCmd) follow(ctx context.Context, follower *archive.Follower) error {
	p, err := f.FindCluster(ctx)
	if err != nil {
		return err
	}
	defer p.Close()
	if _, err := fetchClusterID(ctx, p); httpcall.IsCertificateRefused(err) {
		return err
	} else if err != nil { // drop its hint to run init: a restore may be pending
		return exit.Errorf(cli.ExitCode(err), "", "waiting for the cluster: %s", cli.Sentence(err))
	}
	pool := f.newPool(p)
	if err := pool.discover(ctx); err != nil {
		return err
	}
	for _, address := range pool.addresses() {
		if h, err := p.Nodes.Health(ctx, address); err == nil && h.Custom {
			return errCustomState
		} else if err == nil {
			break
		}
	}
	return follower.Run(ctx, pool)
}

// report prints an error to the user, unless it is the same as the last one. It also ends the follower if the error is
// about expired credentials that this process cannot renew.
func (f *followCmd) report(err error) {
	f.printMu.Lock()
	defer f.printMu.Unlock()
	if errors.Is(err, backups.ErrExpired) && backups.SecretsAreVariables() {
		f.abort(err) // only a new process can get new credentials
	}
	if errors.Is(err, backups.ErrExpired) || errors.Is(err, backups.ErrRefused) {
		err = placeError(err)
	}
	if sentence := cli.Sentence(err); sentence != f.lastReport {
		f.lastReport = sentence
		f.Report(f.cmd, nil, err)
	}
}

func (f *followCmd) note(format string, args ...any) {
	f.printMu.Lock()
	defer f.printMu.Unlock()
	f.lastReport = ""
	f.Inform(format, args...)
}

// storedFile is a line of the follower's output.
type storedFile struct {
	File  string       `json:"file"`
	Base  bool         `json:"base"`
	Slot  paxos.Slot   `json:"slot"`
	Time  time.Time    `json:"time"`
	Bytes paxos.Number `json:"bytes"`
}

// printStored prints each base, and in JSON each segment too. A broken output must not stop the
// backup.
func (f *followCmd) printStored(file *archive.File) {
	f.printMu.Lock()
	defer f.printMu.Unlock()
	s := storedFile{f.place.Address(file.Name()), file.IsBase, file.Last, file.Time.UTC(), paxos.Number(file.Size)}
	if file.IsBase || f.IsJSON() {
		_ = f.PrintLine(s, "%s  a base of %s, %s", human.Cell(s.File), utcTime(s.Time), human.Bytes(s.Bytes))
	}
	f.hasStored = true
}
