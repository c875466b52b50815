package load

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"paxos/test/bench/system"
)

// keyState records the writes of a worker to one of its keys.
type keyState struct {
	name string
	// acked is the sequence number of the last acknowledged value, or 0; sent is that of the last value sent. After
	// writes with unknown outcomes, the key may hold any value from acked to sent.
	acked, sent uint64
}

// worker drives one user (a client of the cluster) and tracks its writes. No other worker writes its keys.
type worker struct {
	id   int
	user system.User
	// reader is another user, which may be connected to another server. A write that one server has acknowledged must
	// be visible at every other.
	reader system.User
	pool   *UserPool
	keys   []keyState
	// firstUnknown holds, by key, the lowest sequence number of a write with an unknown outcome. That write may take
	// effect at any time, even after later writes.
	firstUnknown  map[int]uint64
	seq           uint64
	verifiedReads int64 // how often a witness (see runWitness) has read its own write

	violation      error // the first read that returned an impossible value
	value, scratch []byte
	batchKeys      []string
	batchValues    [][]byte
}

func newWorker(id int, user system.User, c *UserPool) *worker {
	w := &worker{id: id, user: user, pool: c, firstUnknown: map[int]uint64{}}
	for n := range c.spec.Keys {
		w.keys = append(w.keys, keyState{name: key(id, n)})
	}
	return w
}

// errNoAnswer ends an operation that is still unanswered long after the load has ended.
var errNoAnswer = errors.New("no answer")

// errorBackoff is how long a user waits after an error, so that it does not flood a server that refuses at once.
const errorBackoff = 5 * time.Millisecond

func (w *worker) run(ctx context.Context, stop *atomic.Bool) {
	for !stop.Load() && ctx.Err() == nil {
		begun := time.Now()
		if p := w.pool.pacer; p != nil {
			due := p.next()
			if Wait(ctx, time.Until(due)) != nil || stop.Load() {
				return
			}
			begun = due
		}
		n, err := w.operateWithRetries(ctx)
		if ctx.Err() != nil {
			if errors.Is(context.Cause(ctx), errNoAnswer) {
				w.record(begun, time.Now(), 0, errNoAnswer)
			}
			return // canceled by the bench itself
		}
		ended := time.Now()
		if err == nil && w.pool.spec.OnAck != nil {
			w.pool.spec.OnAck(ended)
		}
		w.record(begun, ended, int64(n), err)
		if err != nil {
			_ = Wait(ctx, errorBackoff)
		}
	}
}

// operateWithRetries retries an operation for up to Spec.RetryFor. A user whose server has died tries the next server.
func (w *worker) operateWithRetries(ctx context.Context) (int, error) {
	if w.pool.spec.RetryFor == 0 {
		return w.operate(ctx)
	}
	ctx, cancel := context.WithTimeout(ctx, w.pool.spec.RetryFor)
	defer cancel()
	for {
		n, err := w.operate(ctx)
		if err == nil || Wait(ctx, errorBackoff) != nil {
			return n, err
		}
	}
}

// record adds an operation to the load's statistics. A wrong value fails the load even during the warm-up.
func (w *worker) record(begun, ended time.Time, n int64, err error) {
	if errors.Is(err, ErrWrongValue) && w.violation == nil {
		w.violation = err
	}
	w.pool.tally.add(w.id, begun, ended, n, err)
}

// operate performs one request, and returns the number of operations that it counts as.
func (w *worker) operate(ctx context.Context) (int, error) {
	n := rand.IntN(len(w.keys))
	switch w.pool.spec.Op {
	case Put, ConditionalPut:
		return 1, w.put(ctx, n)
	case Get:
		return 1, w.getAndVerify(ctx, w.user, n)
	case Batch:
		return BatchSize, w.batch(ctx, rand.IntN(len(w.keys)-BatchSize+1), BatchSize)
	}
	return 0, fmt.Errorf("there is no operation %q", w.pool.spec.Op)
}

func (w *worker) put(ctx context.Context, n int) error {
	put := w.user.Put
	if w.pool.spec.Op == ConditionalPut {
		conditional, can := w.user.(system.ConditionalPutter)
		if !can {
			return system.ErrUnsupported
		}
		put = conditional.PutIfUnchanged
	}
	w.seq++
	w.value = w.pool.values.Append(w.value[:0], w.id, w.seq)
	w.keys[n].sent = w.seq
	err := put(ctx, w.keys[n].name, w.value)
	w.recordWrite(n, w.seq, err)
	return err
}

