package http1

import (
	"bytes"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"paxos/internal/base/budget"
)

// Sizes of buffers, in bytes. A connection has the small one while it is served
// here, and a larger one during a larger request.
const (
	maxHeadBytes     = 8 << 10
	smallBufferBytes = 4 << 10
	writeBytes       = 64 << 10 // of an answer, written with one timeout
)

// deadlineSlack is the part of a timeout by which a connection may be closed too
// early, so that not every request sets a deadline.
const deadlineSlack = 16

// The states of a connection. Shutdown may close one that is idle.
const (
	connIdle int32 = iota
	connBusy
	connClosed
)

type conn struct {
	listener   *Listener
	nc         net.Conn
	checksHost bool // see Options.AllowHost
	held       *budget.Connection
	ticket     budget.Ticket // of the current request
	remote     string        // the address, from the first request on
	socket     *socket       // of nc; nil if it can only be read as any other
	state      atomic.Int32
	known      bool // Options.Secure was asked, if there is one
	peer       any  // what it said

	buf        []byte                  // small or large
	start, end int                     // of what was read and not yet answered
	small      *[smallBufferBytes]byte // nil while the connection is not served here
	large      *[]byte                 // nil unless a request needs it
	request    Request
	answer     Answer

	requestDeadline             time.Time // for the rest of a request; zero if none is incomplete
	readDeadline, writeDeadline time.Time // as they are set
}

var (
	smallBuffers = sync.Pool{New: func() any { return new([smallBufferBytes]byte) }}
	largeBuffers = sync.Pool{New: func() any { return new([]byte) }}
)

// takeBuffer takes a buffer to read into, unless the connection has one.
func (c *conn) takeBuffer() {
	if c.small == nil {
		c.small = smallBuffers.Get().(*[smallBufferBytes]byte)
		c.buf = c.small[:]
	}
}

// releaseBuffer returns it. Nothing in it may be needed.
func (c *conn) releaseBuffer() {
	if c.small != nil {
		smallBuffers.Put(c.small)
		c.small, c.buf = nil, nil
	}
}

// nextStep is what to do with a connection.
type nextStep int

const (
	readMore nextStep = iota
	secureConn
	closeConn
	handOver // to net/http
)

// serve answers one request after the other. It returns when the connection is
// closed or handed over.
func (c *conn) serve() {
	handedOver := false
	defer func() {
		p := recover()
		if !handedOver { // else others use it
			_ = c.nc.Close()
			c.ticket.Release()
			c.releaseBuffer()
			c.listener.remove(c)
		}
		if p != nil {
			c.listener.opts.OnPanic(p)
		}
	}()
	c.takeBuffer()
	c.requestDeadline = time.Time{}
	var step nextStep
	if c.start < c.end { // net/http gave it back with a request
		step = c.answerAll()
	} else {
		step = c.awaitRequest(c.held.FirstTimeout(c.listener.opts.FirstTimeout))
	}
	for step == readMore || step == secureConn {
		if step == secureConn {
			step = c.secure()
		} else if c.socket == nil {
			step = c.handleRead(c.nc.Read(c.buf[c.end:]))
		} else if err := c.socket.readEach(func() []byte { return c.buf[c.end:] }, func(n int, err error) bool {
			step = c.handleRead(n, err)
			return step == readMore
		}); step == readMore {
			step = c.handleRead(0, err)
		}
	}
	if step == handOver {
		handedOver = c.handOver()
	}
}

// awaitRequest lets the connection be idle until a request begins, or for so long.
func (c *conn) awaitRequest(timeout time.Duration) nextStep {
	c.start, c.end, c.requestDeadline = 0, 0, time.Time{}
	c.releaseLargeBuffer()
	if !c.state.CompareAndSwap(connBusy, connIdle) && c.state.Load() != connIdle {
		return closeConn
	}
	if c.listener.stopping.Load() && c.state.CompareAndSwap(connIdle, connClosed) {
		return closeConn
	}
	now := time.Now()
	if left := c.readDeadline.Sub(now); left < timeout-timeout/deadlineSlack || left > timeout {
		c.readDeadline = now.Add(timeout)
		if c.nc.SetReadDeadline(c.readDeadline) != nil {
			return closeConn
		}
	}
	return readMore
}

// handleRead handles the result of a read into buf.
func (c *conn) handleRead(n int, err error) nextStep {
	c.end += n
	if c.state.Load() == connBusy {
		if n == 0 && err != nil {
			// net/http answers requests that are late, or end too early.
			return handOver
		}
	} else if n == 0 || !c.state.CompareAndSwap(connIdle, connBusy) {
		return closeConn
	}
	if !c.known && c.listener.opts.Secure != nil {
		return secureConn
	}
	return c.answerAll()
}

// secure lets Options.Secure decide about a new connection.
func (c *conn) secure() nextStep {
	c.known = true
	c.state.Store(connIdle) // a handshake is no request: Shutdown does not wait for it
	nc, peer, err := c.listener.opts.Secure(c.nc, c.buf[:c.end])
	if err != nil || !c.state.CompareAndSwap(connIdle, connBusy) {
		return closeConn
	}
	c.peer = peer
	if nc == nil {
		return c.answerAll()
	}
	c.listener.secured(c, nc)
	c.readDeadline, c.writeDeadline = time.Time{}, time.Time{}
	if nc.SetDeadline(time.Time{}) != nil {
		return closeConn
	}
	return c.awaitRequest(c.listener.opts.FirstTimeout)
}

