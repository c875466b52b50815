package calls

import (
	"context"
	"io"
	"net/http"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"paxos/internal/wire"
	"paxos/paxos"
)

// Pauses between attempts to open a stream. NoStreamPause applies if the address does not support streams, as behind a
// proxy that drops the header Upgrade. firstPause applies after a failed attempt or a stream that ended early, and
// doubles up to Address.LongestPause.
const (
	NoStreamPause = time.Minute
	firstPause    = 100 * time.Millisecond
	// openTimeout limits an attempt to open a stream. A stream that ends within this time has ended early.
	openTimeout = time.Second
)

// Address is the address of a node, with the stream to it while one is open. A stream is an upgraded HTTP connection
// that carries many concurrent requests. The exported fields must not change.
type Address struct {
	Transport http.RoundTripper
	Base      string // the URL, without a path
	// These describe the HTTP request that opens a stream. Protocol is the value of the header Upgrade.
	Method, Path, Protocol string
	// LongestPause bounds the pause after a failed attempt to open a stream.
	LongestPause time.Duration
	// Window is how many requests may be in flight; further ones fail with ErrFull. If Window is 0, the node announces
	// the number, and further requests wait.
	Window int
	// CallPool is a pool in which the user of the package may keep its Calls for reuse. Each address has its own: with
	// one pool for all, a test in a testing/synctest bubble could wait on a channel from outside the bubble, which
	// would stop its clock.
	CallPool sync.Pool

	stream atomic.Pointer[Stream]

	mu      sync.Mutex
	opening chan struct{} // closed when the attempt to open ends; nil if there is no attempt
	closing bool          // Close was called during the attempt
	retryAt time.Time
	pause   time.Duration
}

// Stream returns the open stream, or nil.
func (a *Address) Stream() *Stream { return a.stream.Load() }

// Open begins to open a stream, unless that is under way. It returns a channel that is closed when the attempt is
// over, or nil if a stream is open or it is too early for another attempt.
func (a *Address) Open() <-chan struct{} {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.opening != nil || a.Stream() != nil || time.Now().Before(a.retryAt) {
		return a.opening
	}
	done := make(chan struct{})
	a.opening = done
	go func() {
		s, unsupported := a.dial()
		a.mu.Lock()
		switch {
		case s != nil:
			a.stream.Store(s)
			s.start()
		case unsupported:
			a.retryAt = time.Now().Add(NoStreamPause)
		default:
			a.backOff()
		}
		closing := a.closing
		a.opening, a.closing = nil, false
		a.mu.Unlock()
		close(done)
		if closing {
			a.Close()
		}
	}()
	return done
}

// backOff doubles the pause, and schedules the next attempt. The caller must hold a.mu.
func (a *Address) backOff() {
	a.pause = min(max(2*a.pause, firstPause), a.LongestPause)
	a.retryAt = time.Now().Add(a.pause)
}

// Close ends the stream once all its requests are answered. Another stream can be opened afterwards.
func (a *Address) Close() {
	a.mu.Lock()
	a.closing = a.opening != nil
	a.mu.Unlock()
	if s := a.Stream(); s != nil {
		s.drain(true)
	}
}

// remove forgets a stream that has ended, or accepts no more requests. If the stream was healthy, or open for a while,
// the next one may be opened at once.
func (a *Address) remove(s *Stream, healthy bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	healthy = healthy || time.Since(s.opened) > openTimeout
	if healthy {
		a.pause = 0
	}
	if a.stream.CompareAndSwap(s, nil) && !healthy {
		a.backOff()
	}
}

// dial tries to open a stream. If it returns nil, unsupported reports whether the address has no streams at all.
func (a *Address) dial() (s *Stream, unsupported bool) {
	ctx, cancel := context.WithCancel(context.Background())
	defer func() {
		if s == nil {
			cancel()
		}
	}()
	timer := time.AfterFunc(openTimeout, cancel)
	defer timer.Stop()
	request, err := http.NewRequestWithContext(ctx, a.Method, a.Base+a.Path, http.NoBody)
	if err != nil {
		return nil, true
	}
	request.Header.Set("Connection", "Upgrade")
	request.Header.Set("Upgrade", a.Protocol)
	response, err := a.Transport.RoundTrip(request)
	if err != nil {
		return nil, false
	}
	conn, isDuplex := response.Body.(io.ReadWriteCloser) // not every transport returns the connection
	window := a.Window
	if window == 0 {
		window, _ = strconv.Atoi(response.Header.Get(wire.HeaderWindow))
	}
	code := response.StatusCode
	opened := code == http.StatusSwitchingProtocols && response.Header.Get("Upgrade") == a.Protocol
	if opened && isDuplex && window > 0 && timer.Stop() {
		s = newStream(a, conn, cancel, paxos.NodeID(response.Header.Get(wire.HeaderFrom)), window)
		s.TakesReads = response.Header.Get(wire.HeaderReads) != ""
		return s, false
	}
	_ = response.Body.Close()
	return nil, code < http.StatusInternalServerError || code == http.StatusNotImplemented
}
