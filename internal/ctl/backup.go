package ctl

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
	"sync"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/time/rate"

	"paxos/client"
	"paxos/internal/snapshot"
	"paxos/internal/tuning"
	"paxos/kv"
	"paxos/paxos"
)

// usualBackupRate, in MB a second, costs a cluster that shares two cores with paxosctl less
// than a tenth of its writes (go run ./cmd/bench -rows backup).
const usualBackupRate = 10

// backing are the flags of backup.
type backing struct {
	*app
	overwrite bool
}

func (a *app) backup() *cobra.Command {
	b := &backing{app: a}
	cmd := &cobra.Command{
		Use:   "backup FILE",
		Short: "Writes the whole state of the cluster to a file.",
		Args:  exactly("FILE"),
		Long: `Writes everything that the store holds to a file, or to standard output with -: keys and their
history, leases, locks, the values of send, and what is remembered of commands, all as of one
moment. Every write that was acknowledged before the command began is in it. The cluster works on
meanwhile.

The file gets its name when it is whole and on the disk. An older backup of the same cluster is then
replaced; what else has that name is so only with --overwrite, and is exit code 4 without. Only you
may read the file.

It is read by this release and all later ones. A learner's own .snapshot file has the same form.`,
		Example: "  paxosctl backup paxos.backup\n  paxosctl backup - | gzip >paxos.backup.gz\n" +
			"  paxosctl backup \"paxos-$(date +%F).backup\" -o json | jq -r .digest",
		ValidArgsFunction: func(*cobra.Command, []string, string) ([]cobra.Completion, cobra.ShellCompDirective) {
			return nil, cobra.ShellCompDirectiveDefault // files, beside verify and show
		},
	}
	cmd.Flags().BoolVar(&b.overwrite, "overwrite", false, "replace FILE whatever it is")
	cmd.Flags().IntVar(&a.backupRate, "rate", usualBackupRate,
		"at most so many MB (10^6 bytes) a second, to leave the cluster its speed; 0: no limit")
	cmd.Flags().BoolVar(&a.backupStale, "stale", false,
		"take what the furthest learner has, for when there is no quorum: the last writes may be missing")
	a.storeFlags(cmd, "end after this time, such as 10m (default: never)")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if a.backupRate < 0 {
			return usage("--rate %d is negative", a.backupRate)
		}
		if _, process := a.Streams.Err.(*os.File); process {
			_ = tuning.Yield() // the cluster may be on this machine; without it a backup is only a little dearer
		}
		if args[0] == "-" {
			return b.toOutput(cmd)
		}
		return b.toFile(cmd, args[0])
	}
	cmd.AddCommand(a.verifyBackup(), a.showBackup())
	return cmd
}

// toOutput writes a backup to standard output, and what it is to standard error.
func (b *backing) toOutput(cmd *cobra.Command) error {
	switch {
	case b.output == "json":
		return usage("with - standard output is the backup, and has no room for -o json")
	case isTerminal(b.Out):
		return usage("a backup is no text for a terminal: name a file, or redirect standard output")
	}
	ctx, p, leave, err := b.reach(cmd)
	if err != nil {
		return err
	}
	defer leave()
	s, err := b.backUp(ctx, p, b.Out)
	if err != nil {
		return err
	}
	b.note("%d keys at revision %d, slot %d; %s in %v; digest %s",
		s.Keys, s.Revision, s.Slot, amount(s.Bytes), s.took(), s.Digest)
	return nil
}

func (b *backing) toFile(cmd *cobra.Command, path string) error {
	file, err := createBackup(path, b.overwrite)
	if err != nil {
		return err
	}
	defer file.abort()
	ctx, p, leave, err := b.reach(cmd)
	if err != nil {
		return err
	}
	defer leave()
	s, err := b.backUp(ctx, p, file)
	if err != nil {
		return err
	}
	if err := file.commit(); err != nil {
		return err
	}
	s.File = path
	return b.print(s, func(row func(...any)) {
		row("FILE", "KEYS", "REVISION", "SLOT", "SIZE", "TIME", "DIGEST")
		row(cell(s.File), s.Keys, s.Revision, s.Slot, amount(s.Bytes), s.took(), s.Digest)
	})
}

