package backup

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"paxos/internal/backups"
	"paxos/internal/ctl/cli"
	"paxos/internal/ctl/exit"
	"paxos/internal/human"
	"paxos/paxos"
)

// runPeriodically makes one backup in each period, until it is interrupted. What is wrong with the
// command line ends it at once; what fails later does not. The interrupt is how it ends, and
// a failure only if no backup was made and the last try failed.
func (k *schedule) runPeriodically(cmd *cobra.Command) error {
	ctx, times := cmd.Context(), timetable{every: k.every}
	made, none := false, error(nil) // none is the exit status while no backup was made
	wait, err := k.due(cmd)
	if ctx.Err() != nil {
		return nil
	}
	if err != nil {
		if code := cli.ExitCode(err); code == exit.Usage || code == exit.NotFound {
			return err
		}
		none = exit.Status(cli.ExitCode(err))
		wait = times.afterFailure()
		k.reportRetry(cmd, err, wait)
	}
	for sleep(ctx, wait) {
		begun := time.Now()
		s, err := k.once(cmd)
		switch {
		case ctx.Err() != nil:
			return none
		case err != nil:
			if !made {
				none = exit.Status(cli.ExitCode(err))
			}
			wait = times.afterFailure()
			k.reportRetry(cmd, err, wait)
			continue
		}
		made, none = true, nil
		if err := k.printLine(s); err != nil {
			return err
		}
		if s.left != nil {
			k.Report(cmd, nil, s.left)
		}
		wait = times.afterBackup(time.Since(begun))
	}
	return none
}

// sleep reports whether the time has passed before the context ended.
func sleep(ctx context.Context, d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-ctx.Done():
		return false
	case <-timer.C:
		return true
	}
}

// timetable tells how long to wait for the next backup.
type timetable struct {
	every    time.Duration
	failures int // since the last backup
}

// The first pause after a failure is a 64th of the period, each further one twice as long as
// the one before, up to a fourth of the period. Of long periods they have these bounds.
const (
	firstPause   = 10 * time.Second
	longestPause = 15 * time.Minute
)

func (t *timetable) afterFailure() time.Duration {
	pause := min(firstPause, t.every/64)
	for range min(t.failures, 10) {
		pause = min(2*pause, t.every/4, longestPause)
	}
	t.failures++
	return pause
}

// afterBackup is the time to the end of the period in which a backup ended that took so long:
// periods that passed meanwhile are not made up for.
func (t *timetable) afterBackup(took time.Duration) time.Duration {
	t.failures = 0
	return t.every - took%t.every
}

// due sees whether cluster and place are there, and tells how long it is until the last good
// backup in the place is as old as the period: whoever starts this again and again does not
// crowd out older backups.
func (k *schedule) due(cmd *cobra.Command) (time.Duration, error) {
	ctx, p, leave, err := k.Connect(cmd)
	if err != nil {
		return 0, err
	}
	defer leave()
	place, err := backups.At(k.to, k.s3)
	if err != nil {
		return 0, placeError(err)
	}
	d, err := backups.Begin(ctx, place)
	if err != nil {
		return 0, placeError(err)
	}
	d.Discard()
	cluster, err := clusterAt(ctx, p)
	if err != nil {
		return 0, err
	}
	last, err := backups.Newest(ctx, place, cluster)
	if err != nil {
		return 0, placeError(err)
	}
	age := time.Since(last.Time)
	if last.Name == "" || age >= k.every || age < 0 {
		return 0, nil
	}
	if k.Format != "json" {
		k.Note("the last backup is %v old; the next one is made in %v",
			age.Round(time.Second), (k.every - age).Round(time.Second))
	}
	return k.every - age, nil
}

// clusterAt asks the client services which cluster this is.
func clusterAt(ctx context.Context, p *cli.Cluster) (paxos.ClusterID, error) {
	var last error
	for _, address := range p.Endpoints {
		h, err := p.Health(ctx, address)
		if err == nil && !h.Cluster.IsZero() {
			return h.Cluster, nil
		}
		if last == nil {
			last = err
		}
	}
	if last == nil {
		last = exit.Errorf(exit.Unavailable, "paxosctl init", "the cluster is not initialised")
	}
	return paxos.ClusterID{}, last
}

// reportRetry says what went wrong, and when the next try is.
func (k *schedule) reportRetry(cmd *cobra.Command, err error, wait time.Duration) {
	k.Report(cmd, nil, err)
	if k.Format != "json" {
		k.Note("the next try is in %v", wait.Round(time.Millisecond))
	}
}

// printLine prints one backup of many: a line each.
func (k *schedule) printLine(s storedBackup) error {
	if k.Format == "json" {
		return k.PrintJSON(s, "")
	}
	_, err := fmt.Fprintf(k.Out, "%s  %d keys, revision %d, %s; %d removed\n",
		human.Cell(s.File), s.Keys, s.Revision, human.Bytes(s.Bytes), len(s.Removed))
	return err
}
