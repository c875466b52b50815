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
	// IdleTimeout is how long a stream stays open that nobody uses.
	IdleTimeout = 30 * time.Second
	// answerTimeout is how long after its call's end a question is answered at the latest.
	answerTimeout = time.Minute
	// placeBytes is what one place of the window holds: a larger question takes several.
	placeBytes = 16 << 10
	// alarmGap is the least time between two looks at what is overdue, but for the first.
	alarmGap = 5 * time.Millisecond
)

// Errors of Do for a question that was not begun.
var (
	ErrNotTaken = errors.New("the stream accepts no more requests")
	ErrFull     = errors.New("too many requests are waiting for an answer")
)

var (
	errSilent = fmt.Errorf("the peer sent nothing for %v: %w", wire.SilenceLimit, io.ErrUnexpectedEOF)
	errStuck  = fmt.Errorf("the peer read nothing for %v: %w", wire.WriteLimit, io.ErrUnexpectedEOF)
)

// Question is what is asked.
type Question interface {
	// Append appends the frame with this id. The stream is locked meanwhile.
	Append(b []byte, id uint64) []byte
}

// Call is a question on its way, and its answer. It can be used again when Do has returned.
type Call struct {
	Now   time.Time // about; Do sets it if it waited for room
	Until time.Time // how long an answer is waited for
	Bytes int       // of the question, if it may be large
	Batch bool      // it may wait a moment, to be written with others

	Kind   wire.Kind // of the answer
	Answer []byte    // what follows the kind
	Left   bool      // if there is no answer: the question may have left, or may still

	err  error
	done chan struct{} // has room for one
}

// Stream is a connection for questions.
type Stream struct {
	Address *Address
	From    paxos.NodeID // who answers
	conn    io.ReadWriteCloser
	cancel  context.CancelFunc
	window  int64
	room    *semaphore.Weighted
	opened  time.Time
	wake    chan struct{} // there is something to write
	over    chan struct{} // closed when it has failed, or is done with
	heard   atomic.Bool   // something came since the last beat
	wrote   atomic.Bool   // a write was begun since the last beat

	mu      sync.Mutex
	calls   table
	awaited int  // calls for which somebody waits
	leaving bool // it takes no more questions
	failed  bool
	alarm   *time.Timer // for the call that ends next
	alarmAt time.Time   // zero if there is none
	queue
}

func newStream(a *Address, conn io.ReadWriteCloser, cancel context.CancelFunc, from paxos.NodeID, window int) *Stream {
	s := &Stream{Address: a, From: from, conn: conn, cancel: cancel, window: int64(window), opened: time.Now(),
		room: semaphore.NewWeighted(int64(window)), wake: make(chan struct{}, 1), over: make(chan struct{})}
	s.alarm = time.AfterFunc(time.Hour, s.endOverdue)
	s.late = time.AfterFunc(time.Hour, s.stopWaiting)
	return s
}

func (s *Stream) start() {
	go s.read()
	go s.write()
	go s.watch()
}

// Do asks a question and waits for its answer. The error says why there is none, and c.Left whether
// the question may have left.
func (s *Stream) Do(ctx context.Context, c *Call, q Question) error {
	c.Left, c.err = false, nil
	places := min(1+int64(c.Bytes/placeBytes), s.window)
	if err := s.takeRoom(ctx, c, places); err != nil {
		return err
	}
	if c.done == nil {
		c.done = make(chan struct{}, 1)
	}
	s.mu.Lock()
	if s.leaving {
		s.mu.Unlock()
		s.room.Release(places)
		return ErrNotTaken
	}
	id := s.calls.add(entry{Call: c, places: places, until: c.Until, batch: c.Batch})
	s.awaited++
	if s.alarmAt.IsZero() || c.Until.Before(s.alarmAt) {
		s.alarmAt = c.Until
		s.alarm.Reset(time.Until(c.Until))
	}
	s.frames = q.Append(s.frames, id)
	s.schedule(c.Batch)
	s.mu.Unlock()
	select {
	case <-c.done:
	case <-ctx.Done():
		if s.abandon(id) {
			c.Left = true
			return ctx.Err()
		}
		<-c.done
	}
	return c.err
}

