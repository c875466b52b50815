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

type run struct {
	*options
	root       string // what all its keys begin with
	values     valueSource
	conns      []*client.Client // each a connection that some of the workers share
	workers    []*worker
	puts, gets tally
	begin      time.Time     // of what is counted
	counted    time.Duration // how long it was
	checked    int           // keys that were read back

	mu    sync.Mutex
	lost  []lostValue // the first ones
	count int         // of lost values
	bad   error       // an error that every request would repeat
}

const (
	noteInterval     = 2 * time.Second
	cleanTimeout     = 30 * time.Second
	cleanStepTimeout = 10 * time.Second
	maxParallel      = 64
	maxFillers       = 8
)

// run runs the benchmark. It always deletes its keys, unless a value was lost: then they are evidence.
func (f *options) run(ctx context.Context, p *cli.Cluster) error {
	b := &run{options: f, root: f.prefix + strings.ToLower(rand.Text()[:8]) + "/", values: newValueSource(f.size)}
	var err error
	if b.conns, err = connect(p, f.clients); err != nil {
		return err
	}
	for _, c := range b.conns {
		defer c.Close()
	}
	for i := range f.clients {
		b.workers = append(b.workers, newWorker(b, i))
	}
	f.announce(p, b.root)
	err = b.measure(ctx)
	if b.count > 0 {
		return b.lostError()
	}
	if left := b.clean(context.WithoutCancel(ctx)); left != nil {
		if err == nil && ctx.Err() == nil {
			return left
		}
		sentence, hint := cli.Describe(left)
		f.Note("%s; %s", sentence, hint)
	}
	if ctx.Err() != nil {
		return exit.ErrInterrupted
	}
	return err
}

func (b *run) measure(ctx context.Context) error {
	if err := b.prepare(ctx); err != nil {
		return err
	}
	b.load(ctx)
	if b.bad != nil {
		return b.bad
	}
	var unread error
	if ctx.Err() == nil && b.operation != opGet {
		unread = b.readBack(ctx)
	}
	if err := b.printResult(ctx.Err() != nil); err != nil {
		return err
	}
	last := b.lastError()
	if last != nil {
		b.Note("the last error: %s", cli.Sentence(last))
	}
	switch {
	case ctx.Err() != nil || b.count > 0:
		return nil
	case last != nil && b.puts.count+b.gets.count == 0:
		return benchFailed(last, "nothing was done in %v", b.counted)
	case unread != nil:
		return benchFailed(unread, "what was acknowledged could not be read back")
	}
	return nil
}

func benchFailed(because error, format string, args ...any) error {
	f := &exit.Error{Code: cli.ExitCode(because), Hint: "paxosctl explain says why",
		Err: fmt.Errorf("%s: %s", fmt.Sprintf(format, args...), cli.Sentence(because))}
	return f.Because(because)
}

// prepare writes all keys if reads follow. Otherwise it writes one, to check that the cluster accepts it.
func (b *run) prepare(ctx context.Context) error {
	if b.operation == opPut {
		_, err := b.workers[0].put(ctx, 0)
		return err
	}
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(maxFillers) // large transactions: more at once would only wait for one another
	for _, w := range b.workers {
		g.Go(func() error { return w.fill(ctx) })
	}
	return g.Wait()
}

func (b *run) load(ctx context.Context) {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	b.begin = time.Now().Add(WarmUp)
	end := b.begin.Add(b.length)
	b.puts.begin(b.begin, end)
	b.gets.begin(b.begin, end)
	var all, telling sync.WaitGroup
	for _, w := range b.workers {
		all.Go(func() {
			if err := w.work(ctx, end); err != nil {
				b.mu.Lock()
				b.bad = err
				b.mu.Unlock()
				stop()
			}
		})
	}
	over := make(chan struct{})
	telling.Go(func() { b.showProgress(over) })
	all.Wait()
	close(over)
	telling.Wait()
	b.counted = min(max(time.Since(b.begin), 0), b.length)
}

func (b *run) showProgress(over <-chan struct{}) {
	if !b.verbose && !cli.IsTerminal(b.Err) {
		return
	}
	ticker := time.NewTicker(noteInterval)
	defer ticker.Stop()
	before := 0
	for {
		select {
		case <-over:
			return
		case <-ticker.C:
		}
		done, errs := b.puts.progress()
		more, others := b.gets.progress()
		done, errs = done+more, errs+others
		b.Note("%v: %.0f op/s, %s", time.Since(b.begin).Round(time.Second), float64(done-before)/noteInterval.Seconds(),
			human.Count(errs, "error"))
		before = done
	}
}

func (b *run) recordLost(l lostValue) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.count++
	if len(b.lost) < maxLostShown {
		b.lost = append(b.lost, l)
	}
}

func (b *run) lostError() error {
	return exit.Errorf(exit.Failure, "the keys were kept as evidence: paxosctl audit checks the protocol; paxosctl "+
		"del --prefix "+human.Quote(b.root)+" deletes it",
		"%s lost: %v", human.Count(b.count, "acknowledged value"), b.lost[0])
}

// readBack reads an even sample of the acknowledged keys.
func (b *run) readBack(ctx context.Context) error {
	known := 0
	for _, w := range b.workers {
		known += len(w.acked)
	}
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(maxParallel)
	want, seen := min(known, maxReadBack), 0
	for _, w := range b.workers {
		for n := range w.acked {
			if seen++; seen*want/known == (seen-1)*want/known {
				continue
			}
			b.checked++
			g.Go(func() error {
				_, err := w.get(ctx, n, client.Linearizable)
				return err
			})
		}
	}
	err := g.Wait()
	if err != nil {
		b.checked = 0
	}
	return err
}

// clean deletes the keys. It first burns writes with an unknown outcome, which could arrive later.
func (b *run) clean(ctx context.Context) error {
	if b.keep {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, cleanTimeout)
	defer cancel()
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(maxParallel)
	for _, w := range b.workers {
		if len(w.acked)+len(w.uncertain) > 0 {
			g.Go(func() error { return w.clean(ctx) })
		}
	}
	if err := g.Wait(); err != nil {
		return exit.Errorf(cli.ExitCode(err), "paxosctl del --prefix "+human.Quote(b.root)+" deletes it",
			"what was written below %s is not all deleted: %s", b.root, cli.Sentence(err))
	}
	return nil
}

func (b *run) lastError() error { return errors.Join(b.puts.last, b.gets.last) }

// connect returns clients that each prefer another endpoint. On Kubernetes it returns one.
func connect(p *cli.Cluster, users int) (list []*client.Client, err error) {
	n := min(max(len(p.Endpoints), (users+perConnection-1)/perConnection), users)
	if p.Kube != nil {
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
