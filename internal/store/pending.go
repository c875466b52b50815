package store

import (
	"context"
	"fmt"
	"time"

	"paxos/internal/kv"
	"paxos/internal/node/serve"
	"paxos/paxos"
)

// Pending is a command that is submitted asynchronously, with Store.Start.
type Pending struct {
	Request
	Results *Results // nil if the result need not be counted
	store   *Store
	over    func()
	result
}

// Start submits a command. It calls over once, when the command is settled or refused; over must
// not wait. Start itself waits for the command's turn.
func (s *Store) Start(ctx context.Context, p *Pending, call Call, over func()) {
	p.store, p.over, p.by = s, over, call.Caller
	timeout := s.Timeout(call.Timeout)
	if _, ok := s.start(ctx, s.submission(p.Request, timeout, false, p), timeout); !ok {
		p.settled = serve.OverloadedFate
		over()
	}
}

// MostOfOne bounds the total Charge of the unanswered commands of one request.
const MostOfOne = 512

// Charge returns the command's share of MostOfOne: 1, plus 1 for each 2 KiB, which cost a cluster as much time as a
// small command.
func (p *Pending) Charge() int64 { return 1 + int64(len(p.Body))>>11 }

// Settle implements Receiver.
func (p *Pending) Settle(settled *paxos.Settled, err error) {
	p.result = result{*settled, err}
	p.Results.Keep(&p.settled)
	p.over()
}

// DropResult is called when the answer to a settled command is written.
func (p *Pending) DropResult() { p.Results.Drop(&p.settled) }

// Late returns a stand-in for a command that was not settled in time. Its outcome is unknown.
func (s *Store) Late(key string) Pending {
	return Pending{Request: Request{Key: key}, store: s, result: result{err: context.DeadlineExceeded}}
}

// WriteResult returns the result of a write of one key or range.
func (p *Pending) WriteResult(w *Write) (WriteResult, error) {
	return p.store.writeResult(w, &p.settled, p.err, p.Key)
}

// SendResult returns the result of a value for the log.
func (p *Pending) SendResult() (SendResult, error) {
	return p.store.sendResult(&p.settled, p.err, p.Key)
}

// streamed has the operations that streams may carry, by the second byte of their bodies: transactions and values of
// the log. The others have their own endpoints, or are not for users.
var streamed = map[byte]bool{kv.Append("")[1]: true, kv.AppendTxn(nil, kv.Txn{})[1]: true}

// CheckStreamed is Check for a command that a client has encoded and sent on a stream.
func (s *Store) CheckStreamed(call Call, body []byte) (Request, error) {
	if call.Timeout < time.Millisecond || call.Timeout > serve.MaxTimeout {
		return Request{}, serve.Invalid(fmt.Errorf("a timeout of %v is not between 1ms and %v", call.Timeout,
			serve.MaxTimeout),
			"0 selects the client service's default")
	}
	if len(body) > 1 && !streamed[body[1]] {
		return Request{}, serve.Invalid(fmt.Errorf("operation %d cannot be sent on a stream", body[1]),
			"streams carry transactions and values for the log; go doc ./internal/wire shows their form")
	}
	limits := s.Limits()
	limits.ListBytes = s.Settings.MaxValueBytes
	return check(call, body, limits)
}

// Submit hands requests from CheckStreamed to the loop, together where it can. It waits for their turns.
func (s *Store) Submit(ctx context.Context, list []Submission) {
	for begun := time.Now(); len(list) > 0; {
		passing := 0
		for passing < len(list) && s.batcher.bypass.enter(&list[passing]) {
			passing++
		}
		if passing > 0 {
			s.batcher.submit(ctx, serve.MaxTimeout, list[:passing]...)
			list = list[passing:]
			continue
		}
		sub := list[0]
		list, sub.Ticks = list[1:], sub.Ticks-int(time.Since(begun)/s.Settings.Tick)
		if sub, _, ok := s.awaitWindow(ctx, sub, time.Duration(sub.Ticks)*s.Settings.Tick); ok {
			s.batcher.submit(ctx, serve.MaxTimeout, sub)
		} else {
			sub.Receiver.Settle(new(serve.OverloadedFate), nil)
		}
	}
}

// Outcome returns the error of a command given to Submit, or nil if the command took effect.
func (s *Store) Outcome(settled *paxos.Settled, err error, key string) error {
	switch {
	case err != nil:
		return s.LoopError(err, paxos.KindPropose)
	case settled.Fate == paxos.FateKnown && settled.Outcome.Verdict == paxos.Applied &&
		!kv.HasFailure(settled.Outcome.Result):
		return nil
	}
	a, err := s.commandResult(settled, nil, key)
	if err == nil && a.Failure != nil {
		err = a.failure()
	}
	return err
}
