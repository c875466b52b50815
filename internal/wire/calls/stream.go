package calls

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"paxos/internal/wire"
	"paxos/paxos"
)

const (
	// IdleTimeout is how long an unused stream stays open.
	IdleTimeout = 30 * time.Second
	// answerTimeout is how long after its deadline a request may stay unanswered before the stream fails.
	answerTimeout = time.Minute
	// unitBytes is the size of one unit of the window, which bounds the requests in flight. A request takes one unit,
	// and one more for each unitBytes.
	unitBytes = 16 << 10
	// minTimerGap is the shortest time between two checks for overdue calls, except before the first.
	minTimerGap = 5 * time.Millisecond
)

// Do returns these errors for a request that it has not sent.
var (
	ErrNotAccepting = errors.New("the stream accepts no more requests")
	ErrFull         = errors.New("too many requests are waiting for an answer")
)

var (
	errSilent = fmt.Errorf("the peer sent nothing for %v: %w", wire.SilenceLimit, io.ErrUnexpectedEOF)
	errStuck  = fmt.Errorf("the peer read nothing for %v: %w", wire.WriteLimit, io.ErrUnexpectedEOF)
)

// Request is the content of a request.
type Request interface {
	// Append appends the frame with this id. The stream is locked meanwhile.
	Append(b []byte, id uint64) []byte
}

// Call is a request in flight, and its answer. It can be reused after Do has returned.
type Call struct {
	Now      time.Time // roughly the current time; Do updates it if it had to wait
	Deadline time.Time // the deadline for the answer
	Bytes    int       // the size of the request, if it may be large
	Batch    bool      // the request may wait a moment, to be written with others

	Kind      wire.Kind // of the answer
	Answer    []byte    // the answer's frame, after the kind
	MaybeSent bool      // after an error: the request may have been sent, or may still be

	err  error
	done chan struct{} // has capacity 1
}

// entry is an unanswered request. Its Call is nil if the caller has stopped waiting.
type entry struct {
	*Call
	units    int64 // the units of the stream's window that the request holds
	deadline time.Time
	batch    bool
}

// Stream is a connection that carries many concurrent requests.
type Stream struct {
	Address *Address
	From    paxos.NodeID // the node that answers
	// TakesReads is set if a stream of commands also carries reads.
	TakesReads bool

	conn   io.ReadWriteCloser
	cancel context.CancelFunc
	// window is the number of units that may be in flight (see unitBytes), and capacity holds the free ones.
	window   int64
	capacity *semaphore.Weighted
	opened   time.Time
	wake     chan struct{} // signals that there is something to write
	done     chan struct{} // closed when the stream has ended
	received atomic.Bool   // bytes arrived since the last heartbeat
	wrote    atomic.Bool   // a write began since the last heartbeat

	mu             sync.Mutex
	calls          map[uint64]entry // by id; nil after the stream has failed
	lastID         uint64
	waitingCallers int  // calls whose callers are still waiting
	draining       bool // the stream accepts no more requests
	failed         bool
	deadlineTimer  *time.Timer // fires at the earliest deadline of a call
	nextDeadline   time.Time   // zero if there is none
	queue
}

func newStream(a *Address, conn io.ReadWriteCloser, cancel context.CancelFunc, from paxos.NodeID, window int) *Stream {
	s := &Stream{Address: a, From: from, conn: conn, cancel: cancel, window: int64(window), opened: time.Now(),
		capacity: semaphore.NewWeighted(int64(window)), wake: make(chan struct{}, 1), done: make(chan struct{})}
	s.calls = map[uint64]entry{}
	s.deadlineTimer = time.AfterFunc(time.Hour, s.endOverdue)
	s.holdTimer = time.AfterFunc(time.Hour, s.endHold)
	return s
}

func (s *Stream) start() {
	go s.read()
	go s.write()
	go s.monitor()
}

// Do sends a request and waits for its answer. If it returns an error, c.MaybeSent reports whether the request may have
// been sent.
func (s *Stream) Do(ctx context.Context, c *Call, q Request) error {
	c.MaybeSent, c.err = false, nil
	units := min(1+int64(c.Bytes/unitBytes), s.window)
	if err := s.acquireWindow(ctx, c, units); err != nil {
		return err
	}
	if c.done == nil {
		c.done = make(chan struct{}, 1)
	}
	s.mu.Lock()
	if s.draining {
		s.mu.Unlock()
		s.capacity.Release(units)
		return ErrNotAccepting
	}
	s.lastID++
	id := s.lastID
	s.calls[id] = entry{Call: c, units: units, deadline: c.Deadline, batch: c.Batch}
	s.waitingCallers++
	if s.nextDeadline.IsZero() || c.Deadline.Before(s.nextDeadline) {
		s.nextDeadline = c.Deadline
		s.deadlineTimer.Reset(time.Until(c.Deadline))
	}
	s.frames = q.Append(s.frames, id)
	s.schedule(c.Batch)
	s.mu.Unlock()
	select {
	case <-c.done:
	case <-ctx.Done():
		if s.abandon(id) {
			c.MaybeSent = true
			return ctx.Err()
		}
		<-c.done
	}
	return c.err
}

