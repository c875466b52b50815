package bench

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"paxos/client"
)

// worker is one client. No other client writes its keys.
type worker struct {
	*benchmark
	id        int
	conn      *client.Client
	random    *rand.Rand
	lastWrite uint64         // writes are numbered; this is the last number
	acked     map[int]uint64 // by key number: its last acknowledged write
	// uncertain has, by key number, the writes with an unknown outcome. They may be applied after later writes.
	uncertain       map[int][]uint64
	idempotencyKeys []string // of the writes in uncertain
}

func newWorker(b *benchmark, id int) *worker {
	// #nosec G404 -- a load must be repeatable, not secret
	return &worker{benchmark: b, id: id, conn: b.conns[id%len(b.conns)], random: rand.New(rand.NewPCG(uint64(id), 1)),
		acked: map[int]uint64{}, uncertain: map[int][]uint64{}}
}

const (
	// putPercent is the share of puts in a mixed load.
	putPercent = 5
	// fillKeys and fillBytes limit one batch of the writes that create the keys before a run.
	fillKeys  = 128
	fillBytes = 256 << 10
	// errorPause is the wait after a failed request. It prevents a busy loop when requests fail at once.
	errorPause = 5 * time.Millisecond
)

func (w *worker) directory() string { return w.keyPrefix + strconv.Itoa(w.id) + "/" }

func (w *worker) key(n int) string { return w.directory() + strconv.Itoa(n) }

// work runs operations until end. It returns only an error that every later operation would repeat.
func (w *worker) work(ctx context.Context, end time.Time) error {
	for begun := time.Now(); begun.Before(end) && ctx.Err() == nil; begun = time.Now() {
		n, size := w.random.IntN(w.keys), 0
		put := w.operation == opPut || w.operation == opMixed && w.random.IntN(100) < putPercent
		tally, err := &w.gets, error(nil)
		if put {
			tally = &w.puts
			size, err = w.put(ctx, n)
		} else {
			size, err = w.get(ctx, n, w.consistency)
		}
		switch {
		case errors.Is(err, client.ErrBadRequest):
			return err
		case err != nil && ctx.Err() != nil:
			return nil // interrupted by the user
		}
		tally.add(begun, time.Now(), size, err)
		if err != nil {
			pause := time.NewTimer(errorPause)
			select {
			case <-pause.C:
			case <-ctx.Done():
			}
		}
	}
	return nil
}

// put writes a new value to the worker's key number n.
func (w *worker) put(ctx context.Context, n int) (size int, err error) {
	w.lastWrite++
	value := w.values.value(w.id, w.lastWrite)
	ctx, cancel := w.WithTimeout(ctx)
	defer cancel()
	_, err = w.conn.Put(ctx, w.key(n), value)
	w.recordWrite(n, w.lastWrite, err)
	return len(value), err
}

// recordWrite records the outcome of the write with this number to key n: acknowledged, certainly refused, or
// uncertain.
func (w *worker) recordWrite(n int, number uint64, err error) {
	switch {
	case err == nil:
		w.acked[n] = number
	case refusedForCertain(err) || errors.Is(err, client.ErrBadRequest):
	default:
		w.uncertain[n] = append(w.uncertain[n], number)
		if name := client.KeyOf(err); name != "" && !slices.Contains(w.idempotencyKeys, name) {
			w.idempotencyKeys = append(w.idempotencyKeys, name)
		}
	}
}

// refusedForCertain reports whether a failed write can never be applied.
func refusedForCertain(err error) bool { return errors.Is(err, client.ErrUnavailable) }

// get reads a key, and checks the value if the read is linearizable.
func (w *worker) get(ctx context.Context, n int, consistency client.Consistency) (size int, err error) {
	ctx, cancel := w.WithTimeout(ctx)
	defer cancel()
	got, err := w.conn.Get(ctx, w.key(n), consistency)
	missing := errors.Is(err, client.ErrNotFound)
	if err != nil && !missing {
		return 0, err
	}
	text := got.Text()
	if consistency != client.Linearizable || w.isValidRead(n, text, missing) {
		return len(text), nil
	}
	l := lostValue{Key: w.key(n)}
	if number, has := w.acked[n]; has {
		l.Acknowledged = shortValue(w.values.value(w.id, number))
	}
	if !missing {
		l.Read = shortValue(text)
	}
	w.recordLost(l)
	return len(text), nil
}

