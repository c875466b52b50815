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
	Batch Op = "batch" // BatchSize puts in one request; each put counts as an operation

	ConditionalPut Op = "conditional-put" // see system.ConditionalPutter
)

// BatchSize is how many puts a batch has.
const BatchSize = 64

// fillBytes bounds the bytes of values in one batch of Fill. etcd truncates its log after a number of requests, so with
// a few very large requests it would keep all of them in memory, and replay them at a start.
const fillBytes = 100_000

// Spec describes a load. A user is one client, which sends one request at a time. The counted time is the time after
// the warm-up, in which operations are measured.
type Spec struct {
	Op    Op
	Users int
	Size  int // bytes of a value
	Keys  int // number of keys per user
	// Groups is the number of user groups that are also counted separately; user n is in group n mod Groups. It may be
	// 0.
	Groups int
	// Warmup is not counted. The counted intervals, each of length Interval, follow it.
	Warmup    time.Duration
	Interval  time.Duration
	Intervals int
	// Ops is how many operations must be acknowledged. The load adds intervals until then, up to twice Intervals in
	// all. With 0 it adds none.
	Ops int64
	// Rate is how many operations all users together begin per second; 0 means a closed loop. If all users are busy, an
	// operation begins late, and the delay is part of its latency.
	Rate float64
	// RetryFor is how long a user retries one operation. With 0 it tries once, within its connection's time limit.
	RetryFor time.Duration
	// OnAck, if not nil, is called with the time of each acknowledgement, from any goroutine.
	OnAck func(at time.Time)
	// PreemptServers lets a user that has received a response preempt the servers, whose processors it shares.
	// Otherwise users run under SCHED_BATCH.
	PreemptServers bool
	// Sample is the maximum number of keys that are read back afterwards.
	Sample int
}

// Hooks holds optional functions that are called at the start and the end of the counted time.
type Hooks struct {
	Begin, End func() error
}

// Outcome is the result of a load in its counted time.
type Outcome struct {
	Rates         []float64 // operations a second, of each interval
	Ops           int64     // acknowledged
	Seconds       float64
	Latency       *quantile.Histogram
	Errors        map[string]int64    // by kind
	FailedLatency *quantile.Histogram // latencies of the failed operations
	// Checked is how many keys were read back.
	Checked int
	Groups  []Group
}

// Group is the part of an Outcome that belongs to one group of users.
type Group struct {
	Ops     int64
	Latency quantile.Histogram
}

// Rate returns the median rate of the intervals.
func (o Outcome) Rate() float64 {
	if len(o.Rates) == 0 {
		return 0
	}
	sorted := slices.Sorted(slices.Values(o.Rates))
	return (sorted[(len(sorted)-1)/2] + sorted[len(sorted)/2]) / 2
}

// FailedFraction returns the fraction of operations that failed.
func (o Outcome) FailedFraction() float64 {
	var n int64
	for _, m := range o.Errors {
		n += m
	}
	if n+o.Ops == 0 {
		return 0
	}
	return float64(n) / float64(n+o.Ops)
}

// UserPool is the set of users that load one cluster. A worker drives each user, and records its writes.
type UserPool struct {
	spec    Spec
	values  Values
	workers []*worker
	tally   *tally // counts the operations of the current Run
	pacer   *pacer
	// sharesOneUser is set by UseSurvivingUser after a server was killed. All workers then use the same user, one that
	// still reaches a server, so they must run one at a time.
	sharesOneUser bool
	witness       *worker // writes during a read-only load, to expose stale reads; otherwise nil
}

// NewUserPool connects the users of a load.
func NewUserPool(spec Spec, connector system.Connector) (*UserPool, error) {
	if spec.Users < 1 || spec.Keys < 1 || spec.Interval <= 0 || spec.Intervals < 1 {
		return nil, fmt.Errorf("a load needs users, keys and intervals: %+v", spec)
	}
	if spec.Op == Batch && spec.Keys < BatchSize {
		return nil, fmt.Errorf("batches of %d need as many keys a user, not %d", BatchSize, spec.Keys)
	}
	c := &UserPool{spec: spec, values: NewValues(spec.Size)}
	for i := range spec.Users {
		user, err := connector.User(i)
		if err != nil {
			return nil, fmt.Errorf("user %d: %w", i, err)
		}
		c.workers = append(c.workers, newWorker(i, user, c))
	}
	// Each worker reads back through the next worker's user, which is idle at that time.
	for i, w := range c.workers {
		w.reader = c.workers[(i+1)%len(c.workers)].user
		if spec.Users == 1 {
			var err error
			if w.reader, err = connector.User(i + 1); err != nil {
				return nil, fmt.Errorf("user %d: %w", i+1, err)
			}
		}
	}
	if spec.Op == Get {
		c.witness = newWorker(spec.Users, nil, c)
		for n, user := range []*system.User{&c.witness.user, &c.witness.reader} {
			var err error
			if *user, err = connector.User(spec.Users + n); err != nil {
				return nil, fmt.Errorf("the witness: %w", err)
			}
		}
	}
	return c, nil
}

