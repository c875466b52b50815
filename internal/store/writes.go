package store

import (
	"context"

	"paxos/internal/kv"
	"paxos/internal/node/serve"
	"paxos/paxos"
)

// Conditions must all hold for a write to take effect.
type Conditions struct {
	Fences []kv.Fence
	If     []kv.Compare
}

// Write changes one key, or deletes a range of keys: it is a Put, a Delete, an
// Increment or an Append. Its limits are those of the store.
type Write struct {
	kv.Op
	Conditions
}

// WriteResult is the result of a write that took effect.
type WriteResult struct {
	Command  serve.Command
	Revision kv.Revision
	// Key is the key after the write, or nil if it was deleted. It has a value only after an increment: otherwise the
	// writer knows the value.
	Key  *kv.KeyValue
	Prev []kv.KeyValue // the previous keys, if the write asked for them
	// Count is how many keys were deleted, or how many items a list has.
	Count int
}

// readBack returns an operation that reads a key without its value, for use after a write.
func readBack(key string) kv.Op {
	return kv.Op{Range: &kv.Range{Span: kv.Span{Key: key}, KeysOnly: true}}
}

// Key returns the key that is written, or the first key of a range.
func (w *Write) Key() string {
	switch {
	case w.Put != nil:
		return w.Put.Key
	case w.Delete != nil:
		return w.Delete.Key
	case w.Increment != nil:
		return w.Increment.Key
	}
	return w.Append.Key
}

// Txn returns the transaction that executes the write. If a condition fails, the transaction reads the key instead, for
// the error.
func (w *Write) Txn() kv.Txn {
	t := kv.Txn{Fences: w.Fences, If: w.If, Then: []kv.Op{w.Op}}
	if w.Put != nil {
		t.Then = append(t.Then, readBack(w.Put.Key))
	}
	if len(t.If) > 0 {
		t.Else = []kv.Op{{Range: &kv.Range{Span: kv.Span{Key: w.Key()}}}}
	}
	return t
}

// Write changes a key, or deletes a range.
func (s *Store) Write(ctx context.Context, call Call, w Write) (WriteResult, error) {
	r, err := s.Check(call, kv.Encode(w.Txn()))
	if err != nil {
		return WriteResult{}, err
	}
	settled, err := s.submit(ctx, r, s.Timeout(call.Timeout), false)
	isApplied := err == nil && settled.Fate == paxos.FateKnown && settled.Outcome.Verdict == paxos.Applied
	if isApplied && w.Put != nil && len(w.If) == 0 { // most results need not be decoded whole
		if revision, now, ok := kv.WrittenKey(settled.Outcome.Result, w.Put.Key); ok {
			return WriteResult{Command: commandOf(&settled, call.Key), Revision: revision, Key: &now}, nil
		}
	}
	return s.writeResult(&w, &settled, err, call.Key)
}

// Put is Write for a put without options.
func (s *Store) Put(ctx context.Context, call Call, key string, value []byte) (WriteResult, error) {
	return s.Write(ctx, call, Write{Op: kv.Op{Put: &kv.Put{Key: key, Value: string(value)}}})
}

// writeResult returns the result of a write, or says why it had no effect.
func (s *Store) writeResult(w *Write, settled *paxos.Settled, err error, key string) (WriteResult, error) {
	a, err := s.commandResult(settled, err, key)
	switch {
	case err != nil:
		return WriteResult{}, err
	case a.Failure != nil && a.Failure.Code == kv.FailResult && len(w.If) > 0 && !w.returnsPrev():
		return WriteResult{}, a.conditionFailed(nil) // the failed condition read a key that is too large
	case a.Failure != nil:
		return WriteResult{}, a.failure()
	case !a.Succeeded:
		return WriteResult{}, a.conditionFailed(a.Responses)
	}
	out := WriteResult{Command: a.Command, Revision: a.Revision}
	if len(a.Responses) == 0 {
		return out, nil
	}
	first, last := &a.Responses[0], &a.Responses[len(a.Responses)-1]
	switch {
	case w.Delete != nil:
		out.Count, out.Prev = first.Count, first.KVs
		return out, nil
	case w.Append != nil:
		out.Count = last.Count
	case w.Put != nil && w.Put.Prev:
		out.Prev = first.KVs
	}
	if len(last.KVs) > 0 {
		out.Key = &last.KVs[0]
	}
	return out, nil
}

