package streams

import (
	"context"
	"io"
	"runtime"
	"sync"
	"time"

	"paxos/internal/base/budget"
	"paxos/internal/node/httpio"
	"paxos/internal/store/storeio"
	"paxos/internal/wire"
)

// Handler answers the requests of one stream. The reading goroutine calls Take and Flush, and the writing goroutine
// calls the other methods.
type Handler interface {
	// Take handles a request, and calls Stream.Begin for it. An error ends the stream.
	Take(kind wire.Kind, content []byte) error
	// Flush is called after Take has been called for all requests that arrived together.
	Flush()
	// Answer appends the answers that have become ready since the last call, and calls Stream.End for them.
	Answer(*Output)
	// Overdue is called twice a second. It fails the requests that the node's loop has not answered in time.
	Overdue(now time.Time)
}

// Output buffers the frames that a stream writes next. Handlers append to B.
type Output struct {
	B    []byte
	conn *Conn
	link *budget.Link
	err  error
}

// WriteIfFull writes the buffer if it has reached httpio.PartBytes.
func (o *Output) WriteIfFull() {
	if len(o.B) >= httpio.PartBytes {
		o.write()
	}
}

func (o *Output) write() {
	if len(o.B) > 0 && o.err == nil {
		_, o.err = httpio.WriteInParts(o.B, 2*httpio.PartBytes, func(part []byte) (int, error) {
			o.link.Begin() // the budget takes a long write for a stall, so a large answer is several writes
			defer o.link.End()
			return o.conn.Write(part)
		})
	}
	o.B = o.B[:0]
}

// Stream is a connection that carries many concurrent requests.
type Stream struct {
	Now     time.Time // when the last requests arrived; for Take
	Context context.Context
	Caller  *storeio.StreamCaller
	Writing *budget.Link // tracks the writes of answers, so that the budget can end a stream that has stalled
	server  *Server
	handler Handler
	conn    *Conn
	in      *wire.Frames
	// progressReader reports the progress of a large frame, so that the memory budget can abort a stalled sender.
	progressReader budget.LinkReader
	ticket         budget.Ticket // reserves memory for a large frame until its handler has passed it on
	cancel         context.CancelFunc
	ready          chan struct{} // signals that there are answers
	freed          chan struct{} // signals that a request was answered

	mu      sync.Mutex
	pending int // requests that are not answered
	bytes   int // the size of those requests
	ending  bool
}

func newStream(s *Server, conn *Conn, caller *storeio.StreamCaller) *Stream {
	st := &Stream{Caller: caller, server: s, conn: conn, progressReader: budget.LinkReader{In: conn},
		ready: make(chan struct{}, 1), freed: make(chan struct{}, 1)}
	if st.in = wire.NewFrames(&st.progressReader); s.KeepsContent {
		st.in = wire.NewKeptFrames(&st.progressReader)
	}
	st.Context, st.cancel = context.WithCancel(context.Background())
	st.ticket = s.endpoint.Budget.Ticket(st.Context, caller.Origin.Name(), &budget.Link{Cut: st.cancel}, budget.Forever)
	st.Writing = &budget.Link{Cut: st.cancel}
	if st.handler = s.Handle(st); s.HandleReads != nil {
		st.handler = withReads{reads: s.HandleReads(st), others: st.handler}
	}
	return st
}

