package store

import (
	"context"
	"fmt"
	"time"

	"paxos/internal/kv"
	"paxos/internal/kvjson"
	"paxos/internal/node/serve"
	"paxos/paxos"
)

// Pending is a command that is submitted asynchronously, with Store.Start.
type Pending struct {
	Request
	Results *Results // charges the result to the memory budget; may be nil
	store   *Store
	onDone  func()
	result
}

// Start submits a command. It calls onDone once, when the command's outcome is known or it is refused; onDone must not
// block. Start itself blocks until there is room in the window, which limits the bytes of writes in flight.
func (s *Store) Start(ctx context.Context, p *Pending, call Call, onDone func()) {
	p.store, p.onDone, p.by = s, onDone, call.Caller
	timeout := s.Timeout(call.Timeout)
	if _, ok := s.start(ctx, s.submission(p.Request, timeout, false, p), timeout); !ok {
		p.settled = serve.OverloadedFate
		onDone()
	}
}

// MaxChargePerRequest is the limit on the total Charge of one request's unanswered commands.
const MaxChargePerRequest = 512

// Charge returns how much the command counts towards MaxChargePerRequest: 1, plus 1 for each 2 KiB of its body. A
// cluster needs as much time for 2 KiB as for a small command.
func (p *Pending) Charge() int64 { return 1 + int64(len(p.Body))>>11 }

// Settle implements Receiver.
func (p *Pending) Settle(settled *paxos.Settled, err error) {
	p.result = result{*settled, err}
	p.Results.Keep(&p.settled)
	p.onDone()
}

// DropResult releases the memory of the result. Call it once the command's answer has been written.
func (p *Pending) DropResult() { p.Results.Drop(&p.settled) }

// TimedOut returns a placeholder for a command that was not settled in time. Its outcome is unknown.
func (s *Store) TimedOut(key string) Pending {
	return Pending{Request: Request{Key: key}, store: s, result: result{err: context.DeadlineExceeded}}
}

// WriteResult returns the result of a write of one key or range.
func (p *Pending) WriteResult(w *Write) (WriteResult, error) {
	return p.store.writeResult(w, &p.settled, p.err, p.Key)
}

// SendResult returns the result of a command that appends a value to the log of values (see Store.Send).
func (p *Pending) SendResult() (SendResult, error) {
	return p.store.sendResult(&p.settled, p.err, p.Key)
}

// streamableOps has the operations that streams may carry, keyed by the second byte of their encoding: transactions and
// values for the log. Other operations have their own endpoints, or are not for users.
var streamableOps = map[byte]bool{kv.Append("")[1]: true, kv.AppendTxn(nil, kv.Txn{})[1]: true}

// CheckStreamed is Check for a command that a client has encoded and sent on a stream.
func (s *Store) CheckStreamed(call Call, body []byte) (Request, error) {
	if call.Timeout < time.Millisecond || call.Timeout > serve.MaxTimeout {
		return Request{}, serve.Invalid(fmt.Errorf("a timeout of %v is not between 1ms and %v", call.Timeout,
			serve.MaxTimeout),
			"0 selects the client service's default")
	}
	if len(body) > 1 && !streamableOps[body[1]] {
		return Request{}, serve.Invalid(fmt.Errorf("operation %d cannot be sent on a stream", body[1]),
			"streams carry transactions and values for the log; go doc ./internal/wire shows their form")
	}
	limits := s.Limits()
	limits.ListBytes = s.Settings.MaxValueBytes
	limits.CheckDelete = checkStreamedDelete
	return check(call, body, limits)
}

// checkStreamedDelete guards a delete on a stream. A command has no field for the word all, so a client sends a delete
// that needs it as an HTTP request.
func checkStreamedDelete(span kv.Span) error { return kvjson.CheckDelete(span, false) }

// Submit hands requests from CheckStreamed to the loop, in batches where it can. The window limits the bytes of writes
// in flight. Small requests take a bypass around it, and the others wait for room in it. Submit blocks until each
// request has entered one of the two, or has been refused.
func (s *Store) Submit(ctx context.Context, list []Submission) {
	begun, waited := time.Now(), time.Duration(0)
	noteTurn := func(list ...Submission) {
		for i := 0; i < len(list) && waited > 0; i++ {
			if list[i].Turn != nil {
				list[i].Turn.Store(int64(waited))
			}
		}
	}
	for len(list) > 0 {
		bypassing := 0
		for bypassing < len(list) && s.batcher.bypass.enter(&list[bypassing]) {
			bypassing++
		}
		if bypassing > 0 {
			noteTurn(list[:bypassing]...)
			s.batcher.submit(ctx, serve.MaxTimeout, list[:bypassing]...)
			list = list[bypassing:]
			continue
		}
		sub := list[0]
		list, sub.Ticks = list[1:], sub.Ticks-int(time.Since(begun)/s.Settings.Tick)
		sub, _, ok := s.awaitWindow(ctx, sub, time.Duration(sub.Ticks)*s.Settings.Tick)
		waited = time.Since(begun)
		if noteTurn(sub); ok {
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
