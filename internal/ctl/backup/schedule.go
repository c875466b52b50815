package backup

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"time"

	"github.com/spf13/cobra"

	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/internal/base/tuning"
	"paxos/internal/ctl/cli"
	"paxos/internal/disk/backups"
)

type schedule struct {
	*backupCmd
	s3    backups.S3
	to    string
	every time.Duration
	keep  int
}

const minPeriod = time.Second

// addSchedule adds --to, its flags, and the command list.
func addSchedule(b *backupCmd, cmd *cobra.Command) *cobra.Command {
	k := &schedule{backupCmd: b}
	toFile, args := cmd.RunE, cmd.Args
	cmd.Use += "|--to PLACE"
	cmd.Long += `

--to stores the backup in a directory or in s3://BUCKET/PREFIX, named by cluster and time, and reads
it back. Only then does --keep remove older backups of this cluster. It never removes the last good
one, ignores unreadable ones, and removes none with --stale. With --every, the first backup waits until
the newest stored backup is one period old. Failures are retried with growing pauses. --timeout
limits each attempt.

S3 credentials come only from $AWS_ACCESS_KEY_ID, $AWS_SECRET_ACCESS_KEY and $AWS_SESSION_TOKEN, or
from the keys of $AWS_PROFILE in the shared credentials file. $AWS_REGION is the region; at Amazon,
requests go to the bucket's own region.`
	cmd.Example += "\n  paxosctl backup --to backups --keep 24" +
		"\n  paxosctl backup --to s3://company-backups/paxos --every 1h --keep 24"
	cmd.Flags().StringVar(&k.to, "to", "", "keep the backup in this directory, or s3://BUCKET/PREFIX")
	cmd.Flags().DurationVar(&k.every, "every", 0, "with --to: repeat at this period, such as 1h")
	cmd.Flags().IntVar(&k.keep, "keep", 0,
		"with --to: number of good backups to keep (default: all)")
	s3Flag(cmd, &k.s3)
	cmd.Args = func(cmd *cobra.Command, words []string) error {
		if cmd.Flags().Changed("to") {
			return cli.ExactArgs()(cmd, words)
		}
		for _, name := range []string{"every", "keep", "s3-endpoint"} {
			if cmd.Flags().Changed(name) {
				return exit.Usagef("--%s requires --to", name)
			}
		}
		return args(cmd, words)
	}
	cmd.RunE = func(cmd *cobra.Command, words []string) error {
		if !cmd.Flags().Changed("to") {
			return toFile(cmd, words)
		}
		return k.run(cmd)
	}
	cmd.AddCommand(listBackups(&b.Printer))
	return cmd
}

func (k *schedule) run(cmd *cobra.Command) error {
	switch flags := cmd.Flags(); {
	case flags.Changed("every") && k.every < minPeriod:
		return exit.Usagef("--every %v is too short: the minimum is %v", k.every, minPeriod)
	case flags.Changed("keep") && k.keep < 1:
		return exit.Errorf(exit.Usage, "omit --keep to keep all backups",
			"--keep %d: the minimum is --keep 1, because the last good backup is always kept", k.keep)
	case k.rate < 0:
		return exit.Usagef("--rate %d is negative", k.rate)
	case flags.Changed("overwrite"):
		return exit.Usagef("--overwrite is for FILE: with --to nothing is replaced")
	}
	// Retrying cannot fix a wrong address.
	if _, err := backups.At(k.to, k.s3); err != nil {
		return placeError(err)
	}
	if _, process := k.Streams.Err.(*os.File); process {
		_ = tuning.Yield() // as without --to
	}
	if k.stale && k.keep > 0 && k.Format != "json" {
		k.Note("--keep removes nothing with --stale: older backups may have newer data")
	}
	if k.every > 0 {
		return k.runPeriodically(cmd)
	}
	s, err := cli.FromCluster(k.Env, cmd, k.once)
	if err != nil {
		return err
	}
	return errors.Join(k.Print(s, func(row func(...any)) {
		row("BACKUP", "KEYS", "REVISION", "SLOT", "SIZE", "TIME", "REMOVED")
		row(human.Cell(s.File), s.Keys, s.Revision, s.Slot, human.Bytes(s.Bytes), s.took(), len(s.Removed))
	}), s.left)
}

type storedBackup struct {
	Summary
	// Removed are the addresses of older ones.
	Removed []string `json:"removed"`

	left error // why older ones were not removed
}

// once makes and stores one backup, and prunes older ones.
func (k *schedule) once(ctx context.Context, p *cli.Cluster) (storedBackup, error) {
	place, err := backups.At(k.to, k.s3) // each time: credentials change
	if err != nil {
		return storedBackup{}, placeError(err)
	}
	d, err := backups.Begin(ctx, place)
	if err != nil {
		return storedBackup{}, placeError(err)
	}
	defer d.Discard()
	summary, err := k.backUp(d.Context(), p, draft{d})
	if err = d.Because(err); errors.Is(err, backups.ErrAway) {
		return storedBackup{}, exit.Errorf(exit.Unavailable, "paxosctl status shows who answers", "%w", err)
	}
	if err != nil {
		return storedBackup{}, err
	}
	if cli.IsTerminal(k.Err) {
		d.Progress = k.NewMeter("stored or read back").Add
	}
	e, err := d.Store(summary.Cluster, time.Now())
	if err != nil {
		return storedBackup{}, placeError(err)
	}
	s := storedBackup{Summary: summary, Removed: []string{}}
	s.File = place.Address(e.Name)
	if k.keep == 0 || k.stale { // what is there already may have more than a stale one
		return s, nil
	}
	removed, err := backups.Prune(ctx, place, summary.Cluster, k.keep, e.Name)
	for _, name := range removed {
		s.Removed = append(s.Removed, place.Address(name))
	}
	if err != nil {
		s.left = exit.Errorf(exit.Failure, "do not repeat the command",
			"%s is stored and good; only older backups could not be removed: %w", s.File, err)
	}
	return s, nil
}

type draft struct{ *backups.Draft }

func (d draft) restart() error { return d.Restart() }

func placeError(err error) error {
	switch {
	case errors.Is(err, backups.ErrUsage):
		return exit.Usagef("%w", err)
	case errors.Is(err, backups.ErrAway):
		return exit.Errorf(exit.Unavailable, "is the S3 store reachable? See --s3-endpoint",
			"the backup location does not answer: %w", err)
	case errors.Is(err, backups.ErrRefused):
		return exit.Errorf(exit.Usage, "you need permission to list, read, write and remove backups there", "%w", err)
	case errors.Is(err, fs.ErrNotExist):
		return exit.Errorf(exit.NotFound, "create it first", "%w", err)
	}
	return err
}
