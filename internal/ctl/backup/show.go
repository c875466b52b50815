package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/internal/ctl/cli"
	"paxos/internal/disk/packs"
	"paxos/internal/disk/snapshot"
	"paxos/paxos"
)

func verifyBackup(pr *cli.Printer) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "verify FILE|-|PLACE",
		Short: "Checks a backup or etcd's snapshot by loading it.",
		Args:  sourceArgs,
		Long: `It holds the keys in memory. FILE may be s3://BUCKET/KEY. Exit code 1: the backup is
damaged, cut off, or from a newer release. Exit code 2: the file is not a backup. Exit code 4:
restore would refuse parts of etcd's snapshot. Of an archive, it reads all files and replays the newest log.`,
		Example: "  paxosctl backup verify paxos.backup\n  gunzip <paxos.backup.gz | paxosctl backup verify -",
	}
	pr.OutputFlag(cmd)
	l := newLoader(pr, true)
	l.restoreFlags(cmd)
	s3TimeoutFlag(cmd, &l.s3)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		decode := func(r io.Reader, _ *stateCounter) (paxos.State, error) { return readState(r, packs.Drop) }
		err := l.readBackup(cmd.Context(), args, l.verifyArchive, decode)
		if err == nil && l.archiveIn(args[0]) == nil {
			pr.Inform("the backup is whole")
		}
		return err
	}
	return cmd
}

func showBackup(pr *cli.Printer) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "show FILE|-|PLACE",
		Short: "Shows the contents of a backup, or from when to when an archive can restore.",
		Args:  sourceArgs,
		Long: `Of a backup, it checks all checksums and needs little memory. Of an archive, it lists the periods
and the gaps; with --until or --revision it shows that state. For the list, it reads only the names
of the files, the ends of each base, and the last segment of each period. Only verify reads everything,
and finds damage elsewhere. The exit codes are those of verify, and 1 if an archive can restore nothing.`,
		Example: "  paxosctl backup show paxos.backup\n  paxosctl backup show paxos.backup -o json | jq -r .revision",
	}
	pr.OutputFlag(cmd)
	l := newLoader(pr, true)
	l.restoreFlags(cmd)
	s3TimeoutFlag(cmd, &l.s3)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return l.readBackup(cmd.Context(), args, l.showArchive, countState)
	}
	return cmd
}

// countState is the stateDecoder of show. It drains r, whose bytes also go to counter, and returns a state that has
// only the counts of keys, leases and so on.
func countState(r io.Reader, counter *stateCounter) (paxos.State, error) {
	if _, err := io.Copy(io.Discard, r); err != nil {
		return nil, err
	}
	contents, err := counter.Contents()
	return countedState(contents), err
}

// countedState is a paxos.State that keeps only counts.
type countedState stateContents

func (c countedState) Applied() paxos.Slot { return c.Slot + 1 }

func (countedState) WriteTo(io.Writer) (int64, error) { return 0, errors.New("the state was not kept") }

type showResult struct {
	Summary
	// Modified is the file's time, if known. The backup itself has no time.
	Modified *time.Time `json:"modified,omitempty"`
}

// A stateDecoder reads the state of a backup from a reader. The counter receives a copy of all bytes that are read.
type stateDecoder func(io.Reader, *stateCounter) (paxos.State, error)

// readBackup implements both verify and show. What it does depends on args, where a place is a directory or a bucket.
//
// One place with an archive goes to readArchive, unless --until or --revision asks for an earlier state. Of a place
// without an archive, it reads the newest backup with decode, and it does the same with a single backup file. In all
// other cases it builds a state from the sources, as restore does, and prints the summary of that state.
func (l *loader) readBackup(ctx context.Context, args []string, readArchive func(context.Context, *openPlace) error,
	decode stateDecoder) (err error) {
	defer l.close()
	args = distinctSources(args)
	if err := l.findPlaces(ctx, args); err != nil {
		return err
	} else if a := l.archiveIn(args[0]); a != nil && len(args) == 1 && !l.hasTarget() {
		if l.fromCluster != "" {
			err = l.selectCluster(ctx, a)
		}
		if err == nil && len(a.catalog) > 0 {
			return readArchive(ctx, a)
		}
	}
	a, otherErr := l.placeWithoutArchive(ctx, args)
	if err = cmp.Or(err, otherErr); err != nil {
		return err
	} else if a != nil {
		// The command is about the newest backup, so its failure is the result. Do not fall back to an older one.
		found, otherErr := l.tryNewestBackup(ctx, a, nil, func(name string) error {
			err = l.showNamed(ctx, name, decode)
			return nil
		})
		if otherErr == nil && !found {
			return errNoBackup(a.address)
		}
		return cmp.Or(otherErr, err)
	}
	if !l.isOneBackup(args) {
		b, err := l.loadSources(ctx, args)
		if err != nil {
			return err
		}
		return l.showLoaded(b)
	}
	return l.showNamed(ctx, args[0], decode)
}

