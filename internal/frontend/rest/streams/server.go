package streams

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"sync"

	"github.com/gin-gonic/gin"

	"paxos/internal/base/budget"
	"paxos/internal/base/metrics"
	"paxos/internal/node/httpio"
	"paxos/internal/node/serve"
	"paxos/internal/store/storeio"
	"paxos/internal/wire"
)

// Options configures a Server.
type Options struct {
	Protocol string // the value of the header Upgrade
	Path     string // for the metrics
	// Window and Bytes bound the number and the approximate size of a stream's unanswered requests. At either bound,
	// the server stops reading the stream. Bytes may be 0, for no bound.
	Window, Bytes int
	KeepsContent  bool // the content of a request stays valid after Handler.Take returns
	// EndsOnStop ends streams as soon as the node stops, without their pending answers. The peer then asks another
	// node.
	EndsOnStop bool
	// Handle makes the handler of a new stream.
	Handle func(*Stream) Handler
	// HandleReads, if not nil, makes a second handler, which gets the frames of wire.KindRead.
	HandleReads func(*Stream) Handler
}

// Server has the open streams of one protocol.
type Server struct {
	Options
	endpoint *storeio.Endpoint
	Route    *metrics.Route // counts requests

	mu      sync.Mutex
	open    map[*Stream]bool
	running sync.WaitGroup
}

// New makes a server.
func New(e *storeio.Endpoint, o Options) *Server {
	return &Server{Options: o, endpoint: e, Route: e.Measures.Requests.Route("STREAM", o.Path),
		open: map[*Stream]bool{}}
}

// Stopping returns the error for a request that reaches a stopping node.
func Stopping(e *storeio.Endpoint) error {
	return &serve.Error{Code: serve.Stopping, Detail: fmt.Sprintf("%s is stopping", e.Settings.ID),
		Hint: "ask another node"}
}

// Open upgrades a request's connection to a stream, and serves the stream until it ends.
func (s *Server) Open(c *gin.Context) error {
	if c.Request.Header.Get("Upgrade") != s.Protocol {
		c.Header("Upgrade", s.Protocol)
		return httpio.NewProblem("wrong-protocol", http.StatusUpgradeRequired,
			fmt.Sprintf("this endpoint's streams use %s", s.Protocol), "")
	}
	if s.endpoint.Life.Err() != nil {
		return Stopping(s.endpoint)
	}
	buffers := budget.Hold{Caller: storeio.CallerOf(c).Name(), Urgent: s.EndsOnStop}
	if !s.endpoint.Budget.TryOpen(&buffers, maxKeptBuffer) {
		return serve.ErrBusy
	}
	defer buffers.Release()
	c.Status(http.StatusSwitchingProtocols)
	conn, buffered, err := c.Writer.Hijack()
	if err != nil {
		return err
	}
	answer := "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: " + s.Protocol + "\r\n" +
		wire.HeaderFrom + ": " + string(s.endpoint.Settings.ID) + "\r\n" + wire.HeaderWindow + ": " +
		strconv.Itoa(s.Window) + "\r\n"
	if s.HandleReads != nil {
		answer += wire.HeaderReads + ": 1\r\n"
	}
	early, _ := buffered.Reader.Peek(buffered.Reader.Buffered())
	streamConn := NewConn(conn, io.MultiReader(bytes.NewReader(bytes.Clone(early)), conn))
	if _, err = streamConn.Write([]byte(answer + "\r\n")); err == nil {
		err = s.Serve(streamConn, storeio.NewStreamCaller(c))
	}
	_ = conn.Close()
	s.endpoint.Log.WithField("peer", conn.RemoteAddr().String()).Debugf("a stream of %s ended: %v", s.Protocol, err)
	return nil
}

// Serve serves a stream until it ends, and returns the reason.
func (s *Server) Serve(conn *Conn, caller *storeio.StreamCaller) error {
	stream := newStream(s, conn, caller)
	if !s.register(stream) {
		return Stopping(s.endpoint)
	}
	defer s.unregister(stream)
	return stream.run()
}

// Count returns the number of open streams, and of their unanswered requests.
func (s *Server) Count() (open, requests int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for stream := range s.open {
		stream.mu.Lock()
		requests += stream.pending
		stream.mu.Unlock()
	}
	return len(s.open), requests
}

func (s *Server) register(stream *Stream) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.endpoint.Life.Err() != nil {
		return false
	}
	s.open[stream] = true
	s.running.Add(1)
	return true
}

func (s *Server) unregister(stream *Stream) {
	s.mu.Lock()
	delete(s.open, stream)
	s.mu.Unlock()
	s.running.Done()
}

// Wait waits until all streams have ended. Call it once the node is stopping. If ctx ends first, the caller must call
// Cut.
func (s *Server) Wait(ctx context.Context) error {
	s.mu.Lock() // no stream can be added after this
	none := len(s.open) == 0
	s.mu.Unlock()
	if none {
		return nil
	}
	done := make(chan struct{})
	go func() { s.running.Wait(); close(done) }()
	select {
	case <-done:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Cut aborts all streams without their pending answers, and waits for them to end.
func (s *Server) Cut() {
	s.mu.Lock()
	for stream := range s.open {
		stream.cancel()
	}
	s.mu.Unlock()
	s.running.Wait()
}
