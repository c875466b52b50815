package rest

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"paxos/internal/base/timing"
	"paxos/internal/frontend/rest/streams"
	"paxos/internal/store"
	"paxos/internal/store/storeio"
	"paxos/internal/wire"
	"paxos/paxos"
)

// streamWindow and streamBytes bound the commands in flight on one stream, so that one program cannot fill the session.
// maxBatch bounds the commands that are submitted in one call.
const (
	commandWindow      = 2048
	commandWindowBytes = 32 << 20
	maxBatch           = 256
)

// newStreams returns the server for the streams of Go clients. A stream carries the commands of POST /send, /kv and
// /txn without an HTTP request for each.
func (s *storeWriter) newStreams() *streams.Server {
	return streams.New(s.Endpoint, streams.Options{Protocol: wire.Protocol, Path: "/send", Window: commandWindow,
		Bytes: commandWindowBytes, KeepsContent: true,
		Handle: func(st *streams.Stream) streams.Handler {
			results := s.store.NewResults(st.Caller.Origin)
			context.AfterFunc(st.Context, results.Close)
			return &commandStream{server: s, results: results, stream: st, open: map[uint64]*streamedCommand{}}
		}})
}

// commandStream implements streams.Handler for the commands of one stream.
type commandStream struct {
	server  *storeWriter
	stream  *streams.Stream
	results *store.Results
	batch   []store.Submission // awaits Flush; only the reading goroutine uses it

	mu           sync.Mutex
	open         map[uint64]*streamedCommand // by id, until their answers are written
	settled      []*streamedCommand          // have their outcome, but their answers are not written yet
	firstSettled time.Time                   // when the first of these got its outcome
	// spare is the buffer that replaces settled.
	spare []*streamedCommand
}

// streamedCommand is a command from when it is read until its answer is written.
type streamedCommand struct {
	stream   *commandStream
	id       uint64
	key      string
	body     []byte
	caller   store.Caller
	begun    time.Time
	turn     atomic.Int64 // how long it has waited for its turn, in nanoseconds
	deadline time.Time    // the loop counts as stuck after this time

	// Guarded by stream.mu until the command is settled (has its outcome):
	isSettled bool
	timedOut  bool // it timed out, and the loop may still refer to it
	settled   paxos.Settled
	err       error // of the loop
	refusal   error // why the command was not submitted
}

var streamedCommands = sync.Pool{New: func() any { return &streamedCommand{} }}

// Take implements streams.Handler. It checks a command and its caller, and adds the command to the batch for Flush.
func (s *commandStream) Take(kind wire.Kind, content []byte) error {
	if kind != wire.KindWrite {
		return fmt.Errorf("%w: kind %d is not for a client service", wire.ErrFrame, kind)
	}
	w, err := wire.DecodeWrite(content)
	if err != nil {
		return err
	}
	timeout := s.server.Timeout(w.Timeout)
	caller, loginErr := s.stream.Caller.Caller(s.stream.Context, s.server.Logins, s.stream.Now)
	c := streamedCommands.Get().(*streamedCommand)
	*c = streamedCommand{stream: s, id: w.ID, key: string(w.Key), body: w.Body, caller: caller, begun: s.stream.Now,
		deadline: s.stream.Now.Add(timeout + s.server.Settings.RequestTimeout)}
	s.mu.Lock()
	_, isDuplicate := s.open[c.id]
	if !isDuplicate {
		s.open[c.id] = c
	}
	s.mu.Unlock()
	if isDuplicate {
		return fmt.Errorf("%w: the id %d is already in flight", wire.ErrFrame, w.ID)
	}
	s.stream.Begin(len(c.body))
	if s.stream.Stopping() {
		c.settle(nil, nil, streams.Stopping(s.server.Endpoint))
		return nil
	}
	if loginErr != nil {
		s.server.store.AuditRefusal(caller, w.Body, loginErr)
		c.settle(nil, nil, loginErr)
		return nil
	}
	r, err := s.server.store.CheckStreamed(store.Call{Caller: caller, Key: c.key, Timeout: timeout}, w.Body)
	if err != nil {
		c.settle(nil, nil, err)
		return nil
	}
	s.batch = append(s.batch, store.Submission{Request: r, Ticks: s.server.Settings.TicksUntil(timeout),
		Receiver: c, Turn: &c.turn})
	if len(s.batch) >= maxBatch {
		s.Flush()
	}
	return nil
}

func (s *commandStream) Flush() {
	if len(s.batch) > 0 {
		s.server.store.Submit(s.stream.Context, s.batch)
		clear(s.batch)
		s.batch = s.batch[:0]
	}
}

