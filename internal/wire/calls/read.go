package calls

import (
	"fmt"

	"paxos/internal/base/codec"
	"paxos/internal/wire"
)

// activityReader reads from a stream's connection. It records that the peer is alive whenever any bytes arrive, even a
// part of a frame.
type activityReader struct{ *Stream }

func (r activityReader) Read(b []byte) (int, error) {
	n, err := r.conn.Read(b)
	if n > 0 {
		r.received.Store(true)
	}
	return n, err
}

// read handles incoming frames until the stream ends.
func (s *Stream) read() {
	for frames := wire.NewFrames(activityReader{s}); ; {
		kind, content, err := frames.Next()
		if err == nil {
			err = s.handleFrame(kind, content)
		}
		if err != nil {
			s.fail(err)
			return
		}
	}
}

// handleFrame handles one frame; kind 0 is a heartbeat. An error ends the stream.
func (s *Stream) handleFrame(kind wire.Kind, content []byte) error {
	switch kind {
	case 0:
	case wire.KindApplied, wire.KindRefused, wire.KindAnswer, wire.KindFound:
		return s.deliver(kind, content)
	case wire.KindLeaving:
		s.drain(false)
	case wire.KindFault:
		return fmt.Errorf("the other side ended the stream: %.200q", content)
	default:
		return fmt.Errorf("%w: kind %d is not an answer", wire.ErrFrame, kind)
	}
	return nil
}

// deliver passes an answer to the call that waits for it. All kinds of answers begin with the request's id.
func (s *Stream) deliver(kind wire.Kind, content []byte) error {
	r := codec.NewReader(content)
	id := r.Uint("id")
	s.mu.Lock()
	e, found := s.calls[id]
	if !found || id > s.lastSent {
		// An unsent request stays in s.calls, so that its caller gets the error that ends the stream.
		s.mu.Unlock()
		return fmt.Errorf("%w: an answer to unknown request %d", wire.ErrFrame, id)
	}
	delete(s.calls, id)
	// Queued requests may be held back while many batched ones are in flight. With one fewer, they may be due.
	if e.batch {
		if s.batched--; s.length > 0 && !s.shouldHold() {
			s.wakeWriter()
		}
	}
	if e.Call != nil {
		s.waitingCallers--
	}
	s.unlockAndEndIfDrained()
	s.capacity.Release(e.units)
	if e.Call != nil {
		e.Kind, e.Answer = kind, append(e.Answer[:0], content...)
		e.finish(nil)
	}
	return nil
}
