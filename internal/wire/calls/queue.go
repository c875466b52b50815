package calls

import (
	"runtime"
	"time"
)

const (
	// batchSize is the number of queued requests at which they are written without delay, however many are in flight.
	batchSize = 64
	// A request is held back by holdPerRequest for each request in flight, and at most by maxHold. See BatchDelay.
	holdPerRequest = 50 * time.Microsecond
	maxHold        = 5 * time.Millisecond
	// writeBytes is the size limit of one write. Each write must finish within wire.WriteLimit, so a larger one could
	// make a slow connection count as stuck.
	writeBytes = 256 << 10
	// maxKeptBuffer is the largest buffer that is kept for the next frames.
	maxKeptBuffer = 1 << 20
)

// BatchDelay returns how long a request may be held back to wait for others, so that they share a write, a turn of the
// node's loop and a disk sync. The time grows with the requests in flight, by about the processor time of one request.
// It does not depend on the network: on a slow link, waiting for the earlier answers would cost a second round trip.
func BatchDelay(inFlight int) time.Duration {
	return min(time.Duration(inFlight)*holdPerRequest, maxHold)
}

// queue holds the frames that are not written yet. The stream's mu guards it.
type queue struct {
	frames    []byte
	spare     []byte // the buffer for the next frames
	length    int    // the number of requests in frames
	urgent    bool   // frames has something that must be written at once
	batched   int    // unanswered requests with Call.Batch, including the queued ones
	lastSent  uint64 // the id of the last request that may have been sent
	writing   bool
	holdTimer *time.Timer // ends the hold of the request that was queued first
}

// shouldHold reports whether the queued requests should wait for more. They should if they are few compared with the
// requests in flight: the node is busy with those anyway, and their answers will cause new requests.
func (q *queue) shouldHold() bool {
	return !q.urgent && q.length < min((q.batched-q.length)/2, batchSize)
}

// schedule arranges for the request that was just appended to frames to be written. If batch is set, the request may be
// held back to wait for others. The caller must hold s.mu.
func (s *Stream) schedule(batch bool) {
	s.length++
	if batch {
		s.batched++
	} else {
		s.urgent = true
	}
	switch {
	case s.shouldHold():
		if s.length == 1 { // later requests do not extend the hold
			s.holdTimer.Reset(BatchDelay(s.batched - s.length))
		}
	case len(s.calls) == 1 && !s.writing && len(s.frames) < unitBytes:
		s.flush() // a lone request is faster without another goroutine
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

// endHold makes the writer send the queued requests now.
func (s *Stream) endHold() {
	s.mu.Lock()
	s.urgent = len(s.frames) > 0
	s.mu.Unlock()
	s.wakeWriter()
}

// write is the writer goroutine. It sends the queued frames whenever it is woken.
func (s *Stream) write() {
	for {
		select {
		case <-s.done:
			return
		case <-s.wake:
		}
		runtime.Gosched() // runnable goroutines are likely to queue requests too
		s.mu.Lock()
		if len(s.frames) > 0 && !s.writing && !s.failed {
			s.flush()
		}
		s.mu.Unlock()
	}
}

// flush writes the queued frames. The caller must hold s.mu, which flush releases during the write.
func (s *Stream) flush() {
	frames := s.frames
	s.frames, s.length, s.urgent = s.spare[:0], 0, false
	s.lastSent, s.writing = s.lastID, true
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
	if cap(frames) > maxKeptBuffer {
		frames = nil
	}
	s.mu.Lock()
	s.spare, s.writing = frames[:0], false
	if len(s.frames) > 0 && !s.shouldHold() {
		s.wakeWriter()
	}
}
