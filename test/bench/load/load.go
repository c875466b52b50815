package load

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"paxos/internal/base/quantile"
	"paxos/test/bench/system"
)

// Op is what users ask for.
type Op string

// What users can ask for.
const (
	Put   Op = "put"
	Get   Op = "get"   // linearizable
	Batch Op = "batch" // BatchSize puts in one request; each counts

	ConditionalPut Op = "conditional-put" // see system.ConditionalPutter
)

// BatchSize is how many puts a batch has.
const BatchSize = 64

// fillBytes bounds the values in a batch of Fill. etcd cuts its log after a number of requests, so with a few very
// large ones it would keep all of them in memory, and replay them at a start.
const fillBytes = 100_000

// Spec is a load.
type Spec struct {
	Op    Op
	Users int
	Size  int // bytes of a value
	Keys  int // of each user
	// Groups is how many groups of users are also counted apart; user n is in group n mod Groups. It may be 0.
	Groups int
	// Warmup is not counted; then come that many intervals of Interval.
	Warmup    time.Duration
	Interval  time.Duration
	Intervals int
	// Ops is how many operations must be acknowledged: the intervals go on until then,
	// up to twice as many. 0: they do not.
	Ops int64
	// Rate is how many operations a second are begun, over all users; 0 is a closed
	// loop. What is begun late, since all users are busy, counts its delay.
	Rate float64
	// Patience is how long a user tries one operation, again and again if it fails at
	// once; 0: once, for as long as its way takes.
	Patience time.Duration
	// Acked, if there is one, is told when each operation was acknowledged, in
	// whatever goroutine.
	Acked func(at time.Time)
	// Interrupting lets the users interrupt the servers, whose processors they use
	// too, whenever one of them has an answer; else they work in batches.
	Interrupting bool
	// Sample is how many keys are read back afterwards: all of them, if there are
	// not more.
	Sample int
}

// Moments are called at the borders of what is counted.
type Moments struct {
	Begin, End func() error
}

// Outcome is what came of a load, in its counted time.
type Outcome struct {
	Rates   []float64 // operations a second, of each interval
	Ops     int64     // acknowledged
	Seconds float64
	Latency *quantile.Histogram
	Errors  map[string]int64    // by kind
	Refused *quantile.Histogram // how long those took that went wrong
	// Checked is how many keys were read back.
	Checked int
	Groups  []Group
}

// Group is the part of an Outcome that one group of users had.
type Group struct {
	Ops     int64
	Latency quantile.Histogram
}

// Rate is the median of the intervals.
func (o Outcome) Rate() float64 {
	if len(o.Rates) == 0 {
		return 0
	}
	sorted := slices.Sorted(slices.Values(o.Rates))
	return (sorted[(len(sorted)-1)/2] + sorted[len(sorted)/2]) / 2
}

// Failed is the part of all operations that went wrong.
func (o Outcome) Failed() float64 {
	var n int64
	for _, m := range o.Errors {
		n += m
	}
	if n+o.Ops == 0 {
		return 0
	}
	return float64(n) / float64(n+o.Ops)
}

// Crowd is the users of one cluster, with what each of them remembers.
type Crowd struct {
	spec    Spec
	values  Values
	workers []*worker
	tally   *tally // of this Run
	pace    *pace
	lone    bool    // all workers share one user
	witness *worker // nil if there is none
}

// NewCrowd makes the users.
func NewCrowd(spec Spec, way system.Way) (*Crowd, error) {
	if spec.Users < 1 || spec.Keys < 1 || spec.Interval <= 0 || spec.Intervals < 1 {
		return nil, fmt.Errorf("a load needs users, keys and intervals: %+v", spec)
	}
	if spec.Op == Batch && spec.Keys < BatchSize {
		return nil, fmt.Errorf("batches of %d need as many keys a user, not %d", BatchSize, spec.Keys)
	}
	c := &Crowd{spec: spec, values: NewValues(spec.Size)}
	for i := range spec.Users {
		user, err := way.User(i)
		if err != nil {
			return nil, fmt.Errorf("user %d: %w", i, err)
		}
		c.workers = append(c.workers, newWorker(i, user, c))
	}
	// The next worker's user reads back, and has nothing else to do by then.
	for i, w := range c.workers {
		w.reader = c.workers[(i+1)%len(c.workers)].user
		if spec.Users == 1 {
			var err error
			if w.reader, err = way.User(i + 1); err != nil {
				return nil, fmt.Errorf("user %d: %w", i+1, err)
			}
		}
	}
	if spec.Op == Get {
		c.witness = newWorker(spec.Users, nil, c)
		for n, user := range []*system.User{&c.witness.user, &c.witness.reader} {
			var err error
			if *user, err = way.User(spec.Users + n); err != nil {
				return nil, fmt.Errorf("the witness: %w", err)
			}
		}
	}
	return c, nil
}

