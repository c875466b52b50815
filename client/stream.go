package client

import (
	"errors"
	"fmt"
	"net/http"
	"sync/atomic"
	"time"

	"paxos/internal/base/silence"
	"paxos/internal/wire"
	"paxos/internal/wire/calls"
	"paxos/internal/wire/httpcall"
)

// A stream is a long-lived connection to a client service. It carries many commands at once, as binary frames (package
// wire). When it can, the Client sends writes over one stream and Gets over another. Otherwise it uses HTTP.

const (
	// firstStreamedCall is the number of the write or Get that opens a stream. A program that calls only once is
	// faster with HTTP.
	firstStreamedCall = 2
	// frameMargin bounds the bytes of a frame besides the command's body and key.
	frameMargin = 64
	// maxSpareBytes is the largest buffer size with which a streamedCall is kept for reuse.
	maxSpareBytes = 32 << 10
)

// streamSet has a stream to each of a Client's addresses. Its zero value has none, so all calls use HTTP.
type streamSet struct {
	addresses []*calls.Address
	calls     atomic.Int64 // counted up to firstStreamedCall
}

func (s *streamSet) init(transport http.RoundTripper, bases []string) {
	for _, base := range bases {
		s.addresses = append(s.addresses, &calls.Address{Transport: transport, Base: base,
			Method: http.MethodPost, Path: "/send", Protocol: wire.Protocol, LongestPause: 5 * time.Second})
	}
}

func (s *streamSet) close() {
	for _, a := range s.addresses {
		a.Close()
	}
}

func (s *streamSet) countCall() {
	if s.calls.Load() < firstStreamedCall {
		s.calls.Add(1)
	}
}

// to returns the stream to the address with the index at, and begins to open it if necessary. It returns nil if the
// caller must use HTTP. A write sets waits, and waits for the opening until the deadline of b. A read does not, so an
// Upgrade that hangs never delays it.
func (s *streamSet) to(b *timeBudget, at int, waits bool) *calls.Stream {
	if at >= len(s.addresses) {
		return nil
	}
	address := s.addresses[at]
	if open := address.Stream(); open != nil || s.calls.Load() < firstStreamedCall {
		return open
	}
	opening := address.Open()
	if opening == nil || !waits {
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

// streamedCall is one attempt to send a command or a read over a stream.
type streamedCall struct {
	calls.Call
	budget timeBudget
	get    *keyRead // nil for a command
	key    string   // the command's idempotency key
	body   []byte
}

// spareCall returns a streamedCall from the address's pool, or a new one.
func spareCall(a *calls.Address) *streamedCall {
	if x, ok := a.CallPool.Get().(*streamedCall); ok {
		return x
	}
	return &streamedCall{}
}

// Append appends the frame of the command or read to b. The stream calls it just before sending, so the timeout is up
// to date.
func (s *streamedCall) Append(b []byte, id uint64) []byte {
	if s.budget.now = s.Now; s.get != nil {
		read := wire.Read{ID: id, Timeout: s.budget.serviceTimeout(), Consistency: s.get.freshness, Seen: s.get.seen}
		return wire.AppendRead(b, read, s.get.key)
	}
	return wire.AppendWrite(b, id, s.budget.serviceTimeout(), s.key, s.body)
}

// free returns s to the address's pool, unless its buffers are large.
func (s *streamedCall) free(a *calls.Address) {
	if cap(s.body)+cap(s.Answer) <= maxSpareBytes {
		s.budget, s.get, s.key = timeBudget{}, nil, ""
		a.CallPool.Put(s)
	}
}

// tryStream makes one attempt to send a command, like tryHTTP, but over a stream. next reports whether the caller may
// try another address. If usedStream is false, nothing was sent and the caller must use HTTP.
func tryStream(b timeBudget, s *calls.Stream, req *request) (next bool, err error, usedStream bool) {
	cmd := spareCall(s.Address)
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
		return req.idempotent, httpcall.NewError(ErrUnknown, silence.Describe(base, time.Since(b.now), err)), true
	case err != nil: // the command was never sent
		return true, httpcall.NewError(ErrUnavailable, silence.Describe(base, time.Since(b.now), err)), true
	}
	problem, err := req.readAnswer(cmd, s)
	if problem != nil {
		next, err = req.refusalError(problem)
	} else if err != nil {
		next, err = req.unreadableAnswerError(base, err)
	}
	return next, err, true
}

// readAnswer decodes an answer from a stream, and stores the result in req.command. It returns a Problem if the service
// or the state machine refused the command, which then changed nothing.
func (req *request) readAnswer(cmd *streamedCall, s *calls.Stream) (problem *Problem, err error) {
	switch cmd.Kind {
	case wire.KindRefused:
		if problem, err = readRefusal(cmd.Answer); err != nil {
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
