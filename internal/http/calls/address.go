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

// How long an address is not asked for a stream again: where there is none (behind a proxy that passes no Upgrade
// on), and where one could not be opened, or ended soon, which doubles up to LongestPause.
const (
	NoStreamPause = time.Minute
	firstPause    = 100 * time.Millisecond
	openTimeout   = time.Second
)

// Address is a node that can be asked, and the stream to it while one is open. The exported fields
// do not change.
type Address struct {
	Transport http.RoundTripper
	Base      string // the URL, without a path
	// Of the request that opens a stream: Protocol is for the header Upgrade.
	Method, Path, Protocol string
	// LongestPause is how long the address is left alone at most, where no stream could be opened.
	LongestPause time.Duration
	// Window is how many questions may be in flight; one more is refused with ErrFull. 0: as many as
	// the node says, and one more waits for room.
	Window int
	// Spares is for the user's calls. A pool for all addresses would let a test in a bubble of
	// testing/synctest wait on a channel from outside, and stop its time.
	Spares sync.Pool

	stream atomic.Pointer[Stream]

	mu      sync.Mutex
	opening chan struct{} // closed when the attempt is over; nil if there is none
	closing bool          // what is being opened is not needed
	retry   time.Time
	pause   time.Duration
}

// Stream gives the open stream, or nil.
func (a *Address) Stream() *Stream { return a.stream.Load() }

// Open begins to open a stream, unless that is under way. It returns a channel that is closed when the attempt is
// over, or nil if a stream is open or it is too early for another attempt.
func (a *Address) Open() <-chan struct{} {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.opening != nil || a.Stream() != nil || time.Now().Before(a.retry) {
		return a.opening
	}
	over := make(chan struct{})
	a.opening = over
	go func() {
		s, lasting := a.dial()
		a.mu.Lock()
		switch {
		case s != nil:
			a.stream.Store(s)
			s.start()
		case lasting:
			a.retry = time.Now().Add(NoStreamPause)
		default:
			a.delay()
		}
		closing := a.closing
		a.opening, a.closing = nil, false
		a.mu.Unlock()
		close(over)
		if closing {
			a.Close()
		}
	}()
	return over
}

// delay is called with mu.
func (a *Address) delay() {
	a.pause = min(max(2*a.pause, firstPause), a.LongestPause)
	a.retry = time.Now().Add(a.pause)
}

// Close ends the stream when all on it is answered. Another one can be opened after it.
func (a *Address) Close() {
	a.mu.Lock()
	a.closing = a.opening != nil
	a.mu.Unlock()
	if s := a.Stream(); s != nil {
		s.leave(true)
	}
}

// remove is called when a stream has ended, or takes no more questions. One that was good, or open
// for a while, is opened again at once.
func (a *Address) remove(s *Stream, good bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	good = good || time.Since(s.opened) > openTimeout
	if good {
		a.pause = 0
	}
	if a.stream.CompareAndSwap(s, nil) && !good {
		a.delay()
	}
}

// dial asks for a stream. If it gives none, lasting says that the address has none.
func (a *Address) dial() (s *Stream, lasting bool) {
	ctx, cancel := context.WithCancel(context.Background())
	defer func() {
		if s == nil {
			cancel()
		}
	}()
	limit := time.AfterFunc(openTimeout, cancel)
	defer limit.Stop()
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
	conn, whole := response.Body.(io.ReadWriteCloser) // not every transport hands it on
	window := a.Window
	if window == 0 {
		window, _ = strconv.Atoi(response.Header.Get(wire.HeaderWindow))
	}
	code := response.StatusCode
	opened := code == http.StatusSwitchingProtocols && response.Header.Get("Upgrade") == a.Protocol
	if opened && whole && window > 0 && limit.Stop() {
		return newStream(a, conn, cancel, paxos.NodeID(response.Header.Get(wire.HeaderFrom)), window), false
	}
	_ = response.Body.Close()
	return nil, code < http.StatusInternalServerError || code == http.StatusNotImplemented
}