// showNamed reads one backup with decode, and prints its summary.
func (l *loader) showNamed(ctx context.Context, path string, decode stateDecoder) error {
	from, err := l.openSource(ctx, path)
	if err != nil {
		return err
	}
	defer func() { _ = from.Close() }()
	stream, isEtcd, err := from.peek(path)
	if err != nil {
		return err
	}
	if isEtcd {
		return l.showEtcd(ctx, path, from, stream)
	}
	var counter stateCounter
	b, err := l.decodeStream(ctx, path, stream, func(r io.Reader) (paxos.State, error) {
		return decode(io.TeeReader(r, &counter), &counter)
	})
	if err != nil {
		return err
	}
	return l.showCounted(b, &counter, from.modified)
}

// showLoaded counts and prints the contents of a state that is already loaded.
func (l *loader) showLoaded(b *loadedBackup) error {
	var counter stateCounter
	if _, err := b.state.WriteTo(io.MultiWriter(&counter, l.NewMeter("counted"))); err != nil {
		return err
	}
	return l.showCounted(b, &counter, nil)
}

func (l *loader) showCounted(b *loadedBackup, counter *stateCounter, modified *time.Time) error {
	contents, err := counter.Contents()
	if err != nil {
		return err
	}
	h := snapshot.Header{Cluster: b.header.Cluster, Slot: contents.Slot}
	return l.printBackup(showResult{summaryOf(h, contents, b.digest, b.bytes), modified})
}

// foreignFiles are the magic bytes of files that users mistake for backups.
var foreignFiles = []struct{ bytes, what string }{
	{"\x1f\x8b", "it is compressed with gzip: gunzip it first"},
	{"\x28\xb5\x2f\xfd", "it is compressed with zstd: unzstd it first"},
	{"\xfd7zXZ\x00", "it is compressed with xz: unxz it first"},
	{"PK\x03\x04", "it is a zip archive: unzip it first"},
}

func sourceName(path string) string {
	if path == "-" {
		return "standard input"
	}
	return human.Cell(path)
}

const (
	originHint    = "paxosctl backup writes one, and so does etcdctl snapshot save; paxosctl import reads JSON and CSV"
	otherCopyHint = "use another copy, or an earlier backup"
)

var errNotBackup = errors.New("not a backup")

// readError turns an error from reading a backup into a message with an exit code and a hint. size is the number of
// bytes that were read.
func readError(path string, size int64, err error) error {
	name := sourceName(path)
	var damage *snapshot.DamageError
	var unknown *snapshot.UnknownError
	switch {
	case errors.As(err, &unknown):
		return exit.Errorf(exit.Failure, "read it with the release that wrote it, or a later one",
			"%s is intact, but from a newer release: %s", name, unknown.Reason)
	case !errors.As(err, &damage):
		return err
	case len(damage.Begins) > 0:
		what := fmt.Sprintf("it begins with %q", damage.Begins[:min(len(damage.Begins), 16)])
		for _, f := range foreignFiles {
			if strings.HasPrefix(string(damage.Begins), f.bytes) {
				what = f.what
			}
		}
		return exit.Errorf(exit.Usage, originHint, "%s is %w: %s", name, errNotBackup, what)
	case size == 0:
		return exit.Errorf(exit.Usage, originHint, "%s is empty", name).(*exit.Error).Because(errNotBackup)
	case damage.Cut:
		return exit.Errorf(exit.Failure, otherCopyHint, "%s is cut off: %s, before the backup does",
			name, damage.Reason).(*exit.Error).Because(damage)
	}
	return exit.Errorf(exit.Failure, otherCopyHint, "%s is damaged at byte %d: %s", name, damage.Offset,
		damage.Reason).(*exit.Error).Because(damage)
}

func (l *loader) printBackup(s showResult) error {
	return l.Print(s, func(row func(...any)) {
		cluster, modified := "-", "-"
		if !s.Cluster.IsZero() { // a file of etcd has no cluster id
			cluster = s.Cluster.String()
		}
		if s.Modified != nil {
			modified = s.Modified.Format(time.DateTime + " UTC")
		}
		if s.Commands != nil {
			row("commands of a program's own state machine", *s.Commands)
		}
		for _, line := range []struct {
			name  string
			value any
		}{
			{"cluster", cluster}, {"written", modified}, {"revision", s.Revision},
			{"history from", max(s.Compacted, 1)}, {"keys", s.Keys}, {"values of send", s.Values}, {"locks", s.Locks},
			{"elections", s.Elections}, {"leases", s.Leases}, {"sessions", s.Sessions},
			{"idempotency keys", s.IdempotencyKeys}, {"size", human.Bytes(s.Bytes)}, {"digest", s.Digest},
		} {
			row(line.name, line.value)
		}
	})
}
