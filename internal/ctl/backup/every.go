package backup

import (
	"context"
	"errors"
	"time"

	"github.com/spf13/cobra"

	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/internal/base/silence"
	"paxos/internal/base/sleep"
	"paxos/internal/ctl/cli"
	"paxos/internal/disk/archive"
	"paxos/internal/disk/backups"
	"paxos/paxos"
)

// runPeriodically makes one backup in each period until interrupted. It ends early after a usage error at the
// start, or if another writer begins to encrypt. It fails if it made no backup and the last attempt failed.
func (k *scheduleCmd) runPeriodically(cmd *cobra.Command) error {
	ctx, timer := cmd.Context(), backupTimer{every: k.every}
	hasBackup, exitErr := false, error(nil) // exitErr is the result until a backup succeeds
	wait, err := cli.FromCluster(k.Env, cmd, k.untilDue)
	if ctx.Err() != nil {
		return nil
	}
	if err != nil {
		if code := cli.ExitCode(err); code == exit.Usage || code == exit.NotFound {
			return err
		}
		exitErr = exit.Status(cli.ExitCode(err))
		wait = timer.afterFailure()
		k.reportRetry(cmd, err, wait)
	}
	for sleep.For(ctx, wait) {
		begun := time.Now()
		s, err := cli.FromCluster(k.Env, cmd, k.backUpOnce)
		switch {
		case ctx.Err() != nil:
			return exitErr
		case errors.Is(err, archive.ErrWasEncrypted):
			return err
		case err != nil:
			if !hasBackup {
				exitErr = exit.Status(cli.ExitCode(err))
			}
			wait = timer.afterFailure()
			k.reportRetry(cmd, err, wait)
			continue
		}
		hasBackup, exitErr = true, nil
		if err := k.printLine(s); err != nil {
			return err
		}
		if s.pruneErr != nil {
			k.Report(cmd, nil, s.pruneErr)
		}
		wait = timer.afterBackup(time.Since(begun))
	}
	return exitErr
}

// backupTimer computes the waits between periodic backups.
type backupTimer struct {
	every    time.Duration
	failures int // since the last backup
}

// The pause after a failure starts at firstPause or 1/64 of the period, whichever is shorter. It doubles with each
// further failure, up to longestPause or 1/4 of the period, whichever is shorter.
const (
	firstPause   = 10 * time.Second
	longestPause = 15 * time.Minute
)

func (t *backupTimer) afterFailure() time.Duration {
	pause := min(firstPause, t.every/64)
	for range min(t.failures, 10) {
		pause = min(2*pause, t.every/4, longestPause)
	}
	t.failures++
	return pause
}

// afterBackup returns the rest of the current period. Missed periods are skipped.
func (t *backupTimer) afterBackup(took time.Duration) time.Duration {
	t.failures = 0
	return t.every - took%t.every
}

// untilDue checks the cluster and the destination, and returns the time until the newest backup is one period old.
// Without this wait, frequent restarts would make backups that push out the older ones.
func (k *scheduleCmd) untilDue(ctx context.Context, p *cli.Cluster) (time.Duration, error) {
	if err := k.place.Prepare(ctx); err != nil {
		return 0, placeError(err)
	}
	cluster, err := fetchClusterID(ctx, p)
	if err != nil {
		return 0, err
	}
	if err := k.place.Admit(ctx, cluster); err != nil || k.anew {
		return 0, placeError(err)
	}
	last, err := backups.Newest(ctx, k.place, cluster)
	if err != nil {
		return 0, placeError(err)
	}
	age := time.Since(last.Time)
	if last.Name == "" || age >= k.every || age < 0 {
		return 0, nil
	}
	k.Inform("the last backup is %v old; the next one is made in %v",
		age.Round(time.Second), (k.every - age).Round(time.Second))
	return k.every - age, nil
}

// fetchClusterID returns the cluster's id, from the first endpoint that knows it.
func fetchClusterID(ctx context.Context, p *cli.Cluster) (paxos.ClusterID, error) {
	var failure, blank error
	for _, address := range p.Endpoints {
		switch h, err := p.Nodes.Health(ctx, address); {
		case err != nil:
			failure = silence.Pick(failure, err)
		case h.Cluster.IsZero():
			blank = exit.Errorf(exit.Unavailable, "paxosctl init", "the cluster is not initialised")
		default:
			return h.Cluster, nil
		}
	}
	return paxos.ClusterID{}, silence.Pick(failure, blank)
}

func (k *scheduleCmd) reportRetry(cmd *cobra.Command, err error, wait time.Duration) {
	k.Report(cmd, nil, err)
	k.Inform("the next try is in %v", wait.Round(time.Millisecond))
}

func (k *scheduleCmd) printLine(s storedBackup) error {
	return k.PrintLine(s, "%s  %d keys, revision %d, %s; %d removed",
		human.Cell(s.File), s.Keys, s.Revision, human.Bytes(s.Bytes), len(s.Removed))
}
