package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"paxos/client/api"
	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/internal/base/sleep"
	"paxos/internal/ctl/cli"
	"paxos/internal/disk/archive"
	"paxos/internal/disk/backups"
	"paxos/paxos"
)

const (
	defaultSegmentTime = 10 * time.Second
	reconnectPause     = 2 * time.Second
	leastKeepFor       = time.Minute
)

var errOwnState = exit.Errorf(exit.Usage, "use --every instead of --follow",
	"the cluster runs a program's own state machine, whose log only that program can apply")

// followCmd is paxosctl backup --follow.
type followCmd struct {
	*schedule
	cmd    *cobra.Command
	giveUp context.CancelCauseFunc

	printing   sync.Mutex
	lastReport string
	hasStored  bool
	pageTime   time.Duration // see learnerPool.ReadLog
}

// runFollower keeps an archive until it is interrupted. Expired credentials end it early. So does another error that a
// person must mend, but only before anything was stored.
func (k *schedule) runFollower(cmd *cobra.Command) error {
	place := k.place
	ctx, giveUp := context.WithCancelCause(cmd.Context())
	defer giveUp(nil)
	f := &followCmd{schedule: k, cmd: cmd, giveUp: giveUp, pageTime: leastPageTime}
	follower := &archive.Follower{Place: place, Address: reportedName(k.to), Every: cmp.Or(k.every, defaultSegmentTime),
		KeepFor: k.keepFor.Duration, Recipients: k.recipients, Anew: k.anew, Failed: f.report, Note: f.note,
		Stored: func(file archive.File) { f.printStored(place, file) }}
	var err error
	for prepared := false; ctx.Err() == nil; sleep.For(ctx, reconnectPause) {
		if !prepared {
			err = place.Prepare(ctx)
			prepared = err == nil
		}
		if prepared {
			err = f.follow(ctx, follower)
		}
		if err = placeError(err); err == nil || ctx.Err() != nil {
			continue
		}
		if !prepared || errors.Is(err, backups.ErrAway) || errors.Is(err, backups.ErrRefused) {
			f.reportObstacle(ctx, err)
		}
		if !f.hasStored && slices.Contains([]int{exit.Usage, exit.NotFound, exit.Denied}, cli.ExitCode(err)) {
			return err
		}
		f.report(err)
	}
	if errors.Is(context.Cause(ctx), backups.ErrExpired) {
		return exit.Status(exit.Unavailable)
	} else if !f.hasStored && f.lastReport != "" && err != nil {
		return exit.Status(cli.ExitCode(err))
	}
	return nil
}

// reportedName returns the name by which learners tell places apart. Two hosts may have a directory of one path.
func reportedName(address string) string {
	if strings.HasPrefix(address, "s3://") {
		return strings.TrimSuffix(address, "/")
	}
	host, _ := os.Hostname()         // then it is empty
	path, _ := filepath.Abs(address) // as above
	return host + ":" + path
}

// reportObstacle tells the learners why a follower cannot begin, so that explain and the alert show it.
func (f *followCmd) reportObstacle(ctx context.Context, obstacle error) {
	p, err := f.FindCluster(ctx)
	if err != nil {
		return
	}
	defer p.Close()
	pool := &learnerPool{followCmd: f, cluster: p}
	pool.Report(ctx, api.Archive{Place: reportedName(f.to), Empty: true, Problem: fmt.Sprintf("%.500s", obstacle)})
}

// follow finds the cluster anew, because it may have been replaced.
func (f *followCmd) follow(ctx context.Context, follower *archive.Follower) error {
	p, err := f.FindCluster(ctx)
	if err != nil {
		return err
	}
	defer p.Close()
	if _, err := clusterAt(ctx, p); err != nil { // its hint would be to initialise a cluster that may await a restore
		return exit.Errorf(cli.ExitCode(err), "", "waiting for the cluster: %s", cli.Sentence(err))
	}
	pool := &learnerPool{followCmd: f, cluster: p}
	if err := pool.discover(ctx); err != nil {
		return err
	}
	for _, address := range pool.addresses() {
		if h, err := p.Health(ctx, address); err == nil && h.Custom {
			return errOwnState
		} else if err == nil {
			break
		}
	}
	if err = follower.Run(ctx, pool); errors.Is(err, archive.ErrWasEncrypted) {
		return exit.Errorf(exit.Usage, "add --encrypt-to; to go on in plain text, add --anew", "%w", err)
	}
	return err
}

// report prints an error, unless it is the same as the last one.
func (f *followCmd) report(err error) {
	f.printing.Lock()
	defer f.printing.Unlock()
	if errors.Is(err, backups.ErrExpired) && backups.SecretsAreVariables() {
		f.giveUp(err) // only a new process can have new ones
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
	f.printing.Lock()
	defer f.printing.Unlock()
	f.lastReport = ""
	progress(&f.Printer, format, args...)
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
func (f *followCmd) printStored(place backups.Place, file archive.File) {
	f.printing.Lock()
	defer f.printing.Unlock()
	s := storedFile{place.Address(file.Name()), file.IsBase, file.Last, file.Time.UTC(), paxos.Number(file.Size)}
	switch {
	case f.Format == "json":
		_ = f.PrintJSON(s, "")
	case file.IsBase:
		fmt.Fprintf(f.Out, "%s  a base of slot %d, %s\n", human.Cell(s.File), s.Slot, human.Bytes(s.Bytes))

	}
	f.hasStored = true
}