// forEachWorker calls do for every worker, concurrently unless they share one user.
func (c *UserPool) forEachWorker(do func(*worker) error) error {
	errs := make([]error, len(c.workers))
	if c.sharesOneUser {
		for i, w := range c.workers {
			errs[i] = do(w)
		}
		return summarizeErrors(errs)
	}
	var running sync.WaitGroup
	for i, w := range c.workers {
		running.Go(func() { errs[i] = do(w) })
	}
	running.Wait()
	return summarizeErrors(errs)
}

// summarizeErrors returns the first error and the number of errors, because 512 users often all report the same one.
func summarizeErrors(errs []error) error {
	errs = slices.DeleteFunc(errs, func(err error) bool { return err == nil })
	switch len(errs) {
	case 0:
		return nil
	case 1:
		return errs[0]
	}
	return fmt.Errorf("%w (and %d more)", errs[0], len(errs)-1)
}

// maxFillers is how many users fill the store at once. With more, each would time out behind the others' large values.
const maxFillers = 64

// Fill writes every key once, to prepare a load that reads.
func (c *UserPool) Fill(ctx context.Context) error {
	semaphore := make(chan struct{}, maxFillers)
	return c.forEachWorker(func(w *worker) error {
		semaphore <- struct{}{}
		defer func() { <-semaphore }()
		return w.fill(ctx)
	})
}

// Run drives the load. The users stop when the counted time is over, or ctx ends. Requests that are still open get
// retryTimeout to finish. The error includes the wrong answers that workers have seen.
func (c *UserPool) Run(ctx context.Context, hooks Hooks) (Outcome, error) {
	counted := c.spec.Interval * time.Duration(c.spec.Intervals)
	var stop atomic.Bool
	begin := time.Now().Add(c.spec.Warmup)
	c.tally = newTally(c.spec, begin)
	if c.spec.Rate > 0 {
		c.pacer = newPacer(c.spec.Rate, time.Now())
	}
	if !c.spec.PreemptServers && hasDefaultPolicy(os.Getpid()) { // keep a policy that the bench was started with
		if setBatchPolicy(os.Getpid(), true) == nil {
			defer func() { _ = setBatchPolicy(os.Getpid(), false) }()
		}
	}
	var running sync.WaitGroup
	requestCtx, cancelRequests := context.WithCancelCause(ctx)
	defer cancelRequests(nil)
	for _, w := range c.workers {
		running.Go(func() { w.run(requestCtx, &stop) })
	}
	if c.witness != nil {
		running.Go(func() { c.witness.runWitness(requestCtx, &stop) })
	}
	err := errors.Join(Wait(ctx, c.spec.Warmup), callIfSet(hooks.Begin), c.awaitCountedTime(ctx, begin),
		callIfSet(hooks.End))
	stop.Store(true)
	giveUp := time.AfterFunc(retryTimeout, func() { cancelRequests(errNoAnswer) })
	running.Wait()
	giveUp.Stop()
	var violations []error
	for _, w := range c.workers {
		violations = append(violations, w.violation)
	}
	if c.witness != nil {
		violations = append(violations, c.witness.violation)
		if c.witness.verifiedReads == 0 && counted > retryTimeout/5 && ctx.Err() == nil {
			violations = append(violations, errors.New("the witness never read what it had written"))
		}
	}
	return c.tally.outcome(), errors.Join(err, summarizeErrors(violations))
}

// awaitCountedTime waits for the end of the counted time, which starts at begin.
func (c *UserPool) awaitCountedTime(ctx context.Context, begin time.Time) error {
	for n := c.spec.Intervals; ; n++ {
		if err := Wait(ctx, time.Until(begin.Add(time.Duration(n)*c.spec.Interval))); err != nil ||
			c.tally.finishIfEnough(n, c.spec) {
			return err
		}
	}
}

func callIfSet(f func() error) error {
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
func (c *UserPool) Check(ctx context.Context) (int, error) {
	var checked atomic.Int64
	perWorker := max((c.spec.Sample+len(c.workers)-1)/len(c.workers), 1)
	err := c.forEachWorker(func(w *worker) error {
		n, err := w.readBack(ctx, perWorker)
		checked.Add(int64(n))
		return err
	})
	return int(checked.Load()), err
}