// all lets every worker do its part at once.
func (c *Crowd) all(do func(*worker) error) error {
	errs := make([]error, len(c.workers))
	if c.lone {
		for i, w := range c.workers {
			errs[i] = do(w)
		}
		return firstOf(errs)
	}
	var running sync.WaitGroup
	for i, w := range c.workers {
		running.Go(func() { errs[i] = do(w) })
	}
	running.Wait()
	return firstOf(errs)
}

// firstOf is the first error, and how many there were: of 512 users, all often
// say the same.
func firstOf(errs []error) error {
	errs = slices.DeleteFunc(errs, func(err error) bool { return err == nil })
	switch len(errs) {
	case 0:
		return nil
	case 1:
		return errs[0]
	}
	return fmt.Errorf("%w (and %d more)", errs[0], len(errs)-1)
}

// fillers is how many users write at once what will be read: of more, each would wait
// for the large values of all others, longer than its patience is.
const fillers = 64

// Fill writes every key once: for loads that read.
func (c *Crowd) Fill(ctx context.Context) error {
	turns := make(chan struct{}, fillers)
	return c.all(func(w *worker) error {
		turns <- struct{}{}
		defer func() { <-turns }()
		return w.fill(ctx)
	})
}

// Run drives the load. The users stop when the counted time is over, or ctx ends.
func (c *Crowd) Run(ctx context.Context, at Moments) (Outcome, error) {
	counted := c.spec.Interval * time.Duration(c.spec.Intervals)
	var stop atomic.Bool
	begin := time.Now().Add(c.spec.Warmup)
	c.tally = newTally(c.spec, begin)
	if c.spec.Rate > 0 {
		c.pace = newPace(c.spec.Rate, time.Now())
	}
	if !c.spec.Interrupting && hasDefaultPolicy(os.Getpid()) { // a policy of whoever runs the bench stays
		if setBatchPolicy(os.Getpid(), true) == nil {
			defer func() { _ = setBatchPolicy(os.Getpid(), false) }()
		}
	}
	var running sync.WaitGroup
	asking, give := context.WithCancelCause(ctx)
	defer give(nil)
	for _, w := range c.workers {
		running.Go(func() { w.run(asking, &stop) })
	}
	if c.witness != nil {
		running.Go(func() { c.witness.testify(asking, &stop) })
	}
	err := errors.Join(Wait(ctx, c.spec.Warmup), call(at.Begin), c.count(ctx, begin), call(at.End))
	stop.Store(true)
	late := time.AfterFunc(patience, func() { give(errNoAnswer) })
	running.Wait()
	late.Stop()
	var wrong []error
	for _, w := range c.workers {
		wrong = append(wrong, w.wrong)
	}
	if c.witness != nil {
		wrong = append(wrong, c.witness.wrong)
		if c.witness.seen == 0 && counted > patience/5 && ctx.Err() == nil {
			wrong = append(wrong, errors.New("the witness never read what it had written"))
		}
	}
	return c.tally.outcome(), errors.Join(err, firstOf(wrong))
}

// count waits for the end of the counted time, which begins at begin.
func (c *Crowd) count(ctx context.Context, begin time.Time) error {
	for n := c.spec.Intervals; ; n++ {
		if err := Wait(ctx, time.Until(begin.Add(time.Duration(n)*c.spec.Interval))); err != nil ||
			c.tally.enough(n, c.spec) {
			return err
		}
	}
}

func call(f func() error) error {
	if f == nil {
		return nil
	}
	return f()
}

// Wait waits so long, or until ctx ends.
func Wait(ctx context.Context, d time.Duration) error {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-timer.C:
		return nil
	}
}

// Check reads back what was acknowledged. It gives how many keys it looked at;
// an error names what is missing or older than it may be.
func (c *Crowd) Check(ctx context.Context) (int, error) {
	var looked atomic.Int64
	most := max((c.spec.Sample+len(c.workers)-1)/len(c.workers), 1)
	err := c.all(func(w *worker) error {
		n, err := w.check(ctx, most)
		looked.Add(int64(n))
		return err
	})
	return int(looked.Load()), err
}
