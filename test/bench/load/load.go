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

// Op is the operation that users perform.
type Op string

// These are the operations.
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
	// Warmup is not counted. The counted intervals, each of length Interval, follow it.
	Warmup    time.Duration
	Interval  time.Duration
	Intervals int
	// Ops is how many operations must be acknowledged. The load adds intervals until then, up to twice as many; 0 adds
	// none.
	Ops int64
	// Rate is how many operations all users together begin per second; 0 means a closed loop. If all users are busy, an
	// operation begins late, and the delay is part of its latency.
	Rate float64
	// Patience is how long a user retries one operation. With 0 it tries once, within the time limit of its system.Way.
	Patience time.Duration
	// Acked, if not nil, is called with the time of each acknowledgement, from any goroutine.
	Acked func(at time.Time)
	// Interrupting lets a user that has an answer preempt the servers, whose processors it shares. Otherwise users are
	// scheduled as batch work.
	Interrupting bool
	// Sample is how many keys are read back afterwards: all of them, if there are
	// not more.
	Sample int
}

// Moments are called at the start and the end of the counted time.
type Moments struct {
	Begin, End func() error
}

// Outcome is the result of a load in its counted time.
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

// Failed returns the fraction of operations that failed.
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

// Crowd is the users of one cluster, each with a record of its writes.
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
	// The next worker's user does the reading back, when it is otherwise idle.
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

// firstOf returns the first error and the number of errors, because 512 users often all report the same one.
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

// fillers is how many users fill the store at once. With more, each would time out behind the others' large values.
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

// Wait waits for a duration, or until ctx ends.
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

// Check reads back the acknowledged writes, and returns how many keys it read. An error names a missing or stale value.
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
