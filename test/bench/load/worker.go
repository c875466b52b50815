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

// known is what a worker knows of one of its keys.
type known struct {
	name string
	// acked is the sequence number of the last acknowledged value, or 0; sent is that of the last value sent. After
	// unknown outcomes the key may hold either, or one in between.
	acked, sent uint64
}

// worker is a user and what it remembers. Nobody else writes its keys.
type worker struct {
	id   int
	user system.User
	// reader is another user, who may be connected to another server: what was
	// acknowledged at one must be seen at the next.
	reader system.User
	crowd  *Crowd
	keys   []known
	// doubt is, by key, the lowest number with an unknown outcome. That write may take effect at any time, even after
	// later ones.
	doubt map[int]uint64
	seq   uint64
	seen  int64 // of a witness: how often it read what it had written

	wrong          error // the first answer that cannot be
	value, scratch []byte
	batchKeys      []string
	batchValues    [][]byte
}

func newWorker(id int, user system.User, c *Crowd) *worker {
	w := &worker{id: id, user: user, crowd: c, doubt: map[int]uint64{}}
	for n := range c.spec.Keys {
		w.keys = append(w.keys, known{name: key(id, n)})
	}
	return w
}

// errNoAnswer ends an operation that is still unanswered long after the load has ended.
var errNoAnswer = errors.New("no answer")

// pause is how long a user waits after an error: a server that refuses at once
// must not be asked a million times a second.
const pause = 5 * time.Millisecond

func (w *worker) run(ctx context.Context, stop *atomic.Bool) {
	for !stop.Load() && ctx.Err() == nil {
		begun := time.Now()
		if p := w.crowd.pace; p != nil {
			due := p.next()
			if Wait(ctx, time.Until(due)) != nil || stop.Load() {
				return
			}
			begun = due
		}
		n, err := w.limited(ctx)
		if ctx.Err() != nil {
			if errors.Is(context.Cause(ctx), errNoAnswer) {
				w.count(begun, time.Now(), 0, errNoAnswer)
			}
			return // cut off by the bench itself
		}
		ended := time.Now()
		if err == nil && w.crowd.spec.Acked != nil {
			w.crowd.spec.Acked(ended)
		}
		w.count(begun, ended, int64(n), err)
		if err != nil {
			_ = Wait(ctx, pause)
		}
	}
}

// limited retries one operation within the user's patience. A user whose server has died tries the next one.
func (w *worker) limited(ctx context.Context) (int, error) {
	if w.crowd.spec.Patience == 0 {
		return w.one(ctx)
	}
	ctx, cancel := context.WithTimeout(ctx, w.crowd.spec.Patience)
	defer cancel()
	for {
		n, err := w.one(ctx)
		if err == nil || Wait(ctx, pause) != nil {
			return n, err
		}
	}
}

// count records an operation. A wrong value is recorded even outside the counted time.
func (w *worker) count(begun, ended time.Time, n int64, err error) {
	if errors.Is(err, ErrOld) && w.wrong == nil {
		w.wrong = err
	}
	w.crowd.tally.add(w.id, begun, ended, n, err)
}

// one performs one operation, and returns how many it counts as.
func (w *worker) one(ctx context.Context) (int, error) {
	n := rand.IntN(len(w.keys))
	switch w.crowd.spec.Op {
	case Put, ConditionalPut:
		return 1, w.put(ctx, n)
	case Get:
		return 1, w.getBy(ctx, w.user, n)
	case Batch:
		return BatchSize, w.batch(ctx, rand.IntN(len(w.keys)-BatchSize+1), BatchSize)
	}
	return 0, fmt.Errorf("there is no operation %q", w.crowd.spec.Op)
}

func (w *worker) put(ctx context.Context, n int) error {
	put := w.user.Put
	if w.crowd.spec.Op == ConditionalPut {
		conditional, can := w.user.(system.ConditionalPutter)
		if !can {
			return system.ErrNot
		}
		put = conditional.PutIfUnchanged
	}
	w.seq++
	w.value = w.crowd.values.Append(w.value[:0], w.id, w.seq)
	w.keys[n].sent = w.seq
	err := put(ctx, w.keys[n].name, w.value)
	w.learn(n, w.seq, err)
	return err
}

