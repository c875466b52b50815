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

// importWriter writes the keys of a file in blocks, each exactly once. A block is a batch of keys in one transaction. A
// run is one import of a file, which may span several processes if it is interrupted and resumed.
//
// A block's idempotency key names the file's content, the run and the block's position, so a retry from any process
// changes nothing. Two markers, which are empty transactions with idempotency keys, record the beginning and the end of
// a run. A run without an end marker is resumed.
type importWriter struct {
	*importCmd
	cluster *cli.Cluster
	plan    *importPlan
	runID   string // identifies the run, and begins its idempotency keys

	startTime     time.Time
	startRevision uint64 // the store's revision before the first block of this process

	mu sync.Mutex
	// written counts the keys that this process has written. writtenBefore counts those of blocks that an earlier
	// process of the same run had written.
	written, writtenBefore int
	revision               uint64 // of the last block
	hasUnknownOutcome      bool   // the outcome of a block is unknown
	expiredKeys            int    // keys whose lease has ended before they could be written
	// leaseIDs maps etcd's lease ids to this store's. Only the loop of run uses it.
	leaseIDs map[kv.LeaseID]kv.LeaseID
}

// run writes the blocks of the file, several at a time, between the run's two markers. This is the second pass over the
// file: the first has made the plan, and each block must still have the checksum that the plan recorded.
func (w *importWriter) run(ctx context.Context) error {
	if err := w.findRun(ctx); err != nil {
		return err
	}
	if err := w.raiseRevision(ctx); err != nil {
		return err
	}
	progress := w.StartProgress("written", w.plan.keys)
	defer progress.Finish()
	g, groupCtx := errgroup.WithContext(ctx)
	g.SetLimit(maxInflight)
	// An annotation, a hidden key with extra data, must wait for its subject: the key that it describes.
	index, subjectsInFlight := 0, false
	for b, err := range w.blocks(&importPlan{format: w.plan.format}) {
		if cli.ExitCode(err) == exit.Usage || err == nil && (index >= len(w.plan.sums) || b.sum != w.plan.sums[index]) {
			err = errFileChanged // the first pass read this file without an error
		}
		if err != nil || groupCtx.Err() != nil {
			return cmp.Or(errors.Join(g.Wait(), err), ctx.Err())
		}
		if subjectsInFlight && isAnnotation(b.entries[len(b.entries)-1].Key) {
			if err := g.Wait(); err != nil {
				return err
			}
			g, groupCtx = errgroup.WithContext(ctx)
			g.SetLimit(maxInflight)
		}
		subjectsInFlight = !isAnnotation(b.entries[0].Key)
		if err := w.grantLeases(ctx, b.entries); err != nil {
			return errors.Join(g.Wait(), err)
		}
		name := fmt.Sprintf("%s-%d", w.runID, index)
		g.Go(func() error {
			if groupCtx.Err() != nil {
				return groupCtx.Err()
			}
			// Finish this block even if another fails: the exit code depends on its outcome.
			if err := w.put(ctx, name, b.entries); err != nil {
				return err
			}
			progress.Add(len(b.entries))
			return nil
		})
		index++
	}
	if err := g.Wait(); err != nil {
		return err
	}
	if index < len(w.plan.sums) {
		return errFileChanged
	}
	if err := w.writeMarker(ctx, "end"); err != nil {
		// The import is done, so do not fail. If the marker was applied after all, repeating the import would write
		// every key again.
		progress.Finish()
		w.Warn("all keys are written, and there is nothing to repeat. "+
			"The cluster may not have recorded that the import ended (%s): "+
			"to write the same keys again within %d hours, use --anew", cli.Sentence(err), resumableHours)
	}
	return nil
}

var errFileChanged = exit.Errorf(exit.Failure, "import it again when nobody writes to it",
	"the file was changed while it was imported")

// probeLimits sends the longest key, the longest value and a binary key in transactions that write nothing, because
// only the cluster knows its limits. It also sets startRevision.
func (w *importWriter) probeLimits(ctx context.Context) error {
	probes := []keyfile.Entry{w.plan.longestKey, w.plan.longestValue}
	if w.plan.binaryKey.Key != "" {
		probes = append(probes, w.plan.binaryKey)
	}
	for _, e := range probes {
		key := cmp.Or(e.Key, "a")
		_, err := cli.WithinTimeout(ctx, w.Env, func(ctx context.Context) (client.Written, error) {
			// Missing comes first so that ValueIs never reads the key's current value, which may be lost.
			return w.cluster.Txn(ctx,
				client.Txn{If: []client.Condition{client.Missing(key), client.ValueIs(key, e.Value)}})
		})
		if isTooLarge(err) && e.Value != "" {
			err = w.probeLargeValue(ctx, key, e.Value)
		}
		if errors.Is(err, client.ErrBadRequest) {
			return lineError(e, err)
		}
		if err != nil && !isDenied(err) { // sizes are checked before rights, and an import needs no right to read
			return err
		}
	}
	answer, err := cli.WithinTimeout(ctx, w.Env, func(ctx context.Context) (client.Written, error) {
		return w.cluster.Txn(ctx, client.Txn{})
	})
	w.startRevision = uint64(answer.Revision)
	return err
}