// isValidRead reports whether a read of key n returned the last acknowledged write, or one with an unknown outcome.
func (w *worker) isValidRead(n int, text string, missing bool) bool {
	number, has := w.acked[n]
	if missing {
		return !has
	}
	return has && text == w.values.value(w.id, number) ||
		slices.ContainsFunc(w.uncertain[n], func(number uint64) bool { return text == w.values.value(w.id, number) })
}

// fill creates all of the worker's keys, in transactions.
func (w *worker) fill(ctx context.Context) error {
	batchSize := max(1, min(fillKeys, fillBytes/w.size))
	for from := 0; from < w.keys; {
		count := min(batchSize, w.keys-from)
		err := w.putMany(ctx, from, count)
		switch {
		case errors.Is(err, client.ErrBadRequest) && count > 1:
			batchSize = 1 // the cluster's --max-operations may be small
			continue
		case err != nil:
			return err
		}
		from += count
	}
	return nil
}

func (w *worker) putMany(ctx context.Context, from, count int) error {
	first := w.lastWrite + 1
	var txn client.Txn
	for n := from; n < from+count; n++ {
		w.lastWrite++
		value := w.values.value(w.id, w.lastWrite)
		txn.Then = append(txn.Then, client.Operation{Put: &client.PutOp{Key: w.key(n), Value: &value}})
	}
	ctx, cancel := w.WithTimeout(ctx)
	defer cancel()
	_, err := w.conn.Txn(ctx, txn)
	for i := range count {
		w.recordWrite(from+i, first+uint64(i), err)
	}
	return err
}

// deleteKeys burns the worker's writes with an unknown outcome, and then deletes its keys.
func (w *worker) deleteKeys(ctx context.Context) error {
	for _, name := range w.idempotencyKeys {
		if err := w.withTimeout(ctx,
			func(ctx context.Context) error { _, err := w.conn.Burn(ctx, name); return err }); err != nil {
			return err
		}
	}
	return w.withTimeout(ctx,
		func(ctx context.Context) error { _, err := w.conn.DeletePrefix(ctx, w.directory()); return err })
}

func (w *worker) withTimeout(ctx context.Context, do func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(w.Timeout, cleanStepTimeout))
	defer cancel()
	return do(ctx)
}

// valueSource makes values that name their worker and write number, padded with incompressible letters.
type valueSource struct {
	pool string
	size int
}

const (
	letters  = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"
	poolSize = 1 << 16
	// minTaggedSize is the smallest value with room for its tag: the worker's id (up to 1023), a dot, 20 digits and a
	// dot.
	minTaggedSize = 26
)

func newValueSource(size int) valueSource {
	rng := rand.New(rand.NewPCG(1, 2)) // #nosec G404 -- a load must be repeatable, not secret
	pool := make([]byte, poolSize+size)
	for i := range pool {
		// The top 6 bits select one of the 64 letters.
		pool[i] = letters[rng.Uint32()>>26]
	}
	return valueSource{string(pool), size}
}

// value returns the value of a worker's write. The same worker and number always yield the same value.
func (v valueSource) value(worker int, number uint64) string {
	// A multiplicative hash selects the part of the pool that pads the value.
	mixed := (number + uint64(worker)<<40) * 0x9e3779b97f4a7c15
	at := int((mixed ^ mixed>>29) % poolSize)
	if v.size < minTaggedSize {
		return v.pool[at : at+v.size]
	}
	b := make([]byte, 0, v.size)
	b = append(strconv.AppendInt(b, int64(worker), 10), '.')
	b = append(strconv.AppendUint(b, number, 10), '.')
	return string(append(b, v.pool[at:at+v.size-len(b)]...))
}