// acquireWindow takes units of the window. If the window is full, it waits until c.Deadline. It fails at once instead
// if Address.Window is set.
func (s *Stream) acquireWindow(ctx context.Context, c *Call, units int64) error {
	if s.capacity.TryAcquire(units) {
		return nil
	}
	if s.Address.Window > 0 {
		return ErrFull
	}
	ctx, cancel := context.WithDeadline(ctx, c.Deadline)
	defer cancel()
	err := s.capacity.Acquire(ctx, units)
	c.Now = time.Now()
	return err
}

// abandon gives up a call, whose units of the window stay taken. It returns false if the call has already finished.
func (s *Stream) abandon(id uint64) bool {
	s.mu.Lock()
	e := s.calls[id]
	wasWaiting := e.Call != nil
	if wasWaiting {
		e.Call = nil
		s.calls[id] = e
		s.waitingCallers--
	}
	s.unlockAndEndIfDrained()
	return wasWaiting
}

// unlockAndEndIfDrained releases s.mu. It also ends the stream if that is draining, and no caller waits for an answer.
func (s *Stream) unlockAndEndIfDrained() {
	done := s.draining && s.waitingCallers == 0
	s.mu.Unlock()
	if done {
		s.fail(ErrNotAccepting)
	}
}

// drain makes the stream refuse new requests, and end when all are answered. healthy means that nothing is wrong with
// the address.
func (s *Stream) drain(healthy bool) {
	s.Address.remove(s, healthy)
	s.mu.Lock()
	s.draining = true
	s.unlockAndEndIfDrained()
}

// fail ends the stream, and finishes all waiting calls with cause.
func (s *Stream) fail(cause error) {
	s.mu.Lock()
	if s.failed {
		s.mu.Unlock()
		return
	}
	s.failed, s.draining = true, true
	open, lastSent := s.calls, s.lastSent
	s.calls, s.waitingCallers = nil, 0
	s.deadlineTimer.Stop()
	s.holdTimer.Stop()
	s.mu.Unlock()
	s.Address.remove(s, false)
	close(s.done)
	_ = s.conn.Close()
	s.cancel()
	for id, e := range open {
		s.capacity.Release(e.units)
		if e.Call != nil {
			e.MaybeSent = id <= lastSent
			e.finish(cause)
		}
	}
}

func (c *Call) finish(err error) {
	c.err = err
	c.done <- struct{}{}
}

// endOverdue finishes the calls whose deadline has passed. It ends the stream if a request is still unanswered
// answerTimeout after its deadline.
func (s *Stream) endOverdue() {
	now := time.Now()
	s.mu.Lock()
	s.nextDeadline = time.Time{}
	unanswered := false
	for id, e := range s.calls {
		switch {
		case e.Call == nil:
			unanswered = unanswered || now.Sub(e.deadline) > answerTimeout
		case !now.Before(e.deadline):
			e.MaybeSent = true
			e.finish(context.DeadlineExceeded)
			e.Call = nil
			s.calls[id] = e
			s.waitingCallers--
		case s.nextDeadline.IsZero() || e.deadline.Before(s.nextDeadline):
			s.nextDeadline = e.deadline
		}
	}
	if !s.nextDeadline.IsZero() {
		s.deadlineTimer.Reset(max(s.nextDeadline.Sub(now), minTimerGap))
	}
	s.unlockAndEndIfDrained()
	if unanswered {
		s.fail(errSilent)
	}
}

// monitor sends heartbeats, and ends a stream that is silent, stuck or idle.
func (s *Stream) monitor() {
	ticker := time.NewTicker(wire.HeartbeatEvery)
	defer ticker.Stop()
	var silent, stuck, idle time.Duration
	for last := uint64(0); ; {
		select {
		case <-s.done:
			return
		case <-ticker.C:
		}
		silent, stuck, idle = silent+wire.HeartbeatEvery, stuck+wire.HeartbeatEvery, idle+wire.HeartbeatEvery
		if s.received.Swap(false) {
			silent = 0
		}
		s.mu.Lock()
		if s.wrote.Swap(false) || !s.writing {
			stuck = 0
		}
		if len(s.calls) > 0 || s.lastID != last {
			idle, last = 0, s.lastID
		}
		s.frames, s.urgent = wire.AppendHeartbeat(s.frames), true
		s.mu.Unlock()
		s.wakeWriter()
		s.endOverdue()
		switch {
		case silent >= wire.SilenceLimit:
			s.fail(errSilent)
		case stuck >= wire.WriteLimit:
			s.fail(errStuck)
		case idle >= IdleTimeout:
			s.drain(true)
		}
	}
}