// isDenied reports whether a logged-in user lacks a right.
func isDenied(err error) bool {
	return cli.KindOf(err) == kv.FailDenied
}

func isTooLarge(err error) bool { return cli.KindOf(err) == "too-large" }

func hasNoLease(err error) bool { return cli.KindOf(err) == kv.FailNoLease }

// resumableHours is how long a run can be resumed. Runs are named by their starting hour, and idempotency keys last a
// day.
const resumableHours = 23

// findRun sets runID. It resumes the last run of these keys if that is unfinished and --anew is not set. Otherwise it
// begins a run.
//
// The runs that begin in one hour are numbered from 0. To find the last run, findRun goes back hour by hour, and counts
// the begin markers of each hour.
func (w *importWriter) findRun(ctx context.Context) error {
	hour := time.Now().Unix() / 3600
	for hoursAgo := -1; hoursAgo <= resumableHours; hoursAgo++ { // another machine's clock may be ahead
		number := 0
		for ; ; number++ {
			has, err := w.hasMarker(ctx, hour-int64(hoursAgo), number, "begin")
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
		ended, err := w.hasMarker(ctx, hour-int64(hoursAgo), number-1, "end")
		if err != nil {
			return err
		}
		if !ended && !w.anew {
			w.runID = w.runName(hour-int64(hoursAgo), number-1)
			return nil
		}
		if hoursAgo <= 0 {
			w.runID = w.runName(hour-int64(hoursAgo), number)
			return w.writeMarker(ctx, "begin")
		}
		break
	}
	w.runID = w.runName(hour, 0)
	return w.writeMarker(ctx, "begin")
}

func (w *importWriter) runName(hour int64, number int) string {
	return fmt.Sprintf("%s-%d-%d", w.plan.contentID(), hour, number)
}

// hasMarker reports whether the marker "begin" or "end" of a run was applied.
func (w *importWriter) hasMarker(ctx context.Context, hour int64, number int, marker string) (bool, error) {
	o, err := cli.WithinTimeout(ctx, w.Env, func(ctx context.Context) (client.Outcome, error) {
		return w.cluster.Outcome(ctx, w.runName(hour, number)+"-"+marker)
	})
	if isDenied(err) {
		return true, nil // the run is another user's, and cannot be continued
	}
	return o.Status == "applied", err
}

func (w *importWriter) writeMarker(ctx context.Context, marker string) error {
	_, err := cli.WithinTimeout(ctx, w.Env, func(ctx context.Context) (client.Written, error) {
		return w.cluster.Txn(ctx, client.Txn{}, client.Key(w.runID+"-"+marker))
	})
	return err
}

// put writes entries in one transaction, under the idempotency key name, and updates the counts. If the cluster allows
// fewer operations, or the lease of an entry has ended, put writes each half of the entries separately.
func (w *importWriter) put(ctx context.Context, name string, entries []keyfile.Entry) error {
	var txn client.Txn
	for _, e := range entries {
		put := client.ThenPut(e.Key, e.Value)
		if e.Lease != 0 {
			put.Put.Lease = &e.Lease
		}
		if txn.Then = append(txn.Then, put); e.HasFlags && e.Flags == 0 { // delete any earlier flags
			annotation, _ := consul.FlagsAnnotation(e.Key, 0)
			txn.Then = append(txn.Then, client.ThenDelete(client.One(annotation)))
		}
	}
	answer, err := cli.WithinTimeout(ctx, w.Env, func(ctx context.Context) (client.Written, error) {
		return w.cluster.Txn(ctx, txn, client.Key(name))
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
		w.expiredKeys++
	case err != nil:
		w.hasUnknownOutcome = w.hasUnknownOutcome || errors.Is(err, client.ErrUnknown)
		return err
	case revision > w.startRevision:
		w.written += len(entries)
	default:
		w.writtenBefore += len(entries)
	}
	return nil
}