// Settle receives the command's outcome from the node's loop.
func (c *streamedCommand) Settle(settled *paxos.Settled, err error) { c.settle(settled, err, nil) }

// settle queues the command for Answer, unless it is settled already. The caller passes its outcome, an error of the
// loop, or the reason why it was not submitted.
func (c *streamedCommand) settle(settled *paxos.Settled, err, refusal error) {
	s := c.stream
	s.mu.Lock()
	if c.isSettled {
		s.mu.Unlock()
		return
	}
	c.isSettled, c.err, c.refusal = true, err, refusal
	if settled != nil {
		c.settled = *settled
		s.results.Keep(&c.settled)
	}
	s.addSettled(c)
	s.mu.Unlock()
	s.stream.Ready()
}

// addSettled queues a command for Answer. The caller must hold s.mu.
func (s *commandStream) addSettled(c *streamedCommand) {
	if len(s.settled) == 0 {
		s.firstSettled = time.Now()
	}
	s.settled = append(s.settled, c)
}

// Overdue implements streams.Handler. It settles the commands whose deadline has passed, with a timeout.
func (s *commandStream) Overdue(now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, c := range s.open {
		if !c.isSettled && now.After(c.deadline) {
			c.isSettled, c.timedOut, c.err = true, true, context.DeadlineExceeded
			s.addSettled(c)
		}
	}
}

// Answer implements streams.Handler. It writes the answers of the settled commands. It reuses each command that has not
// timed out, because the loop no longer refers to it.
func (s *commandStream) Answer(out *streams.Output) {
	s.mu.Lock()
	settled, firstSettled := s.settled, s.firstSettled
	s.settled = s.spare[:0]
	s.mu.Unlock()
	if len(settled) == 0 {
		s.spare = settled
		return
	}
	now, bytes := time.Now(), 0
	for _, c := range settled {
		c.appendAnswer(out, now)
		c.reportIfSlow(firstSettled, now)
		out.WriteIfFull()
		s.results.Drop(&c.settled)
		bytes += len(c.body)
	}
	s.mu.Lock()
	for _, c := range settled {
		delete(s.open, c.id)
	}
	s.mu.Unlock()
	s.stream.End(len(settled), bytes)
	for i, c := range settled {
		settled[i] = nil
		if c.body = nil; !c.timedOut {
			streamedCommands.Put(c)
		}
	}
	s.spare = settled
}

// appendAnswer appends the command's result, or its error as JSON, and counts the answer in the metrics.
func (c *streamedCommand) appendAnswer(out *streams.Output, now time.Time) {
	s := c.stream.server
	err := c.refusal
	if err == nil {
		err = s.store.Outcome(&c.settled, c.err, c.key)
	}
	if err == nil {
		o := &c.settled.Outcome
		s.streams.Route.Answered(http.StatusOK, now.Sub(c.begun), false)
		out.B = wire.AppendApplied(out.B, wire.Applied{ID: c.id, Slot: o.Slot, Position: o.Position,
			Name: c.settled.Name, Result: o.Result})
		return
	}
	if c.refusal == nil && store.IsUnauthenticated(err) {
		err = cmp.Or(c.stream.stream.Caller.RetryableLoginError(), err)
	}
	problem := storeio.Problem(err)
	s.streams.Route.Answered(problem.Status, now.Sub(c.begun), false)
	text, err := storeio.CompactJSON(problem)
	if err != nil {
		text = []byte(`{"type":"urn:paxos:internal","status":500,"detail":"the problem cannot be encoded as JSON"}`)
	}
	out.B = wire.AppendRefused(out.B, c.id, text)
}

// reportIfSlow passes a slow command to the slow log. Its answer has waited to be sent since about the time settled.
func (c *streamedCommand) reportIfSlow(settled, now time.Time) {
	s, took := c.stream.server, now.Sub(c.begun)
	if !s.Node.Slow.IsSlow(took) {
		return
	}
	var spent timing.Durations
	spent[timing.Turn], spent[timing.Learner] = time.Duration(c.turn.Load()), s.store.LearnerTime(&c.settled)
	spent[timing.Sending] = max(min(now.Sub(settled), took-spent.Total()), 0)
	spent[timing.Quorum] = max(took-spent.Total(), 0)
	s.Node.ReportSlow(c.caller, timing.Summary{Took: took, Spent: spent, Command: c.body, Received: int64(len(c.body)),
		Sent: int64(len(c.settled.Outcome.Result))}, "stream", "")
}