// takeRoom takes places of the window, and waits for them if that is allowed.
func (s *Stream) takeRoom(ctx context.Context, c *Call, places int64) error {
	if s.room.TryAcquire(places) {
		return nil
	}
	if s.Address.Window > 0 {
		return ErrFull
	}
	ctx, cancel := context.WithDeadline(ctx, c.Until)
	defer cancel()
	err := s.room.Acquire(ctx, places)
	c.Now = time.Now()
	return err
}

// abandon gives up a call, whose place stays taken. It reports false if the answer is there.
func (s *Stream) abandon(id uint64) bool {
	s.mu.Lock()
	e := s.calls.get(id)
	awaited := e != nil && e.Call != nil
	if awaited {
		e.Call = nil
		s.awaited--
	}
	s.unlock()
	return awaited
}

// unlock unlocks mu, and ends the stream if it takes no more questions and nobody waits for an
// answer.
func (s *Stream) unlock() {
	done := s.leaving && s.awaited == 0
	s.mu.Unlock()
	if done {
		s.fail(ErrNotTaken)
	}
}

// leave makes the stream take no more questions, and end when all are answered. Good says that
// nothing is wrong with the address.
func (s *Stream) leave(good bool) {
	s.Address.remove(s, good)
	s.mu.Lock()
	s.leaving = true
	s.unlock()
}

// fail ends the stream.
func (s *Stream) fail(why error) {
	s.mu.Lock()
	if s.failed {
		s.mu.Unlock()
		return
	}
	s.failed, s.leaving = true, true
	open, left := s.calls.entries, s.left
	s.calls, s.awaited = table{}, 0
	s.alarm.Stop()
	s.late.Stop()
	s.mu.Unlock()
	s.Address.remove(s, false)
	close(s.over)
	_ = s.conn.Close()
	s.cancel()
	for _, e := range open {
		s.room.Release(e.places)
		if e.Call != nil {
			e.Left = e.id <= left
			e.end(why)
		}
	}
}

func (c *Call) end(err error) {
	c.err = err
	c.done <- struct{}{}
}

// endOverdue ends the waiting of those whose time is over, and the stream if a question is not even
// answered late.
func (s *Stream) endOverdue() {
	now := time.Now()
	s.mu.Lock()
	s.alarmAt = time.Time{}
	never := false
	for i := range s.calls.entries {
		e := &s.calls.entries[i]
		switch {
		case e.id == 0:
		case e.Call == nil:
			never = never || now.Sub(e.until) > answerTimeout
		case !now.Before(e.until):
			e.Left = true
			e.end(context.DeadlineExceeded)
			e.Call = nil
			s.awaited--
		case s.alarmAt.IsZero() || e.until.Before(s.alarmAt):
			s.alarmAt = e.until
		}
	}
	if !s.alarmAt.IsZero() {
		s.alarm.Reset(max(s.alarmAt.Sub(now), alarmGap))
	}
	s.unlock()
	if never {
		s.fail(errSilent)
	}
}

// watch sends beats, and ends a stream that is silent, stuck or idle.
func (s *Stream) watch() {
	ticker := time.NewTicker(wire.BeatEvery)
	defer ticker.Stop()
	var silent, stuck, idle time.Duration
	for last := uint64(0); ; {
		select {
		case <-s.over:
			return
		case <-ticker.C:
		}
		silent, stuck, idle = silent+wire.BeatEvery, stuck+wire.BeatEvery, idle+wire.BeatEvery
		if s.heard.Swap(false) {
			silent = 0
		}
		s.mu.Lock()
		if s.wrote.Swap(false) || !s.writing {
			stuck = 0
		}
		if s.calls.count > 0 || s.calls.last != last {
			idle, last = 0, s.calls.last
		}
		s.frames, s.urgent = wire.AppendBeat(s.frames), true
		s.mu.Unlock()
		s.wakeWriter()
		s.endOverdue()
		switch {
		case silent >= wire.SilenceLimit:
			s.fail(errSilent)
		case stuck >= wire.WriteLimit:
			s.fail(errStuck)
		case idle >= IdleTimeout:
			s.leave(true)
		}
	}
}
