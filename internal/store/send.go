package store

import (
	"context"

	"paxos/kv"
	"paxos/paxos"
)

// SendResult is a value that was added to the log of values, or is on its way there.
type SendResult struct {
	Command  Command
	Pending  bool        // it was not waited for
	Revision kv.Revision // unless it is Pending
}

// Send adds a value to the log of values. With noWait it returns when the value has
// a name, under which its outcome can be asked for.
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

// Burn makes sure that a command never takes effect, unless it did before. Body is
// kv.Burn of the command's name, or kv.BurnKey of its key. It gives the command's outcome.
func (s *Store) Burn(ctx context.Context, call Call, body []byte) (paxos.Outcome, error) {
	r, err := s.Check(call, body)
	if err != nil {
		return paxos.Outcome{}, err
	}
	settled, err := s.submit(ctx, r, s.Timeout(call.Timeout), false)
	if err != nil {
		return paxos.Outcome{}, s.LoopError(err, paxos.KindPropose)
	}
	if e := fateError(&settled, ""); e != nil {
		if settled.Fate == paxos.FateNotApplied {
			e.Hint = "nothing was burnt, and the command may still be applied; DELETE it again when there is a quorum"
		}
		return paxos.Outcome{}, e
	}
	found, err := paxos.DecodeOutcome(settled.Outcome.Result)
	if err == nil {
		return found, nil
	}
	if a, bad := s.commandResult(&settled, nil, ""); bad == nil && a.Failure != nil {
		return found, a.failure() // there was no room for it
	}
	return found, failed(Internal, err.Error(), "")
}
