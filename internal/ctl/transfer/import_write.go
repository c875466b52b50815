package transfer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"paxos/client"
	"paxos/internal/base/exit"
	"paxos/internal/ctl/cli"
	"paxos/internal/ctl/keyfile"
	"paxos/internal/frontend/consul"
	"paxos/internal/kv"
)

// maxInflight limits the blocks in flight. Each is a large command, so more would only queue.
const maxInflight = 8

// importWriter writes each block once. A block is a transaction whose idempotency key names the plan, the run and the
// block's position, so a retry from any process changes nothing. Empty transactions mark the begin and end of a run,
// and a run without an end is resumed.
type importWriter struct {
	*importCmd
	to   *cli.Cluster
	plan *importPlan
	name string // of the run

	begun time.Time
	now   uint64 // the store's revision before the first block of this process

	mu              sync.Mutex
	written, before int
	revision        uint64                    // of the last block
	inDoubt         bool                      // the outcome of a block is unknown
	ended           int                       // keys whose lease has ended before they could be written
	granted         map[kv.LeaseID]kv.LeaseID // by etcd's ids; only the loop of run uses it
}

func (w *importWriter) run(ctx context.Context) error {
	if err := w.findRun(ctx); err != nil {
		return err
	}
	if err := w.raiseRevision(ctx); err != nil {
		return err
	}
	shown := w.StartProgress("written", w.plan.keys)
	defer shown.Finish()
	g, soon := errgroup.WithContext(ctx)
	g.SetLimit(maxInflight)
	place, subjects := 0, false // subjects: keys that may have annotations are in flight
	for b, err := range w.blocks(&importPlan{format: w.plan.format}) {
		if cli.ExitCode(err) == exit.Usage || err == nil && (place >= len(w.plan.sums) || b.sum != w.plan.sums[place]) {
			err = errFileChanged // the plan has read the same file without a fault
		}
		if err != nil || soon.Err() != nil {
			return cmp.Or(errors.Join(g.Wait(), err), ctx.Err())
		}
		if subjects && isAnnotation(b.entries[len(b.entries)-1].Key) {
			if err := g.Wait(); err != nil {
				return err
			}
			g, soon = errgroup.WithContext(ctx)
			g.SetLimit(maxInflight)
		}
		subjects = !isAnnotation(b.entries[0].Key)
		if err := w.grantLeases(ctx, b.entries); err != nil {
			return errors.Join(g.Wait(), err)
		}
		name := fmt.Sprintf("%s-%d", w.name, place)
		g.Go(func() error {
			if soon.Err() != nil {
				return soon.Err()
			}
			// Finish this block even if another fails: the exit code depends on its outcome.
			if err := w.put(ctx, name, b.entries); err != nil {
				return err
			}
			shown.Add(len(b.entries))
			return nil
		})
		place++
	}
	if err := g.Wait(); err != nil {
		return err
	}
	if place < len(w.plan.sums) {
		return errFileChanged
	}
	if err := w.mark(ctx, "end"); err != nil {
		// The import is done. If the mark was applied, to repeat the import would write every key again.
		shown.Finish()
		w.Tell("all keys are written, and there is nothing to repeat. "+
			"The cluster may not have recorded that the import ended (%s): "+
			"to write the same keys again within %d hours, use --anew", cli.Sentence(err), hoursRemembered)
	}
	return nil
}

var errFileChanged = exit.Errorf(exit.Failure, "import it again when nobody writes to it",
	"the file was changed while it was imported")

// tryLimits tests the longest key, the longest value and a binary key with harmless conditions, because only the
// cluster knows its limits.
func (w *importWriter) tryLimits(ctx context.Context) error {
	tried := []keyfile.Entry{w.plan.longestKey, w.plan.longestValue}
	if w.plan.binaryKey.Key != "" {
		tried = append(tried, w.plan.binaryKey)
	}
	for _, e := range tried {
		key := cmp.Or(e.Key, "a")
		_, err := cli.WithinTimeout(ctx, w.Env, func(ctx context.Context) (client.Written, error) {
			// After Missing, the comparison never reads a value. The present value of the key may be lost.
			return w.to.Txn(ctx, client.Txn{If: []client.Condition{client.Missing(key), client.ValueIs(key, e.Value)}})
		})
		if isTooLarge(err) && e.Value != "" {
			err = w.tryLarge(ctx, key, e.Value, err)
		}
		if errors.Is(err, client.ErrBadRequest) {
			return lineError(e, err)
		}
		if err != nil && !lacksRight(err) { // sizes are checked before rights, and to write is enough
			return err
		}
	}
	answer, err := cli.WithinTimeout(ctx, w.Env, func(ctx context.Context) (client.Written, error) {
		return w.to.Txn(ctx, client.Txn{})
	})
	w.now = uint64(answer.Revision)
	return err
}

