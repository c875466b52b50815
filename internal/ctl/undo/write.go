package undo

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"paxos/client"
	"paxos/internal/base/exit"
	"paxos/internal/base/sleep"
	"paxos/internal/ctl/cli"
	"paxos/internal/kv"
	"paxos/internal/wire/httpcall"
	"paxos/paxos"
)

// batchLimits bound a batch, which is one request, and the batches in flight. A single key may exceed bytes.
type batchLimits struct{ keys, bytes, inflight int }

// txnKeys keeps a transaction within the default limit on operations: each key has up to two puts and two conditions.
const txnKeys = 256

var (
	// A restore gives each key its own revision, in the order in which the keys were created.
	restoreLimits = batchLimits{keys: 1000, bytes: 1 << 20, inflight: 1}
	// An import writes a batch in one transaction. That is a large command, so more batches in flight would only queue.
	importLimits = batchLimits{keys: txnKeys, bytes: 128 << 10, inflight: 8}
)

const (
	// WriteTimeout is the default time limit for one batch of writes. It is longer than a restart of the cluster.
	WriteTimeout = time.Minute
	retryPause   = 100 * time.Millisecond
)

// keyWrite is a key of the plan, with the command that writes it.
type keyWrite struct {
	*item
	command client.RestoreCommand
}

// writeAll writes each key of p.writes on condition that it has not changed since the comparison, and updates its
// state. The values that shrink go first, because they make room in a quota for the others.
func (p *plan) writeAll(ctx context.Context) error {
	progress := p.StartProgress("written", len(p.writes))
	defer progress.Finish()
	var shrinking, others []*item
	for _, it := range p.writes {
		switch {
		case it.liveMod > p.comparedAt: // it was changed during the comparison
			it.state = changedSince
		case it.growth < 0:
			shrinking = append(shrinking, it)
		default:
			others = append(others, it)
		}
	}
	slices.SortStableFunc(others, func(a, b *item) int { return cmp.Compare(a.create, b.create) })
	err := p.raiseRevision(ctx)
	for _, items := range [][]*item{shrinking, others} {
		if err == nil {
			err = p.writeBatches(ctx, items, progress)
		}
	}
	if progress.Finish(); err != nil {
		return p.stopError(ctx, err)
	}
	return nil
}

// revisionMargin covers the revisions that etcd issues after a file was written, as its leases end.
const revisionMargin = 1_000_000

// raisesRevision reports whether the store's revision must rise above that of the etcd from which a file comes.
func (p *plan) raisesRevision() bool {
	f := p.source.File
	return f != nil && f.EtcdRevision != 0 && (len(p.writes) > 0 || p.comparedAt <= f.EtcdRevision)
}

// raiseRevision raises the store's revision above etcd's, so that the revisions of imported keys do not decrease. This
// also ends the watches of those keys.
func (p *plan) raiseRevision(ctx context.Context) error {
	if !p.raisesRevision() {
		return nil
	}
	f := p.source.File
	request := client.RevisionRaise{Above: paxos.Number(f.EtcdRevision + revisionMargin)}
	for _, prefix := range f.Prefixes {
		request.Prefixes = append(request.Prefixes, []byte(prefix))
	}
	raised, err := cli.WithinTimeout(ctx, p.Env, func(ctx context.Context) (client.Written, error) {
		return p.cluster.RaiseRevision(ctx, request)
	})
	if err == nil {
		p.Inform("the store's revision is now %d, above etcd's %d; watches of %q must read again", raised.Revision,
			f.EtcdRevision, f.Prefixes)
	}
	return err
}

