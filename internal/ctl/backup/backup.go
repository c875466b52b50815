package backup

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/time/rate"

	"paxos/client"
	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/internal/base/tuning"
	"paxos/internal/cluster/diagnose"
	"paxos/internal/ctl/cli"
	"paxos/internal/disk/snapshot"
	"paxos/paxos"
)

// defaultRate is in MB a second. On two shared cores it costs under a tenth of the writes.
const defaultRate = 10

type backupCmd struct {
	*cli.Env
	overwrite bool
	rate      int  // MB a second; 0 is unlimited
	stale     bool // take the furthest learner's state, without a quorum
}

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
			return nil, cobra.ShellCompDirectiveDefault // files, beside verify and show
		},
	}
	cmd.Flags().BoolVar(&b.overwrite, "overwrite", false, "replace any existing FILE")
	cmd.Flags().IntVar(&b.rate, "rate", defaultRate,
		"limit in MB (10^6 bytes) a second; 0 is unlimited")
	cmd.Flags().BoolVar(&b.stale, "stale", false,
		"copy the most advanced learner's state, even without a quorum; recent writes may be missing")
	env.StoreFlags(cmd, "time limit (default: none)")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if b.rate < 0 {
			return exit.Usagef("--rate %d is negative", b.rate)
		}
		if _, process := env.Streams.Err.(*os.File); process {
			_ = tuning.Yield() // optional: spares a cluster on this machine
		}
		if args[0] == "-" {
			return b.toOutput(cmd)
		}
		return b.toFile(cmd, args[0])
	}
	cmd.AddCommand(verifyBackup(&env.Printer), showBackup(&env.Printer))
	return fileOrVerb(addSchedule(b, cmd))
}

// toOutput writes the backup to standard output and its summary to standard error.
func (b *backupCmd) toOutput(cmd *cobra.Command) error {
	switch {
	case b.Format == "json":
		return exit.Usagef("-o json cannot be used when the backup goes to standard output")
	case cli.IsTerminal(b.Out):
		return exit.Usagef("refusing to write a binary backup to a terminal: name a file, or redirect standard output")
	}
	return b.WithCluster(cmd, func(ctx context.Context, p *cli.Cluster) error {
		s, err := b.backUp(ctx, p, b.Out)
		if err != nil {
			return err
		}
		b.Note("%d keys at revision %d, slot %d; %s in %v; digest %s",
			s.Keys, s.Revision, s.Slot, human.Bytes(s.Bytes), s.took(), s.Digest)
		return nil
	})
}

func (b *backupCmd) toFile(cmd *cobra.Command, path string) error {
	file, err := CreateFile(path, b.overwrite)
	if err != nil {
		return err
	}
	defer file.Abort()
	return b.WithCluster(cmd, func(ctx context.Context, p *cli.Cluster) error {
		s, err := b.backUp(ctx, p, file)
		if err != nil {
			return err
		}
		if err := file.commit(); err != nil {
			return err
		}
		s.File = path
		return b.Print(s, func(row func(...any)) {
			if s.Commands != nil {
				row("FILE", "COMMANDS", "SLOT", "SIZE", "TIME", "DIGEST")
				row(human.Cell(s.File), *s.Commands, s.Slot, human.Bytes(s.Bytes), s.took(), s.Digest)
				return
			}
			row("FILE", "KEYS", "REVISION", "SLOT", "SIZE", "TIME", "DIGEST")
			row(human.Cell(s.File), s.Keys, s.Revision, s.Slot, human.Bytes(s.Bytes), s.took(), s.Digest)
		})
	})
}

