package backup

import (
	"context"
	"encoding/hex"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"filippo.io/age"
	"github.com/spf13/cobra"

	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/internal/base/tuning"
	"paxos/internal/ctl/cli"
	"paxos/internal/disk/archive"
	"paxos/internal/disk/backups"
	"paxos/internal/disk/snapshot"
	"paxos/paxos"
)

// backupCmd implements paxosctl backup.
type backupCmd struct {
	*cli.Env
	overwrite  bool
	rate       int  // MB a second; 0 is unlimited
	autoRate   bool // --rate was not given
	encryptTo  []string
	recipients []age.Recipient
	anew       bool
	stale      bool // take the furthest learner's state, without a quorum
}

// Command returns the command backup.
func Command(env *cli.Env) *cobra.Command {
	b := &backupCmd{Env: env}
	cmd := &cobra.Command{
		Use:   "backup FILE",
		Short: "Writes the whole state of the cluster to a file.",
		Args:  cli.ExactArgs("FILE"),
		Long: `The backup has keys, history, leases, locks, sent values and the outcomes of commands, as of one
moment, with every write acknowledged before the command began. The cluster keeps working. FILE - is
standard output.

The file appears once it is complete and synced, and only you can read it. It replaces an older
backup of the same cluster; any other file needs --overwrite (exit code 4). All later releases can
read it.`,
		Example: "  paxosctl backup paxos.backup\n  paxosctl backup - | gzip >paxos.backup.gz\n" +
			"  paxosctl backup \"paxos-$(date +%F).backup\" -o json | jq -r .digest",
		ValidArgsFunction: func(*cobra.Command, []string, string) ([]cobra.Completion, cobra.ShellCompDirective) {
			return nil, cobra.ShellCompDirectiveDefault // complete files as well as subcommands
		},
	}
	cmd.Flags().BoolVar(&b.overwrite, "overwrite", false, "replace any existing FILE")
	cmd.Flags().IntVar(&b.rate, "rate", 0,
		"limit in MB (10^6 bytes) a second; 0 is unlimited (default: 10, or more to end within 15m)")
	cmd.Flags().StringArrayVar(&b.encryptTo, "encrypt-to", nil,
		"encrypt to this public key of age, or to those in this file; may be repeated")
	cmd.Flags().BoolVar(&b.anew, "anew", false,
		"begin with a full backup, even in clear after encrypted ones; a new encrypted file still stops the command")
	cmd.Flags().BoolVar(&b.stale, "stale", false,
		"copy the most advanced learner's state, even without a quorum; recent writes may be missing")
	env.StoreFlags(cmd, "time limit (default: none)")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := b.readFlags(cmd); err != nil {
			return err
		}
		b.lowerPriority()
		if args[0] == "-" {
			return b.toOutput(cmd)
		}
		return b.toFile(cmd, args[0])
	}
	cmd.AddCommand(verifyBackup(&env.Printer), showBackup(&env.Printer), listChanges(env))
	return rejectMisspeltSubcommand(addSchedule(b, cmd))
}

func (b *backupCmd) readFlags(cmd *cobra.Command) (err error) {
	if b.rate < 0 {
		return exit.Usagef("--rate %d is negative", b.rate)
	}
	b.autoRate = !cmd.Flags().Changed("rate")
	b.recipients, err = parseRecipients(b.encryptTo)
	return err
}

// lowerPriority lowers the priority of the process, which spares a cluster on the same host.
func (b *backupCmd) lowerPriority() {
	if _, isFile := b.Streams.Err.(*os.File); isFile {
		_ = tuning.Yield() // the backup works without it
	}
}

// backUpEncrypted is backUp for a destination that does not encrypt by itself. It encrypts to the recipients, if there
// are any. open returns the output, and is called again if the copy starts over. isStream is true for an output that
// cannot start over, such as standard output.
func (b *backupCmd) backUpEncrypted(ctx context.Context, p *cli.Cluster, isStream bool,
	open func(snapshot.Header) (io.Writer, error)) (Summary, error) {
	var plain io.WriteCloser
	begin := func(h snapshot.Header, _ int64) (io.Writer, error) {
		w, err := open(h)
		if err == nil {
			plain, err = backups.Encrypt(w, b.recipients)
		}
		return plain, err
	}
	s, err := b.backUp(ctx, p, destination{begin: begin, isStream: isStream})
	if err != nil {
		return s, err
	}
	return s, plain.Close()
}

// toOutput writes the backup to standard output and its summary to standard error.
func (b *backupCmd) toOutput(cmd *cobra.Command) error {
	switch {
	case b.IsJSON():
		return exit.Usagef("-o json cannot be used when the backup goes to standard output")
	case cli.IsTerminal(b.Out):
		return exit.Usagef("refusing to write a binary backup to a terminal: name a file, or redirect standard output")
	}
	return b.WithCluster(cmd, func(ctx context.Context, p *cli.Cluster) error {
		s, err := b.backUpEncrypted(ctx, p, true, func(snapshot.Header) (io.Writer, error) { return b.Out, nil })
		if err != nil {
			return err
		}
		b.Note("%d keys at revision %d; %s in %v; digest %s",
			s.Keys, s.Revision, human.Bytes(s.Bytes), s.took(), s.Digest)
		return nil
	})
}