func notify(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// Ready wakes the writing goroutine. The handler calls it when it has answers.
func (s *Stream) Ready() { notify(s.ready) }

// Begin records an unanswered request and its size.
func (s *Stream) Begin(bytes int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.pending++
	s.bytes += bytes
}

// End records that requests of this total size were answered.
func (s *Stream) End(requests, bytes int) {
	s.mu.Lock()
	s.pending -= requests
	s.bytes -= bytes
	s.mu.Unlock()
	notify(s.freed)
}

// Stopping reports whether the node is stopping, and so accepts no more requests.
func (s *Stream) Stopping() bool { return s.server.endpoint.Life.Err() != nil }

// run serves the stream until it ends, and returns the reason. When the node stops, run notifies the peer and still
// sends the pending answers.
func (s *Stream) run() error {
	defer s.cancel()
	stop := context.AfterFunc(s.Context, func() { _ = s.conn.Close() })
	defer stop()
	if s.server.EndsOnStop {
		defer context.AfterFunc(s.server.endpoint.Life, s.cancel)()
	}
	wrote := make(chan error, 1)
	go func() {
		err := s.write()
		wrote <- err
		if err != nil {
			s.cancel() // the reader may be blocked on a full window, which no answer will free
		}
		_ = s.conn.SetReadDeadline(time.Unix(1, 0)) // unblock the reader
		notify(s.freed)
	}()
	err := s.read()
	s.mu.Lock()
	s.ending = true
	s.mu.Unlock()
	s.Ready()
	if writeErr := <-wrote; writeErr != nil {
		return writeErr
	}
	fault := ""
	if err != nil {
		fault = err.Error()
	}
	s.close(fault)
	return err
}

// lastFrameTimeout bounds the time for the last frame.
const lastFrameTimeout = 200 * time.Millisecond

// close sends fault, the text of the error that ends the stream, if there is one. It then waits briefly for the peer to
// close its end. Closing a connection with unread input resets it, and the peer could lose the last frames.
func (s *Stream) close(fault string) {
	raw := s.conn.Conn // Conn would extend the deadline
	_ = raw.SetDeadline(time.Now().Add(lastFrameTimeout))
	if fault != "" {
		if _, err := raw.Write(wire.AppendText(nil, wire.KindFault, fault)); err != nil {
			return
		}
	}
	if half, ok := httpio.Innermost(raw).(interface{ CloseWrite() error }); ok && half.CloseWrite() == nil {
		_, _ = io.Copy(io.Discard, raw)
	}
}

// read passes requests to the handler until the peer closes the stream (the error is then nil), or sends a malformed
// frame.
func (s *Stream) read() error {
	defer s.ticket.Release()
	defer s.handler.Flush() // pass on the requests that were already read
	for {
		mustRead := s.in.NeedsRead()
		kind, content, err := s.next(mustRead)
		if mustRead {
			s.Now = time.Now()
		}
		switch {
		case err == io.EOF:
			return nil
		case err != nil:
			return err
		case kind == 0: // a heartbeat
			continue
		}
		if err := s.handler.Take(kind, content); err != nil {
			return err
		}
		if err := s.awaitWindow(); err != nil {
			return err
		}
	}
}

// next returns the next frame. If the frame is not buffered yet (mustRead), next first flushes the earlier requests,
// and waits until the budget has memory for the frame.
func (s *Stream) next(mustRead bool) (wire.Kind, []byte, error) {
	if mustRead {
		s.handler.Flush()
		s.ticket.DropBody()
		s.progressReader.Link = nil
		size, err := s.in.NextSize()
		if err == nil && size <= wire.MaxFrameBytes {
			err = s.ticket.AwaitBody(int64(size))
		}
		if err != nil {
			return 0, nil, err
		}
		if s.ticket.HasBody() {
			s.progressReader.Link = s.ticket.Hold.Link
		}
	}
	return s.in.Next()
}

// awaitWindow waits while the window is full: too many requests are unanswered.
func (s *Stream) awaitWindow() error {
	for {
		s.mu.Lock()
		full := s.pending >= s.server.Window || s.server.Bytes > 0 && s.bytes >= s.server.Bytes
		s.mu.Unlock()
		if !full {
			return nil
		}
		s.handler.Flush()
		select {
		case <-s.freed:
			s.Now = time.Now()
		case <-s.Context.Done():
			return s.Context.Err()
		}
	}
}

// maxKeptBuffer is the largest output buffer that is kept for the next answers.
const maxKeptBuffer = 2 * httpio.PartBytes

// write writes answers and heartbeats until reading has ended and all requests are answered.
func (s *Stream) write() error {
	beat := time.NewTicker(wire.HeartbeatEvery)
	defer beat.Stop()
	stopping := s.server.endpoint.Life.Done()
	out := &Output{conn: s.conn, link: s.Writing}
	for {
		select {
		case <-s.Context.Done():
			return s.Context.Err()
		case <-stopping:
			stopping = nil
			out.B = wire.AppendText(out.B, wire.KindLeaving, Stopping(s.server.endpoint).Error())
		case now := <-beat.C:
			s.handler.Overdue(now)
			out.B = wire.AppendHeartbeat(out.B)
		case <-s.ready:
			runtime.Gosched() // let the loop deliver the other answers of its turn
		}
		s.handler.Answer(out)
		if out.write(); out.err != nil {
			return out.err
		}
		s.mu.Lock()
		done := s.ending && s.pending == 0
		s.mu.Unlock()
		if done {
			return nil
		}
		if cap(out.B) > maxKeptBuffer {
			out.B = nil
		}
	}
}