// backupSummary says what is in a backup. Its numbers of 64 bits are texts in JSON, as
// everywhere.
type backupSummary struct {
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
	// IdempotencyKeys are those that the cluster remembered.
	IdempotencyKeys int          `json:"idempotency_keys"`
	Bytes           paxos.Number `json:"bytes"`
	// Digest is the SHA-256 that the file ends with, of everything before its end.
	Digest string `json:"digest"`
	// Learner is where the state came from, Millis how long that took.
	Learner string       `json:"learner,omitempty"`
	Millis  paxos.Number `json:"took_ms,omitempty"`
}

func (s backupSummary) took() time.Duration { return time.Duration(s.Millis) * time.Millisecond }

func summaryOf(h snapshot.Header, c kv.Contents, digest paxos.Digest, bytes int64) backupSummary {
	return backupSummary{
		Cluster:         h.Cluster,
		Slot:            h.Slot,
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

// restarter is what a backup can be begun anew in, after a part of it was written.
type restarter interface{ restart() error }

// backUp writes one backup of the cluster at p to w. If a learner fails in the middle, it
// begins again with another one, provided that nothing was written yet or that w is a
// restarter. When it gives an error, what was written is no whole backup. w must not pause
// for more than a few seconds: a learner does not wait longer for its reader.
func (a *app) backUp(ctx context.Context, p *place, w io.Writer) (backupSummary, error) {
	learners, err := a.ofRole(ctx, p, paxos.LearnerRole)
	if err != nil {
		return backupSummary{}, err
	}
	if a.backupStale {
		learners = a.furthestFirst(ctx, p, learners)
	}
	last := error(failed(ExitUnavailable, "paxosctl members shows who is there", "no learner is known"))
	for i, address := range learners {
		out := &countedWriter{Writer: w}
		s, err := a.backUpFrom(ctx, p, address, out)
		if err == nil {
			return s, nil
		}
		if !lacksQuorum(last) || !errors.As(err, new(*client.Silence)) { // a silence says less than "no quorum"
			last = err
		}
		if ctx.Err() != nil || !errors.Is(err, client.ErrUnavailable) || i == len(learners)-1 {
			break
		}
		if out.bytes > 0 {
			again, ok := w.(restarter)
			if !ok {
				break
			}
			if err := again.restart(); err != nil {
				return backupSummary{}, err
			}
		}
		if sentence, _ := explain(err); a.output != "json" { // there, a line on stderr is a failure
			a.note("%s; beginning again with the learner at %s", sentence, learners[i+1])
		}
	}
	return backupSummary{}, whyNotBackedUp(last)
}

// furthestFirst sorts the addresses of learners by how much they have applied. Those that do
// not answer come last.
func (a *app) furthestFirst(ctx context.Context, p *place, learners []string) []string {
	ctx, cancel := context.WithTimeout(ctx, answerLimit)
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
	slices.SortStableFunc(list, func(a, b progress) int { return cmp.Compare(b.applied, a.applied) })
	sorted := make([]string, len(list))
	for i, l := range list {
		sorted[i] = l.address
		if l.applied == 0 && a.output != "json" {
			a.note("the learner at %s does not answer, and may have more", l.address)
		}
	}
	return sorted
}

// lacksQuorum reports whether a node has refused because too few acceptors answer.
func lacksQuorum(err error) bool {
	p, ok := errors.AsType[*client.Problem](err)
	return ok && (p.Kind() == "no-quorum" || p.Needed != nil)
}

// whyNotBackedUp adds what to do without a quorum, or about a state that was begun and did not become whole.
func whyNotBackedUp(err error) error {
	if lacksQuorum(err) {
		sentence, _ := explain(err)
		hint := "start acceptors, or take what the furthest learner has with --stale: the last writes may be missing"
		return (&failure{code: ExitUnavailable, hint: hint, err: errors.New(sentence)}).because(err)
	}
	if !errors.Is(err, client.ErrUnavailable) || errors.As(err, new(*client.Silence)) ||
		errors.As(err, new(*client.Problem)) || errors.As(err, new(*failure)) {
		return err
	}
	sentence, _ := explain(err)
	again := "take it again; paxosctl explain tells what is missing"
	return (&failure{code: ExitUnavailable, hint: again, err: errors.New(sentence)}).because(err)
}

// backUpFrom writes one backup, of the state of the learner at an address.
func (a *app) backUpFrom(ctx context.Context, p *place, learner string, out *countedWriter) (backupSummary, error) {
	begun := time.Now()
	var how []client.ReadOption
	if a.backupStale {
		how = append(how, client.Stale)
	}
	state, err := p.Snapshot(ctx, learner, how...)
	if err != nil {
		return backupSummary{}, err
	}
	defer state.Close()
	if state.Cluster.IsZero() {
		unnamed := &failure{code: ExitUnavailable, hint: "a .snapshot file in a learner's directory is a backup too",
			err: fmt.Errorf("the learner at %s does not know of which cluster its state is", learner)}
		return backupSummary{}, unnamed.because(client.ErrUnavailable) // another one may know
	}
	h := snapshot.Header{Cluster: state.Cluster, Config: state.Config, Slot: state.Applied - 1}
	counter := &kv.Counter{}
	limit := rate.NewLimiter(rate.Inf, 0)
	if a.backupRate > 0 {
		limit = rate.NewLimiter(rate.Limit(a.backupRate*1e6), mostAtOnce)
	}
	watched := &watchedState{app: a, ctx: ctx, state: state, counter: counter, limit: limit, told: begun}
	digest, err := snapshot.Write(out, h, watched)
	if err != nil {
		return backupSummary{}, err
	}
	contents, err := counter.Contents()
	if err == nil && contents.Slot != h.Slot {
		err = fmt.Errorf("its state is of slot %d", contents.Slot)
	}
	if err != nil {
		return backupSummary{}, fmt.Errorf("the learner at %s sent something else than the state of slot %d: %w",
			learner, h.Slot, err)
	}
	s := summaryOf(h, contents, digest, out.bytes)
	s.Learner, s.Millis = learner, paxos.Number(max(time.Since(begun).Milliseconds(), 1))
	return s, nil
}

// watchedState is a state that is counted while it is written, no faster than the limit says.
// A person at a terminal is told how far it is.
type watchedState struct {
	*app
	ctx     context.Context
	state   io.WriterTo
	counter *kv.Counter
	limit   *rate.Limiter
	bytes   int64
	told    time.Time
}

// mostAtOnce is how many bytes are written without a pause: others wait for so long.
const mostAtOnce = 128 << 10

// WriteTo implements io.WriterTo.
func (s *watchedState) WriteTo(w io.Writer) (int64, error) {
	return s.state.WriteTo(io.MultiWriter(s, w))
}

// Write implements io.Writer: it sees what is written before the backup does.
func (s *watchedState) Write(b []byte) (int, error) {
	s.bytes += int64(len(b))
	if time.Since(s.told) > tellEvery/5 && isTerminal(s.Err) && s.output != "json" {
		s.told = time.Now()
		s.note("%s so far", amount(paxos.Number(s.bytes)))
	}
	for part := range slices.Chunk(b, mostAtOnce) {
		if s.limit.WaitN(s.ctx, len(part)) != nil { // it does not begin to wait for longer than there is time
			return 0, failed(ExitUnavailable, "take a longer --timeout, or a higher --rate",
				"--timeout is too short: there were %s of the state so far", amount(paxos.Number(s.bytes)))
		}
	}
	return s.counter.Write(b)
}

// countedWriter counts bytes.
type countedWriter struct {
	io.Writer
	bytes int64
}

// Write implements io.Writer.
func (w *countedWriter) Write(b []byte) (int, error) {
	n, err := w.Writer.Write(b)
	w.bytes += int64(n)
	return n, err
}
