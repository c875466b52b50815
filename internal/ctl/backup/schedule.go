package backup

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"time"

	"github.com/spf13/cobra"

	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/internal/ctl/cli"
	"paxos/internal/disk/archive"
	"paxos/internal/disk/backups"
	"paxos/internal/disk/snapshot"
)

// scheduleCmd implements paxosctl backup --to, which stores backups in a place: a directory or a bucket.
type scheduleCmd struct {
	*backupCmd
	s3      backups.S3
	to      string
	place   *archive.Destination
	every   time.Duration
	keep    int
	follow  bool
	keepFor durationFlag
}

const minPeriod = time.Second

// addSchedule adds --to, its flags, and the command list.
func addSchedule(b *backupCmd, cmd *cobra.Command) *cobra.Command {
	k := &scheduleCmd{backupCmd: b}
	toFile, args := cmd.RunE, cmd.Args
	cmd.Use += "|--to PLACE"
	cmd.Long += `

--to stores the backup in a directory or in s3://BUCKET/PREFIX, named by cluster and time, and reads
it back. Only then does --keep remove older backups of this cluster. It never removes the last good
one, ignores unreadable ones, and removes none with --stale. With --every, the first backup waits until
the newest stored backup is one period old. Failures are retried with growing pauses. --timeout
limits each attempt.

--follow keeps an archive there until it is interrupted: a backup, and the log as it grows. paxosctl
restore --until then goes back to any second. It may be killed and started again at any time.

Where this cluster's latest backups are encrypted, a command without --encrypt-to is refused, or
stopped while it runs (exit code 2). To go on in clear, run it once with --anew.

Credentials, region and endpoint come from the variables and files of AWS's own tools: keys, profiles,
web identity, container credentials and $AWS_CA_BUNDLE. An instance's metadata service is asked only
with AWS_EC2_METADATA_DISABLED=false. At Amazon, requests go to the bucket's own region.`
	cmd.Example += "\n  paxosctl backup --to backups --keep 24" +
		"\n  paxosctl backup --to s3://company-backups/paxos --every 1h --keep 24" +
		"\n  paxosctl backup --to s3://company-backups/paxos --follow --keep-for 7d"
	cmd.Flags().StringVar(&k.to, "to", "", "keep the backup in this directory, or s3://BUCKET/PREFIX")
	cmd.Flags().DurationVar(&k.every, "every", 0,
		"with --to: repeat at this period, such as 1h; with --follow: store new writes so often (default 10s)")
	cmd.Flags().BoolVar(&k.follow, "follow", false, "with --to: keep archiving the log")
	cmd.Flags().Var(&k.keepFor, "keep-for",
		"with --follow: how far back to restore, such as 7d (default: remove nothing)")
	cmd.Flags().IntVar(&k.keep, "keep", 0,
		"with --to: number of good backups to keep (default: all)")
	s3Flag(cmd, &b.Printer, &k.s3)
	cmd.Args = func(cmd *cobra.Command, words []string) error {
		if cmd.Flags().Changed("to") {
			return cli.ExactArgs()(cmd, words)
		}
		for _, name := range []string{"every", "keep", "follow", "keep-for", "s3-endpoint"} {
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

func (k *scheduleCmd) checkFlags(cmd *cobra.Command) error {
	switch flags := cmd.Flags(); {
	case flags.Changed("every") && k.every < minPeriod:
		return exit.Usagef("--every %v is too short: the minimum is %v", k.every, minPeriod)
	case flags.Changed("keep") && k.follow:
		return exit.Usagef("--keep counts single backups: with --follow, use --keep-for")
	case flags.Changed("keep") && k.keep < 1:
		return exit.Errorf(exit.Usage, "omit --keep to keep all backups",
			"--keep %d: the minimum is --keep 1, because the last good backup is always kept", k.keep)
	case flags.Changed("keep-for") && !k.follow:
		return exit.Usagef("--keep-for requires --follow: for single backups, use --keep")
	case flags.Changed("keep-for") && k.keepFor.Duration < minKeepFor:
		return exit.Usagef("--keep-for %v is too short: the minimum is 1m; omit it to remove nothing",
			k.keepFor.Duration)
	case k.follow && (k.stale || flags.Changed("timeout")):
		return exit.Usagef("--stale and --timeout cannot be combined with --follow")
	case flags.Changed("overwrite"):
		return exit.Usagef("--overwrite is for FILE: with --to nothing is replaced")
	}
	return k.readFlags(cmd)
}

func (k *scheduleCmd) run(cmd *cobra.Command) error {
	if err := k.checkFlags(cmd); err != nil {
		return err
	}
	if k.follow {
		return followerError(k.runFollower(cmd)) // at normal priority, to keep up on a busy host
	}
	if err := k.openPlace(); err != nil {
		return err
	}
	defer k.place.Close()
	k.lowerPriority()
	if k.stale && k.keep > 0 {
		k.Inform("--keep removes nothing with --stale: older backups may have newer data")
	}
	if k.every > 0 {
		return k.runPeriodically(cmd)
	}
	s, err := cli.FromCluster(k.Env, cmd, k.backUpOnce)
	if err != nil {
		return err
	}
	return errors.Join(k.Print(s, func(row func(...any)) {
		row("BACKUP", "KEYS", "REVISION", "SIZE", "TIME", "REMOVED")
		row(human.Cell(s.File), s.Keys, s.Revision, human.Bytes(s.Bytes), s.took(), len(s.Removed))
	}), s.pruneErr)
}

func (k *scheduleCmd) openPlace() (err error) {
	k.place, err = archive.OpenDestination(k.to, k.s3, k.recipients, k.anew)
	return placeError(err)
}

type storedBackup struct {
	Summary
	// Removed has the addresses of the older backups that --keep removed.
	Removed []string `json:"removed"`

	pruneErr error // why older backups could not be removed
}

// backUpOnce makes and stores one backup, and prunes older ones.
func (k *scheduleCmd) backUpOnce(ctx context.Context, p *cli.Cluster) (storedBackup, error) {
	place := k.place
	if err := place.Prepare(ctx); err != nil {
		return storedBackup{}, placeError(err)
	}
	out := backups.Writer{Place: place, Recipients: k.recipients}
	defer out.Discard()
	begin := func(h snapshot.Header, size int64) (io.Writer, error) {
		if err := place.Admit(ctx, h.Cluster); err != nil {
			return nil, err
		}
		name := backups.NameOf(h.Cluster, time.Now())
		if len(k.recipients) > 0 {
			name += backups.EncryptedSuffix
		}
		return out.Begin(ctx, name, size)
	}
	summary, err := k.backUp(ctx, p, destination{begin: begin, mayStall: isBucket(k.to)})
	if err == nil { // another writer may have begun to encrypt during the copy
		err = place.Admit(ctx, summary.Cluster)
	}
	if err != nil {
		return storedBackup{}, placeError(err)
	}
	var onRead func(int)
	if cli.IsTerminal(k.Err) {
		onRead = k.NewMeter("read back").Add
	}
	e, err := out.Store(onRead)
	if err != nil {
		return storedBackup{}, placeError(err)
	}
	s := storedBackup{Summary: summary, Removed: []string{}}
	s.File = place.Address(e.Name)
	if k.keep == 0 || k.stale { // existing backups may be newer than a stale one
		return s, nil
	}
	removed, err := backups.Prune(ctx, place, summary.Cluster, k.keep, e.Name)
	for _, name := range removed {
		s.Removed = append(s.Removed, place.Address(name))
	}
	if err != nil {
		s.pruneErr = exit.Errorf(exit.Failure, "do not repeat the command",
			"%s is stored and good; only older backups could not be removed: %w", s.File, err)
	}
	return s, nil
}

// placeError adds an exit code and a hint to an error of a directory or a bucket.
func placeError(err error) error {
	switch {
	case errors.As(err, new(*exit.Error)):
	case errors.Is(err, archive.ErrWasEncrypted):
		return exit.Errorf(exit.Usage, "add --encrypt-to; to go on in clear, add --anew once", "%w", err)
	case errors.Is(err, backups.ErrExpired):
		return exit.Errorf(exit.Usage, "get a new AWS_SESSION_TOKEN, or keep the credentials in a file that is renewed",
			"the credentials have expired: %w", err)
	case errors.Is(err, backups.ErrUsage), errors.Is(err, backups.ErrCredentials):
		return exit.Usagef("%w", err)
	case errors.As(err, new(*backups.SourceError)):
		return exit.Errorf(exit.Unavailable, "check that source, and the AWS_… variables or the profile that name it",
			"cannot get credentials: %w", err)
	case errors.Is(err, backups.ErrUnreachable):
		return exit.Errorf(exit.Unavailable, "is the S3 store reachable? See --s3-endpoint",
			"the backup location does not answer: %w", err)
	case errors.Is(err, backups.ErrCold):
		return exit.Errorf(exit.Usage, "", "%w", err)
	case errors.Is(err, backups.ErrRefused):
		return exit.Errorf(exit.Usage, "you need permission to list, read, write and remove backups there", "%w", err)
	case errors.Is(err, fs.ErrNotExist):
		return exit.Errorf(exit.NotFound, "create it first", "%w", err)
	}
	return err
}