// writeBatches writes items in batches. After an error it begins no batch, but awaits those in flight, because the exit
// code depends on their outcomes.
func (p *plan) writeBatches(ctx context.Context, items []*item, progress *cli.Progress) error {
	limits := restoreLimits
	if p.source.File != nil {
		limits = importLimits
	}
	group, stopped := errgroup.WithContext(ctx)
	group.SetLimit(limits.inflight)
	for len(items) > 0 && stopped.Err() == nil {
		batch, err := p.nextBatch(ctx, items, limits)
		if err != nil {
			return cmp.Or(group.Wait(), err)
		}
		items = items[len(batch):]
		group.Go(func() error {
			if stopped.Err() != nil {
				return nil
			}
			defer progress.Add(len(batch))
			return inHalves(batch, isTooLarge, func(part []keyWrite) error { return p.writeBatch(ctx, part) })
		})
	}
	return cmp.Or(group.Wait(), ctx.Err())
}

// nextBatch returns the writes for as many of the first items as fit in one request. It grants their leases, so that
// these do not run out while earlier keys are written.
func (p *plan) nextBatch(ctx context.Context, items []*item, limits batchLimits) ([]keyWrite, error) {
	batch := make([]keyWrite, 0, min(limits.keys, len(items)))
	for size := 0; len(batch) < cap(batch) && size < limits.bytes; {
		it := items[len(batch)]
		if err := p.grant(ctx, it.lease); err != nil {
			return nil, err
		}
		batch = append(batch, p.newWrite(it))
		size += len(it.key) + int(it.size)
	}
	return batch, nil
}

// newWrite loads the value of an item, and returns its write.
func (p *plan) newWrite(it *item) keyWrite {
	op := client.RestoreOp{Key: []byte(it.key), Annotation: it.annotation}
	op.Value = []byte(p.source.value(it.key))
	if it.state != notCompared {
		op.Mod, op.SeenAt = new(paxos.Number(it.liveMod)), paxos.Number(p.comparedAt)
	}
	if l := p.leases[it.lease]; l != nil && l.expires.IsZero() {
		op.Lease = l.id
	} else if l != nil {
		op.TTL = paxos.Number(max(time.Until(l.expires), milliseconds(kv.MinTTL)).Milliseconds())
	}
	return keyWrite{it, client.RestoreCommand{Restore: op}}
}

// writeBatch writes a batch within the time limit. An import first tries one transaction.
func (p *plan) writeBatch(ctx context.Context, batch []keyWrite) error {
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(p.Timeout, WriteTimeout))
	defer cancel()
	if p.source.File == nil {
		return p.writeEach(ctx, batch)
	}
	done, err := p.cluster.Txn(ctx, p.newTxn(batch))
	for _, op := range batch {
		if op.mayBeApplied = errors.Is(err, client.ErrUnknown); done.Succeeded {
			op.state, op.liveMod = written, kv.Revision(done.Revision)
		}
	}
	// Single commands tell which key has failed, and take larger values.
	if err == nil && !done.Succeeded || cli.KindOf(err) == kv.FailNoLease || isTooLarge(err) && len(batch) == 1 {
		return p.writeEach(ctx, batch)
	}
	return err
}

// newTxn returns the transaction that writes a batch, whose keys are sorted.
func (p *plan) newTxn(batch []keyWrite) client.Txn {
	txn := client.Txn{Then: make([]client.Operation, 0, len(batch))}
	add := func(key string, v client.RestoredValue) {
		if v.Mod != nil && !p.isVacant {
			txn.If = append(txn.If, client.Unchanged(key, *v.Mod))
		}
		txn.Then = append(txn.Then, putOperation(key, v))
	}
	for _, op := range batch {
		if add(op.key, op.command.Restore.RestoredValue); op.annotation != nil {
			add(kv.Lasting.Key(op.key), *op.annotation)
		}
	}
	if p.isVacant { // one condition on the range costs the learners less than one on each key
		for _, span := range spansOver(batch[0].key, batch[len(batch)-1].key) {
			txn.If = append(txn.If, client.Condition{KeySpan: span, Mod: new(paxos.Number)})
		}
	}
	return txn
}

func putOperation(key string, v client.RestoredValue) client.Operation {
	op := client.ThenPut(key, string(v.Value))
	if v.Lease != 0 {
		op.Put.Lease = new(v.Lease)
	}
	return op
}

