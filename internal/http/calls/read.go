package calls

import (
	"fmt"

	"paxos/internal/base/codec"
	"paxos/internal/wire"
)

// reader is what a stream reads: whatever comes, were it a part of a frame, is a sign of life.
type reader struct{ *Stream }

func (r reader) Read(b []byte) (int, error) {
	n, err := r.conn.Read(b)
	if n > 0 {
		r.heard.Store(true)
	}
	return n, err
}

// read takes answers until the stream ends.
func (s *Stream) read() {
	for frames := wire.NewFrames(reader{s}); ; {
		kind, content, err := frames.Next()
		if err == nil {
			err = s.take(kind, content)
		}
		if err != nil {
			s.fail(err)
			return
		}
	}
}

// take takes a frame. An error ends the stream.
func (s *Stream) take(kind wire.Kind, content []byte) error {
	switch kind {
	case 0:
	case wire.KindApplied, wire.KindRefused, wire.KindAnswer:
		return s.answer(kind, content)
	case wire.KindLeaving:
		s.leave(false)
	case wire.KindFault:
		return fmt.Errorf("the other side ended the stream: %.200q", content)
	default:
		return fmt.Errorf("%w: kind %d is not an answer", wire.ErrFrame, kind)
	}
	return nil
}

// answer hands an answer to who waits for it. All kinds of answers begin with the id.
func (s *Stream) answer(kind wire.Kind, content []byte) error {
	r := codec.NewReader(content)
	id := r.Uint("id")
	s.mu.Lock()
	found := s.calls.get(id)
	if found == nil || id > s.left {
		// One that has not left stays: who asked it is told that the stream ended.
		s.mu.Unlock()
		return fmt.Errorf("%w: an answer to unknown request %d", wire.ErrFrame, id)
	}
	e := *found
	s.calls.remove(found)
	if e.batch {
		if s.batched--; s.length > 0 && !s.isWaiting() {
			s.wakeWriter()
		}
	}
	if e.Call != nil {
		s.awaited--
	}
	s.unlock()
	s.room.Release(e.places)
	if e.Call != nil {
		e.Kind, e.Answer = kind, append(e.Answer[:0], content...)
		e.end(nil)
	}
	return nil
}
