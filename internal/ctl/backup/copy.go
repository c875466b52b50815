package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"paxos/client"
	"paxos/client/api"
	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/internal/base/silence"
	"paxos/internal/cluster/diagnose"
	"paxos/internal/ctl/cli"
	"paxos/internal/disk/snapshot"
	"paxos/internal/wire/nodeclient"
	"paxos/paxos"
)

const (
	// minRate is the lowest default rate, in MB a second. On two shared cores it lowers the write rate by less than a
	// tenth.
	minRate = 10
	// targetDuration is how long the copy of a large store takes, unless --rate is given.
	targetDuration = 15 * time.Minute
)

// destination is where a backup is written.
type destination struct {
	// begin starts the output, and discards anything written before. size is an estimate, or 0.
	begin func(h snapshot.Header, size int64) (io.Writer, error)
	// isStream means that begin can be called only once.
	isStream bool
	// mayStall means that a write may block for minutes, while a request to a bucket is repeated.
	mayStall bool
}

func errNoLearner() error {
	return exit.Errorf(exit.Unavailable, "paxosctl members lists the nodes", "no learner is known")
}

// bytesPerSecond returns the limit for a store of some size.
func (b *backupCmd) bytesPerSecond(size int64) rate.Limit {
	switch {
	case b.autoRate:
		return rate.Limit(max(minRate*1e6, float64(size)/targetDuration.Seconds()))
	case b.rate == 0:
		return rate.Inf
	}
	return rate.Limit(b.rate * 1e6)
}

// estimateSize estimates the size of a backup from a learner. It returns 0 if that is unknown.
func estimateSize(ctx context.Context, p *cli.Cluster, learner string) int64 {
	ctx, cancel := context.WithTimeout(ctx, 2*p.AnswerTimeout())
	defer cancel()
	if h, err := p.Nodes.Health(ctx, learner); err == nil && h.Limits != nil {
		return int64(max(h.Limits.UsedBytes, h.Limits.DiskUsedBytes))
	}
	return 0
}

// backUp writes one backup.
func (b *backupCmd) backUp(ctx context.Context, p *cli.Cluster, to destination) (Summary, error) {
	learners, err := b.AddressesOf(ctx, p, paxos.LearnerRole)
	if err != nil {
		return Summary{}, err
	}
	if b.stale {
		learners = b.furthestFirst(ctx, p, learners)
	}
	return b.backUpFromAny(ctx, p, learners, to)
}

// backUpFromAny tries one learner after another, as long as the destination can be restarted.
func (b *backupCmd) backUpFromAny(ctx context.Context, p *cli.Cluster, learners []string, to destination) (Summary,
	error) {
	var last error
	for i, address := range learners {
		out := &countedWriter{destination: to}
		s, err := b.backUpFrom(ctx, p, address, out)
		if err == nil {
			return s, nil
		}
		problem, _ := errors.AsType[*client.Problem](err)
		isStranger := problem != nil && problem.Kind() == "wrong-cluster"
		absent := isStranger || errors.As(err, new(*client.Silence))
		if !cli.LacksQuorum(last) || !absent { // keep a "no quorum" error, which says more
			last = silence.Pick(err, last)
		}
		if ctx.Err() != nil || !absent && !errors.Is(err, client.ErrUnavailable) || i == len(learners)-1 {
			break
		}
		if out.Writer != nil && to.isStream {
			break
		}
		b.Inform("%s; beginning again with the learner at %s", cli.Sentence(err), learners[i+1])
	}
	return Summary{}, backupError(cmp.Or(last, errNoLearner()))
}

// furthestFirst sorts learners by how much they have applied, silent ones last.
func (b *backupCmd) furthestFirst(ctx context.Context, p *cli.Cluster, learners []string) []string {
	ctx, cancel := context.WithTimeout(ctx, diagnose.AnswerTimeout)
	defer cancel()
	type progress struct {
		address  string
		id       paxos.NodeID
		applied  paxos.Slot // 0 if the learner does not answer
		caughtUp bool
	}
	list := make([]progress, len(learners))
	var asking sync.WaitGroup
	for i, address := range learners {
		asking.Go(func() {
			health, _ := p.Nodes.Health(ctx, address) // an unhealthy learner reports its state too
			state, _ := api.DecodeRoleState(health.State)
			list[i] = progress{address, health.Node, state.Applied, state.CaughtUp}
		})
	}
	asking.Wait()
	slices.SortStableFunc(list, func(x, y progress) int { return cmp.Compare(y.applied, x.applied) })
	sorted := make([]string, len(list))
	for i, l := range list {
		sorted[i] = l.address
		if l.applied == 0 {
			b.Inform("the learner at %s does not answer, and may have newer data", l.address)
		} else if i == 0 && !b.IsJSON() {
			b.WarnIfNotCaughtUp(client.Freshness{NotCaughtUp: !l.caughtUp, Learner: l.id})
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

// backUpFrom copies one learner's state to out, and checks that it is the state of the announced slot.
func (b *backupCmd) backUpFrom(ctx context.Context, p *cli.Cluster, learner string, out *countedWriter) (Summary,
	error) {
	begun := time.Now()
	size := estimateSize(ctx, p, learner)
	state, err := p.Nodes.Snapshot(ctx, learner, nodeclient.SnapshotOptions{IsStale: b.stale, MayStall: out.mayStall})
	if err != nil {
		return Summary{}, err
	}
	defer state.Close()
	if state.Cluster.IsZero() {
		unnamed := &exit.Error{Code: exit.Unavailable,
			Hint: "paxosctl restore also takes a copy of a stopped learner's directory",
			Err:  fmt.Errorf("the learner at %s does not know which cluster its state belongs to", learner)}
		return Summary{}, unnamed.Because(client.ErrUnavailable) // another learner may know
	}
	h := snapshot.Header{Cluster: state.Cluster, Config: state.Config, Slot: state.Applied - 1}
	if out.Writer, err = out.begin(h, size); err != nil {
		return Summary{}, err
	}
	counter, limit := &stateCounter{}, rate.NewLimiter(b.bytesPerSecond(size), maxBurst)
	throttled := &throttledState{Printer: &b.Printer, ctx: ctx, state: state, counter: counter, limit: limit,
		lastPrinted: begun}
	digest, err := snapshot.Write(out, h, throttled)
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
	ctx         context.Context
	state       io.WriterTo
	counter     *stateCounter
	limit       *rate.Limiter
	bytes       int64
	lastPrinted time.Time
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
	if since := time.Since(s.lastPrinted); since > time.Minute || since > 2*time.Second && cli.IsTerminal(s.Err) {
		s.lastPrinted = time.Now()
		s.Inform("%s so far", human.Bytes(paxos.Number(s.bytes)))
	}
	for part := range slices.Chunk(b, maxBurst) {
		if s.limit.WaitN(s.ctx, len(part)) != nil { // fails early if the deadline is too near
			return 0, s.timeoutError()
		}
	}
	return s.counter.Write(b)
}

// countedWriter counts the bytes written to a destination.
type countedWriter struct {
	destination
	io.Writer // nil before begin
	bytes     int64
}

func (w *countedWriter) Write(b []byte) (int, error) {
	n, err := w.Writer.Write(b)
	w.bytes += int64(n)
	return n, err
}
