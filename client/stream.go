package client

import (
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"paxos/internal/base/silence"
	"paxos/internal/http/calls"
	"paxos/internal/wire"
)

const (
	// streamFrom says which command opens a stream: the second. A program that writes only once is faster with HTTP.
	streamFrom = 2
	// frameMargin bounds the bytes of a frame besides the command's body and key.
	frameMargin = 64
	// maxSpareBytes is the largest buffer size with which a streamedCommand is kept for reuse.
	maxSpareBytes = 32 << 10
)

func (c *Client) countCommand() {
	if c.commands.Load() < streamFrom {
		c.commands.Add(1)
	}
}

// streamTo returns the stream to an address, and opens it if necessary. It returns nil if the
// caller must use HTTP.
func (c *Client) streamTo(b *budget, at int) *calls.Stream {
	if at >= len(c.streams) {
		return nil
	}
	address := c.streams[at]
	if s := address.Stream(); s != nil || c.commands.Load() < streamFrom {
		return s
	}
	opening := address.Open()
	if opening == nil {
		return address.Stream()
	}
	limit := time.NewTimer(time.Until(b.until))
	defer limit.Stop()
	select {
	case <-opening:
	case <-limit.C:
	case <-b.ctx.Done():
	}
	b.readClock()
	return address.Stream()
}

// streamedCommand is one attempt to send a command over a stream.
type streamedCommand struct {
	calls.Call
	budget budget
	key    string
	body   []byte
}

func (s *streamedCommand) Append(b []byte, id uint64) []byte {
	s.budget.now = s.Now
	return wire.AppendWrite(b, id, s.budget.serviceTimeout(), s.key, s.body)
}

func (s *streamedCommand) free(a *calls.Address) {
	if cap(s.body)+cap(s.Answer) <= maxSpareBytes {
		s.budget, s.key = budget{}, ""
		a.Spares.Put(s)
	}
}

// tryStream is like tryHTTP, but uses a stream. If taken is false, nothing was sent and the caller must use HTTP.
func tryStream(b budget, s *calls.Stream, req *request) (next bool, err error, taken bool) {
	x, _ := s.Address.Spares.Get().(*streamedCommand)
	if x == nil {
		x = &streamedCommand{}
	}
	defer x.free(s.Address)
	x.budget, x.key, x.body = b, req.command.idempotencyKey(), req.command.appendBody(x.body[:0])
	x.Now, x.Until, x.Bytes = b.now, b.until, len(x.body)
	if len(x.body)+len(x.key)+frameMargin > wire.MostBytes {
		return false, nil, false // by HTTP, the service explains the limit
	}
	base := s.Address.Base
	err = s.Do(b.ctx, &x.Call, x)
	switch {
	case errors.Is(err, calls.ErrNotTaken):
		return false, nil, false
	case err != nil && x.Left:
		return req.idempotent, &callError{ErrUnknown, silence.Describe(base, time.Since(b.now), err)}, true
	case err != nil: // the command was never sent
		return true, &callError{ErrUnavailable, silence.Describe(base, time.Since(b.now), err)}, true
	}
	problem, err := req.readAnswer(x, s)
	if problem != nil {
		next, err = req.refusalError(problem)
	} else if err != nil {
		next, err = req.unreadableAnswerError(base, err)
	}
	return next, err, true
}

// readAnswer decodes an answer from a stream. A problem means that the command changed nothing.
func (req *request) readAnswer(x *streamedCommand, s *calls.Stream) (problem *Problem, err error) {
	switch x.Kind {
	case wire.KindRefused:
		_, text, err := wire.ReadRefused(x.Answer)
		if err == nil {
			problem = new(Problem)
			err = json.Unmarshal(text, problem)
		}
		if err != nil {
			return nil, err
		}
		return req.command.mapProblem(problem), nil
	case wire.KindApplied:
		applied, err := wire.ReadApplied(x.Answer)
		if err != nil {
			return nil, err
		}
		command := Command{Slot: applied.Slot, Position: applied.Position, Session: applied.Name.Session,
			Sequence: applied.Name.Sequence, IdempotencyKey: x.key, Client: s.From}
		command.Outcome, command.SessionToken = outcomeAndToken(req.command.outcomePath(), applied)
		if err = req.command.setResult(applied.Result, command); err != nil {
			p := (*Problem)(nil)
			errors.As(err, &p)
			return p, err
		}
		return nil, nil
	}
	return nil, fmt.Errorf("%w: kind %d is not an answer to a command", wire.ErrFrame, x.Kind)
}