// toFile writes the backup to a file, and prints its summary.
func (b *backupCmd) toFile(cmd *cobra.Command, path string) error {
	file, err := CreateFile(path, b.overwrite)
	if err != nil {
		return err
	}
	defer file.Abort()
	return b.WithCluster(cmd, func(ctx context.Context, p *cli.Cluster) error {
		s, err := b.backUpEncrypted(ctx, p, file.noRename, func(h snapshot.Header) (io.Writer, error) {
			if err := b.admitFile(ctx, file, h.Cluster); err != nil {
				return nil, err
			}
			return file.begin(h)
		})
		if err != nil {
			return err
		}
		if err := file.commit(); err != nil {
			return err
		}
		s.File = path
		return b.Print(s, func(row func(...any)) {
			if s.Commands != nil {
				row("FILE", "COMMANDS", "SIZE", "TIME", "DIGEST")
				row(human.Cell(s.File), *s.Commands, human.Bytes(s.Bytes), s.took(), s.Digest)
				return
			}
			row("FILE", "KEYS", "REVISION", "SIZE", "TIME", "DIGEST")
			row(human.Cell(s.File), s.Keys, s.Revision, human.Bytes(s.Bytes), s.took(), s.Digest)
		})
	})
}

// admitFile refuses a file in clear in a directory where --to would be refused. FILE needs no right to list it.
func (b *backupCmd) admitFile(ctx context.Context, file *File, cluster paxos.ClusterID) error {
	if file.noRename {
		return nil
	}
	dir, err := archive.OpenDestination(filepath.Dir(file.path), backups.S3{}, b.recipients, b.anew)
	if err == nil {
		err = dir.Admit(ctx, cluster)
	}
	if errors.Is(err, backups.ErrRefused) {
		return nil
	}
	return placeError(err)
}

// Summary describes a backup.
type Summary struct {
	File      string          `json:"file,omitempty"`
	Cluster   paxos.ClusterID `json:"cluster"`
	Slot      paxos.Slot      `json:"slot"` // the last slot whose effects it includes
	Revision  paxos.Number    `json:"revision"`
	Compacted paxos.Number    `json:"compacted"` // there is no history below this revision
	Keys      int             `json:"keys"`
	Values    int             `json:"values"`
	Locks     int             `json:"locks"`
	Elections int             `json:"elections"`
	Leases    int             `json:"leases"`
	Sessions  int             `json:"sessions"`
	// Commands is set only for a program's own state machine: how many it has applied.
	Commands *paxos.Number `json:"commands,omitempty"`
	// IdempotencyKeys counts the idempotency keys that the state remembers.
	IdempotencyKeys int          `json:"idempotency_keys"`
	Bytes           paxos.Number `json:"bytes"`
	// Digest is the SHA-256 of the file's content, which is also stored at its end.
	Digest string `json:"digest"`
	// Learner is the address that the state came from, and Millis is how long the copy took.
	Learner string       `json:"learner,omitempty"`
	Millis  paxos.Number `json:"took_ms,omitempty"`
}

func (s Summary) took() time.Duration { return time.Duration(s.Millis) * time.Millisecond }

func summaryOf(h snapshot.Header, c stateContents, digest paxos.Digest, bytes int64) Summary {
	return Summary{
		Cluster:         h.Cluster,
		Slot:            h.Slot,
		Commands:        c.commands,
		Revision:        paxos.Number(c.Revision),
		Compacted:       paxos.Number(c.Compacted),
		Keys:            c.Keys,
		Values:          c.Values,
		Locks:           c.Locks,
		Elections:       c.Elections,
		Leases:          c.Leases,
		Sessions:        c.Sessions,
		IdempotencyKeys: c.IdempotencyKeys,
		Bytes:           paxos.Number(bytes),
		Digest:          hex.EncodeToString(digest[:]),
	}
}

// rejectMisspeltSubcommand rejects a FILE that looks like a misspelt subcommand.
func rejectMisspeltSubcommand(cmd *cobra.Command) *cobra.Command {
	args := cmd.Args
	cmd.SuggestionsMinimumDistance = 1
	cmd.Args = func(cmd *cobra.Command, words []string) error {
		if len(words) == 0 || strings.ContainsAny(words[0], "./") {
			return args(cmd, words)
		}
		for _, verb := range cmd.SuggestionsFor(words[0]) {
			// SuggestionsFor also returns commands with this prefix.
			if len(verb) <= len(words[0])+1 || !strings.HasPrefix(verb, strings.ToLower(words[0])) {
				return exit.Errorf(exit.Usage, "did you mean "+cmd.CommandPath()+" "+verb+"? For a file of this name, "+
					"write ./"+words[0],
					"%s has no command %q", cmd.CommandPath(), words[0])
			}
		}
		return args(cmd, words)
	}
	return cmd
}
