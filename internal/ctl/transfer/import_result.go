package transfer

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"paxos/client"
	"paxos/internal/base/exit"
	"paxos/internal/ctl/cli"
	"paxos/internal/ctl/keyfile"
	"paxos/paxos"
)

func (w *importWriter) result() importResult {
	took := time.Since(w.startTime)
	return importResult{Format: w.plan.format, Keys: w.plan.keys, Written: w.written, Before: w.writtenBefore,
		Leased:   w.plan.leased + w.expiredKeys,
		Revision: paxos.Number(w.revision),
		Seconds:  took.Seconds(), Rate: perSecond(w.written, took)}
}

func (w *importWriter) resumeHint() string {
	return "import the same file again: it resumes, and writes nothing twice"
}

// stopError returns the error for an import that ended early, with the number of keys that were written.
func (w *importWriter) stopError(ctx context.Context, err error) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	done := w.written + w.writtenBefore
	switch {
	case errors.As(err, new(*exit.Error)):
		return err
	case ctx.Err() != nil:
		w.Warn("%d of %d keys are written, perhaps some more; %s", done, w.plan.keys, w.resumeHint())
		return exit.ErrInterrupted
	}
	code := cli.ExitCode(err)
	switch { // the exit codes Unavailable, Usage and Denied promise that nothing was applied
	case w.hasUnknownOutcome, code == exit.Unavailable && done > 0:
		code = exit.Unknown
	case (code == exit.Usage || code == exit.Denied) && done > 0:
		code = exit.Failure
	}
	sentence := cli.Sentence(err)
	if done > 0 {
		sentence = fmt.Sprintf("%d of %d keys are written, then: %s", done, w.plan.keys, sentence)
	}
	hint := w.resumeHint() + "; paxosctl explain shows what is missing"
	switch {
	case cli.IsCertificateRefused(err):
		hint = "once the nodes trust your certificate, " + w.resumeHint()
	case errors.Is(err, client.ErrDenied):
		hint = "once you have permission to write all the keys, " + w.resumeHint()
	case cli.IsFull(err):
		hint = cli.NeedsRoom + w.resumeHint()
	}
	return (&exit.Error{Code: code, Hint: hint, Err: errors.New(sentence)}).Because(err)
}

// comparison holds the counts of --dry-run.
type comparison struct{ missing, changed, equal atomic.Int64 }

// compare implements --dry-run. It reads the file's keys from the store, in batches called blocks, and prints the
// counts.
func (w *importWriter) compare(ctx context.Context) error {
	progress := w.StartProgress("compared", w.plan.keys)
	defer progress.Finish()
	var counts comparison
	g, groupCtx := errgroup.WithContext(ctx)
	g.SetLimit(maxInflight)
	for b, err := range w.blocks(&importPlan{format: w.plan.format}) {
		if err != nil || groupCtx.Err() != nil {
			return errors.Join(g.Wait(), err)
		}
		g.Go(func() error {
			defer progress.Add(len(b.entries))
			return w.compareBlock(groupCtx, b.entries, &counts)
		})
	}
	if err := g.Wait(); err != nil {
		return err
	}
	progress.Finish()
	r := dryRunResult{w.plan.format, w.plan.keys, int(counts.missing.Load()), int(counts.changed.Load()),
		int(counts.equal.Load())}
	return w.Print(r, func(row func(...any)) {
		row("KEYS", "NEW", "CHANGED", "EQUAL")
		row(r.Keys, r.New, r.Changed, r.Equal)
	})
}

// compareBlock reads keys in one transaction, or in halves if the values are too large.
func (w *importWriter) compareBlock(ctx context.Context, entries []keyfile.Entry, counts *comparison) error {
	if len(entries) == 1 {
		got, err := cli.WithinTimeout(ctx, w.Env, func(ctx context.Context) (client.Got, error) {
			return w.cluster.Get(ctx, entries[0].Key)
		})
		if err != nil && !errors.Is(err, client.ErrNotFound) {
			return err
		}
		counts.add(entries[0], got.KV, err == nil)
		return nil
	}
	var txn client.Txn
	for _, e := range entries {
		txn.Then = append(txn.Then, client.ThenGet(client.One(e.Key)))
	}
	answer, err := cli.WithinTimeout(ctx, w.Env,
		func(ctx context.Context) (client.Written, error) { return w.cluster.Txn(ctx, txn) })
	if errors.Is(err, client.ErrBadRequest) {
		half := len(entries) / 2
		return errors.Join(w.compareBlock(ctx, entries[:half], counts), w.compareBlock(ctx, entries[half:], counts))
	}
	if err != nil {
		return err
	}
	for i, e := range entries {
		if i < len(answer.Responses) && len(answer.Responses[i].Keys) > 0 {
			counts.add(e, answer.Responses[i].Keys[0], true)
		} else {
			counts.add(e, client.KV{}, false)
		}
	}
	return nil
}

func (c *comparison) add(e keyfile.Entry, stored client.KV, found bool) {
	switch {
	case !found:
		c.missing.Add(1)
	case stored.Text() == e.Value:
		c.equal.Add(1)
	default:
		c.changed.Add(1)
	}
}
