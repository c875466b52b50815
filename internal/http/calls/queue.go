package calls

import (
	"runtime"
	"time"
)

const (
	// batchSize is how many questions are worth a write, however many are in flight.
	batchSize = 64
	// The factor and the upper bound of Hold.
	holdPerRequest = 50 * time.Microsecond
	longestHold    = 5 * time.Millisecond
	// writeBytes is the most that one wire.WriteLimit is for: a slow connection is not a stuck one.
	writeBytes = 256 << 10
	// keptBytes is the most that a buffer keeps for the next frames.
	keptBytes = 1 << 20
)

// Hold returns how long a request may wait for others, to share a write, a turn and a sync with them. The time
// follows the work that is in flight, about what one request costs the processors. It does not follow the network: on
// a slow link, waiting for the earlier answers would cost a second round trip.
func Hold(inFlight int) time.Duration {
	return min(time.Duration(inFlight)*holdPerRequest, longestHold)
}

// queue has the frames that are not written. It is used with the stream's mu.
type queue struct {
	frames  []byte
	spare   []byte // the buffer for the next frames
	length  int    // questions among them
	urgent  bool   // something among them must not wait for others
	batched int    // questions with Call.Batch that are not answered
	left    uint64 // the id of the last question that may have left
	writing bool
	late    *time.Timer // for the question that was queued first
}

// isWaiting reports whether queued questions wait for others, because they are few beside those in
// flight: these have the same to wait for at the other side, and their answers bring more.
func (q *queue) isWaiting() bool {
	return !q.urgent && q.length < min((q.batched-q.length)/2, batchSize)
}

// schedule has the question written whose frame was appended. It is called with mu.
func (s *Stream) schedule(batch bool) {
	s.length++
	if batch {
		s.batched++
	} else {
		s.urgent = true
	}
	switch {
	case s.isWaiting():
		if s.length == 1 { // later ones do not delay the first
			s.late.Reset(Hold(s.batched - s.length))
		}
	case s.calls.count == 1 && !s.writing && len(s.frames) < placeBytes:
		s.flush() // alone, it is sooner there without another goroutine
	default:
		s.wakeWriter()
	}
}

func (s *Stream) wakeWriter() {
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

// stopWaiting has queued questions written.
func (s *Stream) stopWaiting() {
	s.mu.Lock()
	s.urgent = len(s.frames) > 0
	s.mu.Unlock()
	s.wakeWriter()
}

// write writes what others queue.
func (s *Stream) write() {
	for {
		select {
		case <-s.over:
			return
		case <-s.wake:
		}
		runtime.Gosched() // who can run has a question too, mostly
		s.mu.Lock()
		if len(s.frames) > 0 && !s.writing && !s.failed {
			s.flush()
		}
		s.mu.Unlock()
	}
}

// flush writes what is queued. It is called with mu, which is unlocked meanwhile.
func (s *Stream) flush() {
	frames := s.frames
	s.frames, s.length, s.urgent = s.spare[:0], 0, false
	s.left, s.writing = s.calls.last, true
	s.mu.Unlock()
	for rest := frames; len(rest) > 0; {
		s.wrote.Store(true)
		n, err := s.conn.Write(rest[:min(len(rest), writeBytes)])
		if err != nil {
			s.fail(err)
			break
		}
		rest = rest[n:]
	}
	if cap(frames) > keptBytes {
		frames = nil
	}
	s.mu.Lock()
	s.spare, s.writing = frames[:0], false
	if len(s.frames) > 0 && !s.isWaiting() {
		s.wakeWriter()
	}
}
