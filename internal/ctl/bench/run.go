package bench

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"paxos/client"
	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/internal/ctl/cli"
)

// benchmark is the state of one run of paxosctl bench.
type benchmark struct {
	*options
	keyPrefix     string // the prefix of all its keys
	values        valueSource
	conns         []*client.Client // each is shared by several workers
	workers       []*worker
	puts, gets    tally
	measureStart  time.Time     // the end of the warm-up
	measured      time.Duration // the length of the measurement
	readBackCount int           // keys that were read back

	mu        sync.Mutex
	lost      []lostValue // at most maxLostShown
	lostCount int         // all lost values
	fatalErr  error       // an error that every request would repeat
}

const (
	noteInterval     = 2 * time.Second
	cleanTimeout     = 30 * time.Second
	cleanStepTimeout = 10 * time.Second
	maxParallel      = 64
	maxParallelFills = 8
)

// run runs the benchmark. It always deletes its keys, unless a value was lost: then they are evidence.
func (opts *options) run(ctx context.Context, p *cli.Cluster) error {
	b := &benchmark{options: opts, keyPrefix: opts.prefix + strings.ToLower(rand.Text()[:8]) + "/",
		values: newValueSource(opts.size)}
	var err error
	if b.conns, err = connect(p, opts.clients); err != nil {
		return err
	}
	for _, c := range b.conns {
		defer c.Close()
	}
	for i := range opts.clients {
		b.workers = append(b.workers, newWorker(b, i))
	}
	opts.announce(p, b.keyPrefix)
	err = b.measure(ctx)
	if b.lostCount > 0 {
		return b.lostError()
	}
	if cleanErr := b.deleteKeys(context.WithoutCancel(ctx)); cleanErr != nil {
		if err == nil && ctx.Err() == nil {
			return cleanErr
		}
		sentence, hint := cli.Describe(cleanErr)
		opts.Note("%s; %s", sentence, hint)
	}
	if ctx.Err() != nil {
		return exit.ErrInterrupted
	}
	return err
}

// measure runs the load, reads a sample of the keys back, and prints the result.
func (b *benchmark) measure(ctx context.Context) error {
	if err := b.prepare(ctx); err != nil {
		return err
	}
	b.runLoad(ctx)
	if b.fatalErr != nil {
		return b.fatalErr
	}
	var readErr error
	if ctx.Err() == nil && b.operation != opGet {
		readErr = b.readBack(ctx)
	}
	if err := b.printResult(ctx.Err() != nil); err != nil {
		return err
	}
	last := b.lastError()
	if last != nil {
		b.Note("the last error: %s", cli.Sentence(last))
	}
	switch {
	case ctx.Err() != nil || b.lostCount > 0:
		return nil
	case last != nil && b.puts.count+b.gets.count == 0:
		return benchFailed(last, "nothing was done in %v", b.measured)
	case readErr != nil:
		return benchFailed(readErr, "what was acknowledged could not be read back")
	}
	return nil
}

func benchFailed(cause error, format string, args ...any) error {
	failure := &exit.Error{Code: cli.ExitCode(cause), Hint: "paxosctl explain says why",
		Err: fmt.Errorf("%s: %s", fmt.Sprintf(format, args...), cli.Sentence(cause))}
	return failure.Because(cause)
}

// prepare writes all keys if reads follow. Otherwise it writes one, to check that the cluster accepts it.
func (b *benchmark) prepare(ctx context.Context) error {
	if b.operation == opPut {
		_, err := b.workers[0].put(ctx, 0)
		return err
	}
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(maxParallelFills) // large transactions: more at once would only wait for one another
	for _, w := range b.workers {
		g.Go(func() error { return w.fill(ctx) })
	}
	return g.Wait()
}