// answerAll answers the complete requests in buf.
func (c *conn) answerAll() nextStep {
	if c.listener.opts.Route == nil {
		return handOver
	}
	for c.start < c.end {
		if complete, step := c.answerFirst(); !complete || step != readMore {
			return step
		}
	}
	return c.awaitRequest(c.listener.opts.IdleTimeout)
}

// closeIdle closes the connection unless a request is being read or answered.
func (c *conn) closeIdle() {
	if c.state.CompareAndSwap(connIdle, connClosed) {
		_ = c.nc.Close()
	}
}

// answerFirst answers the first request in buf if it is complete.
func (c *conn) answerFirst() (complete bool, step nextStep) {
	size, state := c.request.parse(c.buf[c.start:c.end])
	switch state {
	case headUnsupported:
		return false, handOver
	case headComplete:
		handler := c.route()
		if handler == nil || !c.ticket.TryBody(int64(c.request.bodyBytes)) {
			return false, handOver
		}
		whole := size + c.request.bodyBytes
		if c.end-c.start >= whole {
			c.request.Body = c.buf[c.start+size : c.start+whole]
			c.requestDeadline = time.Time{}
			return true, c.answerRequest(handler, whole)
		}
		c.makeRoom(whole)
	default:
		c.makeRoom(maxHeadBytes)
	}
	if c.requestDeadline.IsZero() {
		c.requestDeadline = time.Now().Add(c.listener.opts.ReadTimeout)
		c.readDeadline = c.requestDeadline
		if c.nc.SetReadDeadline(c.readDeadline) != nil {
			return false, closeConn
		}
	}
	return false, readMore
}

// route returns the handler of the parsed request, or nil to leave it to net/http.
func (c *conn) route() Handler {
	if c.remote == "" {
		c.remote = c.nc.RemoteAddr().String()
	}
	c.request.Peer, c.request.RemoteAddr, c.request.Ticket = c.peer, c.remote, &c.ticket
	if c.ticket.SetCaller(c.remote); c.held.IsSurplus() {
		return nil
	}
	if o := &c.listener.opts; c.request.bodyBytes > o.MaxBodyBytes || c.checksHost && !o.AllowHost(c.request.host) {
		return nil
	}
	return c.listener.opts.Route(&c.request)
}

// answerRequest answers the parsed request, whose size in bytes is given.
func (c *conn) answerRequest(handler Handler, size int) nextStep {
	a := &c.answer
	a.reset()
	defer c.ticket.Release()
	defer a.release()
	if !handler(&c.request, a) {
		return handOver
	}
	last := c.request.close || c.listener.stopping.Load()
	a.encode(last)
	if !c.write(a.out) || a.Rest != nil && !c.writeRest(a) || last {
		return closeConn
	}
	c.start += size
	return readMore
}

// write writes b in parts, each with the whole timeout: a client may read slowly,
// but not stop.
func (c *conn) write(b []byte) bool {
	if c.socket != nil {
		b = b[c.socket.write(b):]
	}
	for len(b) > 0 {
		now := time.Now()
		if c.writeDeadline.Sub(now) < c.listener.opts.WriteTimeout*3/4 {
			c.writeDeadline = now.Add(c.listener.opts.WriteTimeout)
			if c.nc.SetWriteDeadline(c.writeDeadline) != nil {
				return false
			}
		}
		part := b[:min(len(b), writeBytes)]
		c.ticket.Hold.Link.Begin()
		_, err := c.nc.Write(part)
		if c.ticket.Hold.Link.End(); err != nil {
			return false
		}
		b = b[len(part):]
	}
	return true
}

func (c *conn) writeRest(a *Answer) bool {
	b := make([]byte, writeBytes)
	for left := a.RestBytes; left > 0; {
		n, err := a.Rest.Read(b[:min(int64(len(b)), left)])
		if !c.write(b[:n]) || n == 0 && err != nil {
			return false
		}
		left -= int64(n)
	}
	return true
}

// makeRoom makes buf hold a request of size bytes, and moves what was read of it
// to the front.
func (c *conn) makeRoom(size int) {
	if size <= len(c.buf) {
		c.end, c.start = copy(c.buf, c.buf[c.start:c.end]), 0
		return
	}
	large := largeBuffers.Get().(*[]byte)
	if cap(*large) < size {
		*large = make([]byte, size)
	}
	buf := (*large)[:cap(*large)]
	c.end, c.start = copy(buf, c.buf[c.start:c.end]), 0
	c.releaseLargeBuffer()
	c.large, c.buf = large, buf
}

func (c *conn) releaseLargeBuffer() {
	if c.large != nil {
		largeBuffers.Put(c.large)
		c.large, c.buf = nil, c.small[:]
		c.request = Request{} // its slices are of that buffer
	}
}

// abort ends the connection at once, also during an answer.
func (c *conn) abort() {
	if c.socket == nil {
		_ = c.nc.Close()
		return
	}
	c.socket.shutdown() // Close would wait for the answer
}

// handOver gives the connection to net/http, with what was read and not answered.
// It reports false if the listener is closed.
func (c *conn) handOver() bool {
	c.ticket.Release()
	if c.nc.SetDeadline(time.Time{}) != nil {
		return false
	}
	c.readDeadline, c.writeDeadline = time.Time{}, time.Time{}
	h := &handedConn{Conn: c.nc, conn: c}
	h.prepend(bytes.Clone(c.buf[c.start:c.end]), 0)
	c.releaseLargeBuffer()
	c.releaseBuffer()
	c.listener.remove(c)
	c.listener.handedOver.Add(1)
	select {
	case c.listener.handed <- h:
		return true
	case <-c.listener.closed:
		return false
	}
}