// learn records the outcome of a write.
func (w *worker) learn(n int, seq uint64, err error) {
	if err == nil {
		w.keys[n].acked = seq
	} else if _, has := w.doubt[n]; !has {
		w.doubt[n] = seq
	}
}

// batch puts the keys from, from+1, … in one request.
func (w *worker) batch(ctx context.Context, from, many int) error {
	w.batchKeys, w.batchValues = w.batchKeys[:0], w.batchValues[:0]
	first := w.seq + 1
	w.value = w.value[:0]
	for i := range many {
		w.seq++
		at := len(w.value)
		w.value = w.crowd.values.Append(w.value, w.id, w.seq)
		w.keys[from+i].sent = w.seq
		w.batchKeys = append(w.batchKeys, w.keys[from+i].name)
		w.batchValues = append(w.batchValues, w.value[at:len(w.value):len(w.value)])
	}
	err := w.user.PutAll(ctx, w.batchKeys, w.batchValues)
	if errors.Is(err, system.ErrNot) {
		return err // nothing was sent: of no key there is a doubt
	}
	for i := range many {
		w.learn(from+i, first+uint64(i), err)
	}
	return err
}

// ErrOld means that a read returned a stale or wrong value.
var ErrOld = errors.New("a read gave the wrong value")

// getBy reads a key. Nobody else writes it, so the values that a read may return are known.
func (w *worker) getBy(ctx context.Context, user system.User, n int) error {
	least := w.keys[n].acked
	if seq, has := w.doubt[n]; has {
		least = min(least, seq)
	}
	value, err := user.Get(ctx, w.keys[n].name)
	switch {
	case errors.Is(err, system.ErrMissing) && least == 0:
		return nil
	case errors.Is(err, system.ErrMissing):
		return fmt.Errorf("%w: %s is missing, but its value %d was acknowledged", ErrOld, w.keys[n].name, least)
	case err != nil:
		return err
	}
	seq, ok := w.crowd.values.Read(value, w.id, w.scratchFor())
	switch {
	case !ok:
		return fmt.Errorf("%w: %s has a value that was never sent: %.60q", ErrOld, w.keys[n].name, value)
	case seq > w.keys[n].sent, seq < least:
		return fmt.Errorf("%w: %s has the value %d; %d was acknowledged last, %d sent last", ErrOld, w.keys[n].name, seq, least, w.keys[n].sent)
	}
	return nil
}

func (w *worker) scratchFor() []byte {
	if w.scratch == nil {
		w.scratch = make([]byte, 0, w.crowd.values.size)
	}
	return w.scratch
}

// fill writes every key, in batches where the system has them.
func (w *worker) fill(ctx context.Context) error {
	for from := 0; from < len(w.keys); {
		many := min(BatchSize, max(1, fillBytes/w.crowd.values.size), len(w.keys)-from)
		err := w.patiently(ctx, func(ctx context.Context) error { return w.batch(ctx, from, many) })
		if errors.Is(err, system.ErrNot) {
			many = 1
			err = w.patiently(ctx, func(ctx context.Context) error { return w.put(ctx, from) })
		}
		if err != nil {
			return fmt.Errorf("%s: %w", w.keys[from].name, err)
		}
		from += many
	}
	return nil
}

// patience is how long an operation outside the counted time is retried. oneTry limits each attempt, because a stopped
// server never answers.
const (
	patience = 15 * time.Second
	oneTry   = 5 * time.Second
)

func (w *worker) patiently(ctx context.Context, do func(context.Context) error) error {
	until := time.Now().Add(patience)
	for {
		one, done := context.WithTimeout(ctx, oneTry)
		err := do(one)
		done()
		if err == nil || errors.Is(err, system.ErrNot) || errors.Is(err, ErrOld) || time.Now().After(until) {
			return err
		}
		if Wait(ctx, 50*time.Millisecond) != nil {
			return err
		}
	}
}