func (b *benchmark) runLoad(ctx context.Context) {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	b.measureStart = time.Now().Add(WarmUp)
	end := b.measureStart.Add(b.duration)
	b.puts.setWindow(b.measureStart, end)
	b.gets.setWindow(b.measureStart, end)
	var workers, progress sync.WaitGroup
	for _, w := range b.workers {
		workers.Go(func() {
			if err := w.work(ctx, end); err != nil {
				b.mu.Lock()
				b.fatalErr = err
				b.mu.Unlock()
				stop()
			}
		})
	}
	finished := make(chan struct{})
	progress.Go(func() { b.showProgress(finished) })
	workers.Wait()
	close(finished)
	progress.Wait()
	b.measured = min(max(time.Since(b.measureStart), 0), b.duration)
}

func (b *benchmark) showProgress(finished <-chan struct{}) {
	if !b.verbose && !cli.IsTerminal(b.Err) {
		return
	}
	ticker := time.NewTicker(noteInterval)
	defer ticker.Stop()
	before := 0
	for {
		select {
		case <-finished:
			return
		case <-ticker.C:
		}
		done, errs := b.puts.progress()
		getsDone, getErrs := b.gets.progress()
		done, errs = done+getsDone, errs+getErrs
		b.Note("%v: %.0f op/s, %s", time.Since(b.measureStart).Round(time.Second),
			float64(done-before)/noteInterval.Seconds(),
			human.Count(errs, "error"))
		before = done
	}
}

func (b *benchmark) recordLost(l lostValue) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.lostCount++
	if len(b.lost) < maxLostShown {
		b.lost = append(b.lost, l)
	}
}

func (b *benchmark) lostError() error {
	return exit.Errorf(exit.Failure, "the keys were kept as evidence: paxosctl audit checks the protocol; paxosctl "+
		"del --prefix "+human.Quote(b.keyPrefix)+" deletes it",
		"%s lost: %v", human.Count(b.lostCount, "acknowledged value"), b.lost[0])
}

// readBack reads an evenly spaced sample of the acknowledged keys, to check that no value is lost.
func (b *benchmark) readBack(ctx context.Context) error {
	known := 0
	for _, w := range b.workers {
		known += len(w.acked)
	}
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(maxParallel)
	want, seen := min(known, maxReadBack), 0
	for _, w := range b.workers {
		// Select want of the known keys: take a key whenever seen*want/known reaches the next integer.
		for n := range w.acked {
			if seen++; seen*want/known == (seen-1)*want/known {
				continue
			}
			b.readBackCount++
			g.Go(func() error {
				_, err := w.get(ctx, n, client.Linearizable)
				return err
			})
		}
	}
	err := g.Wait()
	if err != nil {
		b.readBackCount = 0
	}
	return err
}

// deleteKeys deletes the keys. It first burns writes with an unknown outcome, which could arrive later.
func (b *benchmark) deleteKeys(ctx context.Context) error {
	if b.keep {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, cleanTimeout)
	defer cancel()
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(maxParallel)
	for _, w := range b.workers {
		if len(w.acked)+len(w.uncertain) > 0 {
			g.Go(func() error { return w.deleteKeys(ctx) })
		}
	}
	if err := g.Wait(); err != nil {
		return exit.Errorf(cli.ExitCode(err), "paxosctl del --prefix "+human.Quote(b.keyPrefix)+" deletes it",
			"what was written below %s is not all deleted: %s", b.keyPrefix, cli.Sentence(err))
	}
	return nil
}

func (b *benchmark) lastError() error { return errors.Join(b.puts.lastErr, b.gets.lastErr) }

// connect returns the clients that the workers share. Each prefers a different endpoint. On Kubernetes it returns one.
func connect(p *cli.Cluster, workers int) (list []*client.Client, err error) {
	n := min(max(len(p.Endpoints), (workers+workersPerConn-1)/workersPerConn), workers)
	if p.IsProxied() {
		n = 1
	}
	for i := range n {
		first := i % len(p.Endpoints)
		c, err := p.ClientFor(append(slices.Clone(p.Endpoints[first:]), p.Endpoints[:first]...))
		if err != nil {
			return nil, err
		}
		list = append(list, c)
	}
	return list, nil
}
