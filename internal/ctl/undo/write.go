package undo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"paxos/client"
	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/internal/base/sleep"
	"paxos/internal/ctl/cli"
	"paxos/internal/kv"
	"paxos/paxos"
)

// The limits of one batch, which is one request. A single key may exceed batchBytes.
const (
	batchKeys  = 1000
	batchBytes = 1 << 20
)

const (
	// writeTimeout is the default time limit for one batch of writes. It is longer than a restart of the cluster.
	writeTimeout = time.Minute
	retryPause   = 100 * time.Millisecond
)

// writer executes a plan: it writes old values back into the store, each on condition that the key has not changed
// since the plan compared it. It sends one batch at a time, so the keys are restored in the order in which they were
// created.
type writer struct {
	*undoRun
	comparedAt kv.Revision
	revision   uint64 // of the last write
	refusal    error  // the error for the first key that exceeds the cluster's limits
}

// keyWrite is a key of the plan, with the command that writes it.
type keyWrite struct {
	*item
	command client.RestoreCommand
}

// writeAll writes the missing keys of a plan, and with --overwrite also the keys that differ. It updates their states.
func (w *writer) writeAll(ctx context.Context, p *plan) error {
	var items []*item
	for i := range p.items {
		switch it := &p.items[i]; {
		case it.state != missing && (it.state != different || !w.overwrite):
		case it.liveMod > p.comparedAt: // it was changed during the comparison
			it.state = changedSince
		default:
			items = append(items, it)
		}
	}
	slices.SortStableFunc(items, func(a, b *item) int { return cmp.Compare(a.create, b.create) })
	progress := w.StartProgress("written", len(items))
	defer progress.Finish()
	for rest := items; len(rest) > 0; {
		batch := w.nextBatch(rest)
		if err := w.writeBatch(ctx, batch); err != nil {
			progress.Finish()
			return w.stopError(ctx, items, err)
		}
		progress.Add(len(batch))
		rest = rest[len(batch):]
	}
	return nil
}

// nextBatch returns the writes for as many of the first items as fit in one request. It loads their values.
func (w *writer) nextBatch(items []*item) (batch []keyWrite) {
	for size := 0; len(batch) < min(batchKeys, len(items)) && size < batchBytes; {
		it := items[len(batch)]
		restore := client.RestoreOp{Key: []byte(it.key), SeenAt: paxos.Number(w.comparedAt), Annotation: it.annotation}
		restore.Value, restore.Lease = []byte(w.source.value(it.key)), it.lease
		restore.Mod = new(paxos.Number(it.liveMod))
		batch = append(batch, keyWrite{it, client.RestoreCommand{Restore: restore}})
		size += len(it.key) + len(restore.Value)
	}
	return batch
}

// writeBatch sends a batch of writes. Until the time limit, it retries each write whose outcome is unknown or that
// found the cluster unavailable.
func (w *writer) writeBatch(ctx context.Context, batch []keyWrite) error {
	callCtx, cancel := context.WithTimeout(ctx, cmp.Or(w.Timeout, writeTimeout))
	defer cancel()
	for {
		commands := make([]client.RestoreCommand, len(batch))
		for i := range batch {
			commands[i] = batch[i].command
		}
		results, err := w.cluster.PutBack(callCtx, commands)
		if cli.KindOf(err) == "too-large" {
			return w.writeHalves(ctx, batch, err)
		} else if err != nil {
			return err
		}
		var pending []keyWrite
		var last, fatal error
		for i, result := range results {
			switch err := w.recordOutcome(ctx, batch[i], result); {
			case err == nil:
			case isTransient(err):
				pending, last = append(pending, batch[i]), err
			default:
				fatal = cmp.Or(fatal, fmt.Errorf("key %s: %w", displayKey(batch[i].key), err))
			}
		}
		if batch = pending; fatal != nil || len(batch) == 0 || !sleep.For(callCtx, retryPause) {
			return cmp.Or(fatal, last)
		}
	}
}

func isTransient(err error) bool {
	return errors.Is(err, client.ErrUnknown) || errors.Is(err, client.ErrUnavailable) && cli.KindOf(err) != kv.FailFull
}

// writeHalves writes each half of a batch that exceeds the cluster's limits. A single write that is still too large is
// marked as refused.
func (w *writer) writeHalves(ctx context.Context, batch []keyWrite, tooLarge error) error {
	if half := len(batch) / 2; half > 0 {
		if err := w.writeBatch(ctx, batch[:half]); err != nil {
			return err
		}
		return w.writeBatch(ctx, batch[half:])
	}
	batch[0].state = refused
	w.refusal = cmp.Or(w.refusal, fmt.Errorf("key %s: %s", displayKey(batch[0].key), cli.Sentence(tooLarge)))
	return nil
}

// recordOutcome records the outcome of a write in its item. It returns an error if the write has no final outcome.
func (w *writer) recordOutcome(ctx context.Context, op keyWrite, result client.RestoreResult) error {
	op.mayBeApplied = op.mayBeApplied || result.WasRepeated || errors.Is(result.Err, client.ErrUnknown)
	switch kind := cli.KindOf(result.Err); {
	case result.Err == nil:
		op.state, w.revision = written, max(w.revision, result.Revision)
	case kind == kv.FailNoLease:
		op.state = leaseEnded
	case kind != "condition-failed":
		return result.Err
	case !op.mayBeApplied:
		op.state = changedSince
	default: // the key may have been changed by an earlier attempt of this write
		live, err := w.readKey(ctx, client.KV{Key: op.key})
		if err != nil {
			return err
		}
		if op.state = changedSince; live.Mod != 0 && live.Text() == string(op.command.Restore.Value) {
			op.state, w.revision = written, max(w.revision, uint64(live.Mod))
		}
	}
	return nil
}

// stopError returns the error for a run that ended early. It uses the exit codes Unavailable, Usage and Denied only if
// nothing was written.
func (w *writer) stopError(ctx context.Context, items []*item, err error) error {
	const repeatHint = "repeat the command: it compares again, and writes the rest"
	done, isOutcomeUnknown := 0, errors.Is(err, client.ErrUnknown)
	for _, it := range items {
		if it.state == written {
			done++
		}
		isOutcomeUnknown = isOutcomeUnknown || it.mayBeApplied && (it.state == missing || it.state == different)
	}
	if ctx.Err() != nil {
		w.Warn("%d of %d keys are written, perhaps some more; %s", done, len(items), repeatHint)
		return exit.ErrInterrupted
	}
	code, hint := cli.ExitCode(err), repeatHint+"; paxosctl explain shows what is wrong"
	switch {
	case cli.IsCertificateRefused(err):
		hint = "once the nodes trust your certificate, " + repeatHint
	case errors.Is(err, client.ErrDenied):
		hint = "once you may write all the keys, " + repeatHint
	case cli.IsFull(err):
		hint = cli.NeedsRoom + repeatHint
	}
	switch {
	case isOutcomeUnknown, code == exit.Unavailable && done > 0:
		code = exit.Unknown
	case done > 0:
		code = exit.Failure
	}
	return (&exit.Error{Code: code, Hint: hint,
		Err: fmt.Errorf("%d of %d keys are written, then: %s", done, len(items), cli.Sentence(err))}).Because(err)
}

// displayKey returns the name under which the user stored a key, quoted for a message.
func displayKey(key string) string { return human.Cell(kv.FlatName(key)) }