// lacksRight reports whether a logged-in user was denied.
func lacksRight(err error) bool {
	return cli.KindOf(err) == kv.FailDenied
}

func isTooLarge(err error) bool { return cli.KindOf(err) == "too-large" }

func hasNoLease(err error) bool { return cli.KindOf(err) == kv.FailNoLease }

// hoursRemembered is how long a run can be resumed. Runs are named by their starting hour, and idempotency keys last a
// day.
const hoursRemembered = 23

// findRun resumes the last run of these keys if it is unfinished and --anew is not set. Otherwise it begins a run.
func (w *importWriter) findRun(ctx context.Context) error {
	hour := time.Now().Unix() / 3600
	for back := -1; back <= hoursRemembered; back++ { // another machine's clock may be ahead
		number := 0
		for ; ; number++ {
			has, err := w.marked(ctx, hour-int64(back), number, "begin")
			if err != nil {
				return err
			}
			if !has {
				break
			}
		}
		if number == 0 {
			continue
		}
		ended, err := w.marked(ctx, hour-int64(back), number-1, "end")
		if err != nil {
			return err
		}
		if !ended && !w.anew {
			w.name = w.runName(hour-int64(back), number-1)
			return nil
		}
		if back <= 0 {
			w.name = w.runName(hour-int64(back), number)
			return w.mark(ctx, "begin")
		}
		break
	}
	w.name = w.runName(hour, 0)
	return w.mark(ctx, "begin")
}

func (w *importWriter) runName(hour int64, number int) string {
	return fmt.Sprintf("%s-%d-%d", w.plan.name(), hour, number)
}

func (w *importWriter) marked(ctx context.Context, hour int64, number int, what string) (bool, error) {
	o, err := cli.WithinTimeout(ctx, w.Env, func(ctx context.Context) (client.Outcome, error) {
		return w.to.Outcome(ctx, w.runName(hour, number)+"-"+what)
	})
	if lacksRight(err) {
		return true, nil // the run is another user's, and cannot be continued
	}
	return o.Status == "applied", err
}

func (w *importWriter) mark(ctx context.Context, what string) error {
	_, err := cli.WithinTimeout(ctx, w.Env, func(ctx context.Context) (client.Written, error) {
		return w.to.Txn(ctx, client.Txn{}, client.Key(w.name+"-"+what))
	})
	return err
}

// put writes keys at one revision, or in halves if the cluster allows fewer operations, or a lease has ended.
func (w *importWriter) put(ctx context.Context, name string, entries []keyfile.Entry) error {
	var txn client.Txn
	for _, e := range entries {
		put := client.ThenPut(e.Key, e.Value)
		if e.Lease != 0 {
			put.Put.Lease = &e.Lease
		}
		if txn.Then = append(txn.Then, put); e.HasFlags && e.Flags == 0 { // the key may have had others
			annotation, _ := consul.FlagsAnnotation(e.Key, 0)
			txn.Then = append(txn.Then, client.ThenDelete(client.One(annotation)))
		}
	}
	answer, err := cli.WithinTimeout(ctx, w.Env, func(ctx context.Context) (client.Written, error) {
		return w.to.Txn(ctx, txn, client.Key(name))
	})
	if half := len(entries) / 2; half > 0 && (errors.Is(err, client.ErrBadRequest) || hasNoLease(err)) {
		return errors.Join(w.put(ctx, name+"a", entries[:half]), w.put(ctx, name+"b", entries[half:]))
	}
	revision := uint64(answer.Revision)
	if isTooLarge(err) {
		revision, err = w.putLarge(ctx, name, &entries[0])
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	switch w.revision = max(w.revision, revision); {
	case hasNoLease(err):
		w.ended++
	case err != nil:
		w.inDoubt = w.inDoubt || errors.Is(err, client.ErrUnknown)
		return err
	case revision > w.now:
		w.written += len(entries)
	default:
		w.before += len(entries)
	}
	return nil
}
