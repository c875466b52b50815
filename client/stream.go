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

// A stream is a long-lived connection to a client service. It carries many commands at once, as binary frames (package
// wire). The Client sends writes over a stream when it can, and falls back to HTTP.

const (
	// firstStreamedCommand is the number of the command that opens a stream. A program that writes only once is faster
	// with HTTP.
	firstStreamedCommand = 2
	// frameMargin bounds the bytes of a frame besides the command's body and key.
	frameMargin = 64
	// maxSpareBytes is the largest buffer size with which a streamedCommand is kept for reuse.
	maxSpareBytes = 32 << 10
)

func (c *Client) countCommand() {
	if c.commandCount.Load() < firstStreamedCommand {
		c.commandCount.Add(1)
	}
}

// streamTo returns the stream to an address, and opens it if necessary. It returns nil if the
// caller must use HTTP.
func (c *Client) streamTo(b *timeBudget, at int) *calls.Stream {
	if at >= len(c.streams) {
		return nil
	}
	address := c.streams[at]
	if s := address.Stream(); s != nil || c.commandCount.Load() < firstStreamedCommand {
		return s
	}
	opening := address.Open()
	if opening == nil {
		return address.Stream()
	}
	limit := time.NewTimer(time.Until(b.deadline))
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
	budget timeBudget
	key    string
	body   []byte
}

// Append appends the command's frame to b. The stream calls it just before sending, so the timeout is up to date.
func (s *streamedCommand) Append(b []byte, id uint64) []byte {
	s.budget.now = s.Now
	return wire.AppendWrite(b, id, s.budget.serviceTimeout(), s.key, s.body)
}

// free returns s to the address's pool, unless its buffers are large.
func (s *streamedCommand) free(a *calls.Address) {
	if cap(s.body)+cap(s.Answer) <= maxSpareBytes {
		s.budget, s.key = timeBudget{}, ""
		a.CallPool.Put(s)
	}
}

// tryStream is like tryHTTP, but uses a stream. If usedStream is false, nothing was sent and the caller must use HTTP.
func tryStream(b timeBudget, s *calls.Stream, req *request) (next bool, err error, usedStream bool) {
	cmd, _ := s.Address.CallPool.Get().(*streamedCommand)
	if cmd == nil {
		cmd = &streamedCommand{}
	}
	defer cmd.free(s.Address)
	cmd.budget, cmd.key, cmd.body = b, req.command.idempotencyKey(), req.command.appendBody(cmd.body[:0])
	cmd.Now, cmd.Deadline, cmd.Bytes = b.now, b.deadline, len(cmd.body)
	if len(cmd.body)+len(cmd.key)+frameMargin > wire.MaxFrameBytes {
		return false, nil, false // by HTTP, the service explains the limit
	}
	base := s.Address.Base
	err = s.Do(b.ctx, &cmd.Call, cmd)
	switch {
	case errors.Is(err, calls.ErrNotAccepting):
		return false, nil, false
	case err != nil && cmd.MaybeSent: // the command may have been sent
		return req.idempotent, &callError{ErrUnknown, silence.Describe(base, time.Since(b.now), err)}, true
	case err != nil: // the command was never sent
		return true, &callError{ErrUnavailable, silence.Describe(base, time.Since(b.now), err)}, true
	}
	problem, err := req.readAnswer(cmd, s)
	if problem != nil {
		next, err = req.refusalError(problem)
	} else if err != nil {
		next, err = req.unreadableAnswerError(base, err)
	}
	return next, err, true
}

// readAnswer decodes an answer from a stream. A problem means that the command changed nothing.
func (req *request) readAnswer(cmd *streamedCommand, s *calls.Stream) (problem *Problem, err error) {
	switch cmd.Kind {
	case wire.KindRefused:
		_, text, err := wire.DecodeRefused(cmd.Answer)
		if err == nil {
			problem = new(Problem)
			err = json.Unmarshal(text, problem)
		}
		if err != nil {
			return nil, err
		}
		return req.command.mapProblem(problem), nil
	case wire.KindApplied:
		applied, err := wire.DecodeApplied(cmd.Answer)
		if err != nil {
			return nil, err
		}
		command := Command{Slot: applied.Slot, Position: applied.Position, Session: applied.Name.Session,
			Sequence: applied.Name.Sequence, IdempotencyKey: cmd.key, Client: s.From}
		command.Outcome, command.SessionToken = outcomeAndToken(req.command.outcomePath(), applied)
		if err = req.command.setResult(applied.Result, command); err != nil {
			p := (*Problem)(nil)
			errors.As(err, &p)
			return p, err
		}
		return nil, nil
	}
	return nil, fmt.Errorf("%w: kind %d is not an answer to a command", wire.ErrFrame, cmd.Kind)
}