// recordWrite records the outcome of a write.
func (w *worker) recordWrite(n int, seq uint64, err error) {
	if err == nil {
		w.keys[n].acked = seq
	} else if _, has := w.firstUnknown[n]; !has {
		w.firstUnknown[n] = seq
	}
}

// batch puts the keys from, from+1, … in one request.
func (w *worker) batch(ctx context.Context, from, count int) error {
	w.batchKeys, w.batchValues = w.batchKeys[:0], w.batchValues[:0]
	first := w.seq + 1
	w.value = w.value[:0]
	for i := range count {
		w.seq++
		at := len(w.value)
		w.value = w.pool.values.Append(w.value, w.id, w.seq)
		w.keys[from+i].sent = w.seq
		w.batchKeys = append(w.batchKeys, w.keys[from+i].name)
		w.batchValues = append(w.batchValues, w.value[at:len(w.value):len(w.value)])
	}
	err := w.user.PutAll(ctx, w.batchKeys, w.batchValues)
	if errors.Is(err, system.ErrUnsupported) {
		return err // nothing was sent, so no outcome is unknown
	}
	for i := range count {
		w.recordWrite(from+i, first+uint64(i), err)
	}
	return err
}

// ErrWrongValue means that a read returned a stale or wrong value.
var ErrWrongValue = errors.New("a read gave the wrong value")

// getAndVerify reads key n through user, and checks the value. Only this worker writes the key, so it knows which
// values are possible.
func (w *worker) getAndVerify(ctx context.Context, user system.User, n int) error {
	minSeq := w.keys[n].acked
	if seq, has := w.firstUnknown[n]; has {
		minSeq = min(minSeq, seq)
	}
	value, err := user.Get(ctx, w.keys[n].name)
	switch {
	case errors.Is(err, system.ErrMissing) && minSeq == 0:
		return nil
	case errors.Is(err, system.ErrMissing):
		return fmt.Errorf("%w: %s is missing, but its value %d was acknowledged", ErrWrongValue, w.keys[n].name, minSeq)
	case err != nil:
		return err
	}
	seq, ok := w.pool.values.Read(value, w.id, w.scratchBuffer())
	switch {
	case !ok:
		return fmt.Errorf("%w: %s has a value that was never sent: %.60q", ErrWrongValue, w.keys[n].name, value)
	case seq > w.keys[n].sent, seq < minSeq:
		return fmt.Errorf("%w: %s has the value %d; %d was acknowledged last, %d sent last", ErrWrongValue,
			w.keys[n].name, seq, minSeq, w.keys[n].sent)
	}
	return nil
}

func (w *worker) scratchBuffer() []byte {
	if w.scratch == nil {
		w.scratch = make([]byte, 0, w.pool.values.size)
	}
	return w.scratch
}

// fill writes every key, in batches if the system supports them.
func (w *worker) fill(ctx context.Context) error {
	for from := 0; from < len(w.keys); {
		count := min(BatchSize, max(1, fillBytes/w.pool.values.size), len(w.keys)-from)
		err := w.retry(ctx, func(ctx context.Context) error { return w.batch(ctx, from, count) })
		if errors.Is(err, system.ErrUnsupported) {
			count = 1
			err = w.retry(ctx, func(ctx context.Context) error { return w.put(ctx, from) })
		}
		if err != nil {
			return fmt.Errorf("%s: %w", w.keys[from].name, err)
		}
		from += count
	}
	return nil
}

// retryTimeout is how long an unmeasured operation (a fill or a read-back) is retried. attemptTimeout limits each
// attempt, because a stopped server never answers.
const (
	retryTimeout   = 15 * time.Second
	attemptTimeout = 5 * time.Second
)

func (w *worker) retry(ctx context.Context, do func(context.Context) error) error {
	until := time.Now().Add(retryTimeout)
	for {
		tryCtx, cancel := context.WithTimeout(ctx, attemptTimeout)
		err := do(tryCtx)
		cancel()
		if err == nil || errors.Is(err, system.ErrUnsupported) || errors.Is(err, ErrWrongValue) ||
			time.Now().After(until) {
			return err
		}
		if Wait(ctx, 50*time.Millisecond) != nil {
			return err
		}
	}
}