// Summary describes a backup.
type Summary struct {
	File      string          `json:"file,omitempty"`
	Cluster   paxos.ClusterID `json:"cluster"`
	Slot      paxos.Slot      `json:"slot"` // the last one whose effects are in it
	Revision  paxos.Number    `json:"revision"`
	Compacted paxos.Number    `json:"compacted"` // below it there is no history
	Keys      int             `json:"keys"`
	Values    int             `json:"values"`
	Locks     int             `json:"locks"`
	Elections int             `json:"elections"`
	Leases    int             `json:"leases"`
	Sessions  int             `json:"sessions"`
	// Commands is set only for a program's own state machine: how many it has applied.
	Commands *paxos.Number `json:"commands,omitempty"`
	// IdempotencyKeys counts the remembered keys.
	IdempotencyKeys int          `json:"idempotency_keys"`
	Bytes           paxos.Number `json:"bytes"`
	// Digest is the SHA-256 that the file ends with, of everything before its end.
	Digest string `json:"digest"`
	// Learner is where the state came from, Millis how long that took.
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

// restarter is a destination that can discard a partial backup.
type restarter interface{ restart() error }

// backUp writes one backup to w. If a learner fails, it tries the next, provided that w is still empty or a restarter.
// A learner waits only a few seconds for a blocked w.
func (b *backupCmd) backUp(ctx context.Context, p *cli.Cluster, w io.Writer) (Summary, error) {
	learners, err := b.AddressesOf(ctx, p, paxos.LearnerRole)
	if err != nil {
		return Summary{}, err
	}
	if b.stale {
		learners = b.furthestFirst(ctx, p, learners)
	}
	last := error(exit.Errorf(exit.Unavailable, "paxosctl members lists the nodes", "no learner is known"))
	for i, address := range learners {
		out := &countedWriter{Writer: w}
		s, err := b.backUpFrom(ctx, p, address, out)
		if err == nil {
			return s, nil
		}
		problem, _ := errors.AsType[*client.Problem](err)
		isStranger := problem != nil && problem.Kind() == "wrong-cluster"
		absent := isStranger || errors.As(err, new(*client.Silence))
		if !cli.LacksQuorum(last) || !absent { // "no quorum" is the better error
			last = err
		}
		if ctx.Err() != nil || !isStranger && !errors.Is(err, client.ErrUnavailable) || i == len(learners)-1 {
			break
		}
		if out.bytes > 0 {
			again, ok := w.(restarter)
			if !ok {
				break
			}
			if err := again.restart(); err != nil {
				return Summary{}, err
			}
		}
		if sentence, _ := cli.Describe(err); b.Format != "json" { // in JSON, stderr is only for failures
			b.Note("%s; beginning again with the learner at %s", sentence, learners[i+1])
		}
	}
	return Summary{}, backupError(last)
}

// furthestFirst sorts learners by how much they have applied, silent ones last.
func (b *backupCmd) furthestFirst(ctx context.Context, p *cli.Cluster, learners []string) []string {
	ctx, cancel := context.WithTimeout(ctx, diagnose.AnswerTimeout)
	defer cancel()
	type progress struct {
		address string
		applied paxos.Slot // 0: it does not answer
	}
	list := make([]progress, len(learners))
	var asking sync.WaitGroup
	for i, address := range learners {
		asking.Go(func() {
			page, _ := p.Chosen(ctx, address, math.MaxUint64, 1) // an empty page says it too
			list[i] = progress{address, page.Watermark}
		})
	}
	asking.Wait()
	slices.SortStableFunc(list, func(x, y progress) int { return cmp.Compare(y.applied, x.applied) })
	sorted := make([]string, len(list))
	for i, l := range list {
		sorted[i] = l.address
		if l.applied == 0 && b.Format != "json" {
			b.Note("the learner at %s does not answer, and may have newer data", l.address)
		}
	}
	return sorted
}

// backupError adds a hint for a missing quorum or an incomplete transfer.
func backupError(err error) error {
	if cli.LacksQuorum(err) {
		hint := "start acceptors, or use --stale to copy the most advanced learner's state: the last writes may be " +
			"missing"
		return (&exit.Error{Code: exit.Unavailable, Hint: hint, Err: errors.New(cli.Sentence(err))}).Because(err)
	}
	if !errors.Is(err, client.ErrUnavailable) || errors.As(err, new(*client.Silence)) ||
		errors.As(err, new(*client.Problem)) || errors.As(err, new(*exit.Error)) {
		return err
	}
	again := "paxosctl explain shows what is missing; then repeat the backup"
	return (&exit.Error{Code: exit.Unavailable, Hint: again, Err: errors.New(cli.Sentence(err))}).Because(err)
}

func (b *backupCmd) backUpFrom(ctx context.Context, p *cli.Cluster, learner string, out *countedWriter) (Summary,
	error) {
	begun := time.Now()
	var how []client.ReadOption
	if b.stale {
		how = append(how, client.Stale)
	}
	state, err := p.Snapshot(ctx, learner, how...)
	if err != nil {
		return Summary{}, err
	}
	defer state.Close()
	if state.Cluster.IsZero() {
		unnamed := &exit.Error{Code: exit.Unavailable,
			Hint: "paxosctl restore also takes a copy of a stopped learner's directory",
			Err:  fmt.Errorf("the learner at %s does not know which cluster its state belongs to", learner)}
		return Summary{}, unnamed.Because(client.ErrUnavailable) // another one may know
	}
	h := snapshot.Header{Cluster: state.Cluster, Config: state.Config, Slot: state.Applied - 1}
	counter := &stateCounter{}
	limit := rate.NewLimiter(rate.Inf, 0)
	if b.rate > 0 {
		limit = rate.NewLimiter(rate.Limit(b.rate*1e6), maxBurst)
	}
	watched := &throttledState{Printer: &b.Printer, ctx: ctx, state: state, counter: counter, limit: limit, told: begun}
	digest, err := snapshot.Write(out, h, watched)
	if err != nil {
		return Summary{}, err
	}
	contents, err := counter.Contents()
	if err == nil && contents.Slot != h.Slot {
		err = fmt.Errorf("its state is of slot %d", contents.Slot)
	}
	if err != nil {
		return Summary{}, fmt.Errorf("the learner at %s sent something other than the state of slot %d: %w",
			learner, h.Slot, err)
	}
	s := summaryOf(h, contents, digest, out.bytes)
	s.Learner, s.Millis = learner, paxos.Number(max(time.Since(begun).Milliseconds(), 1))
	return s, nil
}

// throttledState counts a state while it is written, limits its rate, and shows progress.
type throttledState struct {
	*cli.Printer
	ctx     context.Context
	state   io.WriterTo
	counter *stateCounter
	limit   *rate.Limiter
	bytes   int64
	told    time.Time
}

// maxBurst limits the bytes written without a pause, because other processes wait meanwhile.
const maxBurst = 128 << 10

func (s *throttledState) WriteTo(w io.Writer) (int64, error) {
	n, err := s.state.WriteTo(io.MultiWriter(s, w))
	if errors.Is(err, client.ErrUnavailable) && errors.Is(s.ctx.Err(), context.DeadlineExceeded) {
		return n, s.timeoutError()
	}
	return n, err
}

func (s *throttledState) timeoutError() error {
	return exit.Errorf(exit.Unavailable, "raise --timeout or --rate",
		"--timeout is too short: only %s of the state were copied", human.Bytes(paxos.Number(s.bytes)))
}

func (s *throttledState) Write(b []byte) (int, error) {
	s.bytes += int64(len(b))
	if time.Since(s.told) > 2*time.Second && cli.IsTerminal(s.Err) && s.Format != "json" {
		s.told = time.Now()
		s.Note("%s so far", human.Bytes(paxos.Number(s.bytes)))
	}
	for part := range slices.Chunk(b, maxBurst) {
		if s.limit.WaitN(s.ctx, len(part)) != nil { // fails early if the deadline is too near
			return 0, s.timeoutError()
		}
	}
	return s.counter.Write(b)
}

type countedWriter struct {
	io.Writer
	bytes int64
}

func (w *countedWriter) Write(b []byte) (int, error) {
	n, err := w.Writer.Write(b)
	w.bytes += int64(n)
	return n, err
}

// fileOrVerb rejects a FILE that looks like a misspelt subcommand.
func fileOrVerb(cmd *cobra.Command) *cobra.Command {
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