// writeEach sends a batch as a list of commands, each with its own outcome. Until ctx ends, it retries each write whose
// outcome is unknown or that found the cluster unavailable.
func (p *plan) writeEach(ctx context.Context, batch []keyWrite) error {
	for {
		commands := make([]client.RestoreCommand, len(batch))
		for i := range batch {
			c := &batch[i].command
			if c.Restore.Mod == nil && c.IdempotencyKey == "" { // no condition stops a second copy of this write
				c.IdempotencyKey = paxos.CallKeyPrefix + rand.Text()
			}
			commands[i] = *c
		}
		results, err := p.cluster.PutBack(ctx, commands)
		if err != nil {
			return err
		}
		var pending []keyWrite
		var last, fatal error
		for i, result := range results {
			switch err := p.recordOutcome(ctx, batch[i], result); {
			case err == nil:
			case isTransient(err):
				pending, last = append(pending, batch[i]), err
			default:
				fatal = cmp.Or(fatal, fmt.Errorf("key %s: %w", displayKey(batch[i].key), err))
			}
		}
		if batch = pending; fatal != nil || len(batch) == 0 || !sleep.For(ctx, retryPause) {
			return cmp.Or(fatal, last)
		}
	}
}

func isTransient(err error) bool {
	return errors.Is(err, client.ErrUnknown) || errors.Is(err, client.ErrUnavailable) && !cli.IsFull(err)
}

// recordOutcome records the outcome of a write in its item. It returns an error if the write has no final outcome.
func (p *plan) recordOutcome(ctx context.Context, op keyWrite, result client.RestoreResult) error {
	op.mayBeApplied = op.mayBeApplied || result.WasRepeated || errors.Is(result.Err, client.ErrUnknown)
	switch kind := cli.KindOf(result.Err); {
	case result.Err == nil:
		op.state, op.liveMod = written, kv.Revision(result.Revision)
	case kind == kv.FailNoLease:
		op.state = leaseEnded
	case kind != "condition-failed":
		return result.Err
	default: // the key may have been written by an earlier attempt of this write, or by a second run of the command
		live, err := p.readKey(ctx, client.KV{Key: op.key})
		switch {
		case err != nil:
			return err
		case live.Mod == 0 || live.Text() != string(op.command.Restore.Value) || (live.Lease == nil) != (op.lease == 0):
			op.state = changedSince
		case op.mayBeApplied:
			op.state, op.liveMod = written, kv.Revision(live.Mod)
		default:
			op.state = equal
		}
	}
	return nil
}

// stopError returns the error for a run that ended early. It uses the exit codes Unavailable, Usage and Denied only if
// nothing was written, and Unknown only if the cluster has not answered.
func (p *plan) stopError(ctx context.Context, err error) error {
	const repeatHint = "repeat the command: it compares again, and writes the rest"
	done, isOutcomeUnknown := 0, errors.Is(err, client.ErrUnknown)
	for _, it := range p.writes {
		switch it.state {
		case written:
			done++
		case missing, different, notCompared:
			isOutcomeUnknown = isOutcomeUnknown || it.mayBeApplied
		}
	}
	if ctx.Err() != nil {
		p.Warn("%d of %d keys are written, perhaps some more; %s", done, len(p.writes), repeatHint)
		return exit.ErrInterrupted
	}
	code, hint := cli.ExitCode(err), repeatHint+"; paxosctl explain shows what is wrong"
	switch {
	case httpcall.IsCertificateRefused(err):
		hint = "once the nodes trust your certificate, " + repeatHint
	case errors.Is(err, client.ErrDenied):
		hint = "once you may write all the keys, " + repeatHint
	case cli.IsFull(err):
		hint = cli.NeedsRoom + repeatHint
	}
	switch {
	case isOutcomeUnknown, code == exit.Unavailable && done > 0 && !cli.IsFull(err):
		code = exit.Unknown
	case done > 0:
		code = exit.Failure
	}
	return (&exit.Error{Code: code, Hint: hint,
		Err: fmt.Errorf("%d of %d keys are written, then: %s", done, len(p.writes), cli.Sentence(err))}).Because(err)
}