func (w *Write) returnsPrev() bool {
	return w.Put != nil && w.Put.Prev || w.Delete != nil && w.Delete.Prev
}

// conditionFailed returns the error of a write whose condition did not hold. read holds the responses of the
// transaction's Else, from which the error takes the current key.
func (a *CommandResult) conditionFailed(read []kv.Response) error {
	e := serve.NewError(ConditionFailed, "the key is not as the request demands",
		"nothing was changed; the field current shows the key, if it exists")
	if len(read) > 0 && len(read[0].KVs) > 0 {
		e.Extra = &read[0].KVs[0]
	}
	return a.attachTo(e)
}

// CurrentRevision reads the revision of a key's last change, through the log. It returns 0 if the key does not exist or
// the read fails.
func (s *Store) CurrentRevision(ctx context.Context, call Call, key string) kv.Revision {
	call.Key = ""
	a, err := s.Do(ctx, call, kv.Txn{Then: []kv.Op{readBack(key)}})
	if err != nil || len(a.Responses) == 0 || len(a.Responses[0].KVs) == 0 {
		return 0
	}
	return a.Responses[0].KVs[0].Mod
}

// SendResult identifies the command with which Send has appended a value, and its revision.
type SendResult struct {
	Command  serve.Command
	Pending  bool        // the caller did not wait for the outcome
	Revision kv.Revision // zero if Pending is set
}

// Send appends a value to the store's "log of values", an append-only list without keys. With noWait it
// returns as soon as the command has a name, by which the caller can look up the outcome.
func (s *Store) Send(ctx context.Context, call Call, value string, noWait bool) (SendResult, error) {
	r, err := s.Check(call, kv.Append(value))
	if err != nil {
		return SendResult{}, err
	}
	settled, err := s.submit(ctx, r, s.Timeout(call.Timeout), noWait)
	return s.sendResult(&settled, err, call.Key)
}

func (s *Store) sendResult(settled *paxos.Settled, err error, key string) (SendResult, error) {
	if err == nil && settled.Fate == paxos.FatePending {
		return SendResult{Command: commandOf(settled, key), Pending: true}, nil
	}
	a, err := s.commandResult(settled, err, key)
	if err == nil && a.Failure != nil {
		err = a.failure()
	}
	return SendResult{Command: a.Command, Revision: a.Revision}, err
}

// Burn ensures that a command never takes effect, unless it already has, and returns the command's outcome. body is
// kv.Burn of the command's name, or kv.BurnKey of its key.
func (s *Store) Burn(ctx context.Context, call Call, body []byte) (paxos.Outcome, error) {
	r, err := s.Check(call, body)
	if err != nil {
		return paxos.Outcome{}, err
	}
	settled, err := s.submit(ctx, r, s.Timeout(call.Timeout), false)
	if err != nil {
		return paxos.Outcome{}, s.LoopError(err, paxos.KindPropose)
	}
	if e := serve.OutcomeError(&settled, ""); e != nil {
		if settled.Fate == paxos.FateNotApplied {
			e.Hint = "nothing was burnt, and the command may still be applied; DELETE it again when there is a quorum"
		}
		return paxos.Outcome{}, e
	}
	found, err := paxos.DecodeOutcome(settled.Outcome.Result)
	if err == nil {
		return found, nil
	}
	if a, resultErr := s.commandResult(&settled, nil, ""); resultErr == nil && a.Failure != nil {
		return found, a.failure() // the state machine had no room to record the burn
	}
	return found, serve.NewError(serve.Internal, err.Error(), "")
}
