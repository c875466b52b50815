package backup

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/internal/ctl/cli"
	"paxos/internal/disk/backups"
	"paxos/internal/disk/etcddb"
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
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		decode := func(r io.Reader, _ *stateCounter) (paxos.State, error) { return readState(r, packs.Drop) }
		err := l.readBackup(cmd.Context(), args, l.verifyArchive, decode)
		if err == nil && pr.Format != "json" && len(l.archives) == 0 {
			pr.Note("the backup is whole")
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
and the gaps; with --until or --revision it shows that state. The exit codes are those of verify.`,
		Example: "  paxosctl backup show paxos.backup\n  paxosctl backup show paxos.backup -o json | jq -r .revision",
	}
	pr.OutputFlag(cmd)
	l := newLoader(pr, true)
	l.restoreFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return l.readBackup(cmd.Context(), args, l.showArchive, countState)
	}
	return cmd
}

// countState reads a state that passes a counter, and keeps only the counts.
func countState(r io.Reader, passed *stateCounter) (paxos.State, error) {
	if _, err := io.Copy(io.Discard, r); err != nil {
		return nil, err
	}
	contents, err := passed.Contents()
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

func (l *loader) readBackup(ctx context.Context, args []string, ofArchive func(context.Context, *openArchive) error,
	decode func(io.Reader, *stateCounter) (paxos.State, error)) error {
	defer l.close()
	if err := l.findArchives(ctx, args); err != nil {
		return err
	} else if a := l.archives[args[0]]; a != nil && len(args) == 1 && !l.hasGoal() {
		wanted, err := l.wantedCluster()
		if err == nil && !wanted.IsZero() {
			err = l.narrow(a, wanted)
		}
		if err != nil {
			return err
		}
		return ofArchive(ctx, a)
	}
	if !l.isOneBackup(args) {
		b, err := l.loadSources(ctx, args)
		if err != nil {
			return err
		}
		return l.showLoaded(b, nil)
	}
	path := args[0]
	from, err := l.openSource(ctx, path)
	if err != nil {
		return err
	}
	defer func() { _ = from.Close() }()
	whole, isEtcd, err := from.peek(path)
	if err != nil {
		return err
	}
	if isEtcd {
		return l.showEtcd(ctx, path, from, whole)
	}
	var counter stateCounter
	b, err := l.decodeStream(ctx, path, whole, func(r io.Reader) (paxos.State, error) {
		return decode(io.TeeReader(r, &counter), &counter)
	})
	if err != nil {
		return err
	}
	return l.showCounted(b, &counter, from.modified)
}

// showLoaded prints what a state holds that was not counted while it was read.
func (l *loader) showLoaded(b *loadedBackup, modified *time.Time) error {
	var counter stateCounter
	if _, err := b.state.WriteTo(io.MultiWriter(&counter, l.NewMeter("counted"))); err != nil {
		return err
	}
	return l.showCounted(b, &counter, modified)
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
	whoWrites  = "paxosctl backup writes one, and so does etcdctl snapshot save; paxosctl import reads JSON and CSV"
	useAnother = "use another copy, or an earlier backup"
)

var errNotBackup = errors.New("not a backup")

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
		return exit.Errorf(exit.Usage, whoWrites, "%s is %w: %s", name, errNotBackup, what)
	case size == 0:
		return exit.Errorf(exit.Usage, whoWrites, "%s is empty", name).(*exit.Error).Because(errNotBackup)
	case damage.Cut:
		return exit.Errorf(exit.Failure, useAnother, "%s is cut off: %s, before the backup does",
			name, damage.Reason).(*exit.Error).Because(damage)
	}
	return exit.Errorf(exit.Failure, useAnother, "%s is damaged at byte %d: %s", name, damage.Offset,
		damage.Reason).(*exit.Error).Because(damage)
}

func (l *loader) printBackup(s showResult) error {
	return l.Print(s, func(row func(...any)) {
		cluster, modified := "-", "-"
		if !s.Cluster.IsZero() { // a file of etcd names none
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
			{"cluster", cluster}, {"written", modified}, {"slot", s.Slot}, {"revision", s.Revision},
			{"history from", max(s.Compacted, 1)}, {"keys", s.Keys}, {"values of send", s.Values}, {"locks", s.Locks},
			{"elections", s.Elections}, {"leases", s.Leases}, {"sessions", s.Sessions},
			{"idempotency keys", s.IdempotencyKeys}, {"size", human.Bytes(s.Bytes)}, {"digest", s.Digest},
		} {
			row(line.name, line.value)
		}
	})
}

// dialTime limits the opening of a connection to a bucket.
const dialTime = 10 * time.Second

func s3Flag(cmd *cobra.Command, pr *cli.Printer, s3 *backups.S3) {
	s3.Dial = func(ctx context.Context, _, address string) (net.Conn, error) {
		return pr.Network.Dial(ctx, address, dialTime)
	}
	cmd.Flags().StringVar(&s3.Endpoint, "s3-endpoint", "",
		"URL of the S3-compatible store ($AWS_ENDPOINT_URL; default: Amazon's)")
}

type source struct {
	io.Reader
	io.Closer
	isEncrypted bool
	size        int64      // of a file, or 0
	modified    *time.Time // when a file was last written, nil if that is not known
}

// peek reports whether the source is a file of etcd, and refuses a root. whole reads it from its beginning.
func (s source) peek(name string) (whole *bufio.Reader, isEtcd bool, _ error) {
	in := bufio.NewReader(s)
	head, err := in.Peek(max(etcddb.HeadBytes, snapshot.RootHeadBytes))
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, false, err
	}
	if snapshot.IsRoot(head) {
		return nil, false, exit.Errorf(exit.Usage,
			"name the learner's whole directory, and those of other learners if you have them",
			"%s is not a backup: it is a root, whose keys and values are in a learner's .pack files", sourceName(name))
	}
	return in, etcddb.IsDatabase(head), nil
}

// openSource opens a file, s3://BUCKET/KEY, the newest backup in s3://BUCKET/PLACE/, or standard input for "-".
func (l *loader) openSource(ctx context.Context, name string) (source, error) {
	from, err := l.openStored(ctx, name)
	if err != nil {
		return source{}, err
	}
	return l.decrypted(name, from)
}

func (l *loader) openStored(ctx context.Context, name string) (_ source, err error) {
	if isBucketPlace(name) {
		if name, err = l.newestIn(ctx, name); err != nil {
			return source{}, err
		}
	}
	if name == "-" {
		return source{Reader: cli.Interruptible(ctx, l.In), Closer: io.NopCloser(nil)}, nil
	}
	if strings.HasPrefix(name, "s3://") {
		file, err := backups.Open(ctx, name, l.s3)
		if err != nil {
			return source{}, placeError(err)
		}
		return source{Reader: file, Closer: file, size: file.Size}, nil
	}
	file, info, err := cli.OpenFile(name)
	if err != nil {
		return source{}, err
	}
	s := source{Reader: file, Closer: file}
	if info.Mode().IsRegular() {
		modified := info.ModTime().UTC()
		s.modified, s.size = &modified, info.Size()
	}
	return s, nil
}
