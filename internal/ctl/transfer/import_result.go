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
	took := time.Since(w.begun)
	return importResult{Format: w.plan.format, Keys: w.plan.keys, Written: w.written, Before: w.before,
		Leased:   w.plan.leased + w.ended,
		Revision: paxos.Number(w.revision),
		Seconds:  took.Seconds(), Rate: perSecond(w.written, took)}
}

func (w *importWriter) again() string {
	return "import the same file again: it resumes, and writes nothing twice"
}

func (w *importWriter) stopped(ctx context.Context, err error) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	done := w.written + w.before
	switch {
	case errors.As(err, new(*exit.Error)):
		return err
	case ctx.Err() != nil:
		w.Tell("%d of %d keys are written, perhaps some more; %s", done, w.plan.keys, w.again())
		return exit.ErrInterrupted
	}
	code := cli.ExitCode(err)
	switch { // Unavailable, Usage and Denied mean that nothing was applied
	case w.inDoubt, code == exit.Unavailable && done > 0:
		code = exit.Unknown
	case (code == exit.Usage || code == exit.Denied) && done > 0:
		code = exit.Failure
	}
	sentence := cli.Sentence(err)
	if done > 0 {
		sentence = fmt.Sprintf("%d of %d keys are written, then: %s", done, w.plan.keys, sentence)
	}
	hint := w.again() + "; paxosctl explain shows what is missing"
	if errors.Is(err, client.ErrDenied) {
		hint = "once you have permission to write all the keys, " + w.again()
	}
	return (&exit.Error{Code: code, Hint: hint, Err: errors.New(sentence)}).Because(err)
}

type comparison struct{ missing, changed, equal atomic.Int64 }

func (w *importWriter) compare(ctx context.Context) error {
	shown := w.StartProgress("compared", w.plan.keys)
	defer shown.Finish()
	var all comparison
	g, soon := errgroup.WithContext(ctx)
	g.SetLimit(maxInflight)
	for b, err := range w.blocks(&importPlan{format: w.plan.format}) {
		if err != nil || soon.Err() != nil {
			return errors.Join(g.Wait(), err)
		}
		g.Go(func() error {
			defer shown.Add(len(b.entries))
			return w.compareBlock(soon, b.entries, &all)
		})
	}
	if err := g.Wait(); err != nil {
		return err
	}
	shown.Finish()
	r := dryRunResult{w.plan.format, w.plan.keys, int(all.missing.Load()), int(all.changed.Load()),
		int(all.equal.Load())}
	return w.Print(r, func(row func(...any)) {
		row("KEYS", "NEW", "CHANGED", "EQUAL")
		row(r.Keys, r.New, r.Changed, r.Equal)
	})
}

// compareBlock reads keys in one transaction, or in halves if the values are too large.
func (w *importWriter) compareBlock(ctx context.Context, entries []keyfile.Entry, all *comparison) error {
	if len(entries) == 1 {
		got, err := cli.WithinTimeout(ctx, w.Env, func(ctx context.Context) (client.Got, error) {
			return w.to.Get(ctx, entries[0].Key)
		})
		if err != nil && !errors.Is(err, client.ErrNotFound) {
			return err
		}
		all.add(entries[0], got.KV, err == nil)
		return nil
	}
	var txn client.Txn
	for _, e := range entries {
		txn.Then = append(txn.Then, client.ThenGet(client.One(e.Key)))
	}
	answer, err := cli.WithinTimeout(ctx, w.Env,
		func(ctx context.Context) (client.Written, error) { return w.to.Txn(ctx, txn) })
	if errors.Is(err, client.ErrBadRequest) {
		half := len(entries) / 2
		return errors.Join(w.compareBlock(ctx, entries[:half], all), w.compareBlock(ctx, entries[half:], all))
	}
	if err != nil {
		return err
	}
	for i, e := range entries {
		if i < len(answer.Responses) && len(answer.Responses[i].Keys) > 0 {
			all.add(e, answer.Responses[i].Keys[0], true)
		} else {
			all.add(e, client.KV{}, false)
		}
	}
	return nil
}

func (c *comparison) add(e keyfile.Entry, there client.KV, found bool) {
	switch {
	case !found:
		c.missing.Add(1)
	case there.Text() == e.Value:
		c.equal.Add(1)
	default:
		c.changed.Add(1)
	}
}
