package rest

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/gin-gonic/gin"

	"paxos/internal/base/budget"
	"paxos/internal/base/jsonlines"
	"paxos/internal/kv"
	"paxos/internal/node/httpio"
	"paxos/internal/node/serve"
	"paxos/internal/store"
	"paxos/internal/store/storeio"
)

const ndjsonType = "application/x-ndjson"

// lineTimeout is how long the next line may take to come.
const lineTimeout = 30 * time.Second

func isNDJSON(c *gin.Context) bool {
	kind, _, err := mime.ParseMediaType(c.Request.Header.Get("Content-Type"))
	return err == nil && (kind == ndjsonType || kind == "application/ndjson")
}

// postMany answers POST /kv, which takes many commands as a list or line by line. With ?import it takes exported keys,
// always line by line.
func (s *storeWriter) postMany(c *gin.Context) error {
	timeout, err := s.ParseTimeout(c)
	if err != nil {
		return err
	}
	imported, err := httpio.Flag(c, "import")
	if err != nil {
		return err
	}
	if imported || isNDJSON(c) {
		return s.postLines(c, timeout, imported)
	}
	b, err := httpio.ReadBody(c, s.JSONBytes())
	if err != nil {
		if e, ok := errors.AsType[*serve.Error](err); ok {
			e.Hint += "; " + linesHint
		}
		return err
	}
	return s.postList(c, b, store.Call{Caller: storeio.CallerOf(c), Timeout: timeout})
}

// pendingLine is a line that has not been answered yet.
type pendingLine struct {
	*pendingCommand
	cost int64         // counts towards the limit for one request; grows with the line's size
	done chan struct{} // closed when the command has finished
}

// ndjsonRequest is a request with one command on each line. It submits the lines as they arrive, and answers them in
// order. The number of unanswered lines is bounded, so reading stops if the sender does not read the answers.
type ndjsonRequest struct {
	server        *storeWriter
	caller        *storeio.StreamCaller // the request may outlast its login
	timeout       time.Duration         // of each command
	control       *http.ResponseController
	in            jsonlines.Reader
	body          *budget.BodyReader // holds the line that is being read
	results       *store.Results
	isImport      bool // the lines are exported keys, not commands
	awaitsLastKey bool // an export has begun, and its last key has not arrived yet
	addValueHint  bool // the answer to the next line that appends a value under an idempotency key gets valueHint

	pendingCost atomic.Int64  // the cost of the unanswered lines
	answered    chan struct{} // signals that a line was answered
	queue       chan pendingLine
	writerCtx   context.Context // ends when the answers can no longer be written
}

// postLines answers a request whose body has one command, or one exported key, on each line. The handler's goroutine
// reads and submits the lines, while a second goroutine writes the answers.
func (s *storeWriter) postLines(c *gin.Context, timeout time.Duration, imported bool) error {
	if err := refuseSingleCommandHeaders(c); err != nil {
		return httpio.BadRequest(err, `with NDJSON, put each command's idempotency key into its field "key"`)
	}
	control := httpio.Controller(c)
	if err := control.EnableFullDuplex(); err != nil {
		return err
	}
	// A read error cancels the request's context, but the lines that were already read must still be answered.
	writerCtx, stop := context.WithCancel(context.WithoutCancel(c.Request.Context()))
	defer stop()
	body := &budget.BodyReader{Ticket: httpio.TicketOf(c), In: c.Request.Body}
	results := s.store.NewResults(storeio.CallerOf(c))
	defer results.Close()
	r := &ndjsonRequest{body: body, server: s, caller: storeio.NewStreamCaller(c), timeout: timeout, control: control,
		isImport:     imported,
		results:      results,
		addValueHint: c.FullPath() == "/kv",
		in: jsonlines.Reader{In: bufio.NewReaderSize(body, 16<<10),
			MaxBytes: int(s.JSONBytes()),
			Noun:     "command", Sized: c.Request.ContentLength >= 0},
		answered: make(chan struct{}, 1), queue: make(chan pendingLine, store.MaxChargePerRequest),
		writerCtx: writerCtx}
	// A stopping node reads no more lines, and answers those that it has read.
	defer context.AfterFunc(s.Life, r.stopReading)()
	c.Header("Content-Type", ndjsonType)
	c.Status(http.StatusOK)
	c.Writer.Flush() // a sender may wait for the header before it sends lines
	wrote := make(chan struct{})
	go func() {
		defer close(wrote)
		if !r.write(c.Writer) {
			stop()
			r.stopReading()
		}
	}()
	r.read()
	close(r.queue)
	<-wrote
	return nil
}

// stopReading interrupts the reading of the body, by setting a deadline in the past.
func (r *ndjsonRequest) stopReading() { _ = r.control.SetReadDeadline(time.Unix(1, 0)) }

// read reads and submits lines until the body ends.
func (r *ndjsonRequest) read() {
	for r.awaitCapacity() {
		r.body.Reset()
		text, err := r.in.Next()
		switch {
		case err == nil && len(bytes.TrimSpace(text)) == 0: // skip empty lines
		case err == nil:
			if !r.submitLine(text) {
				return
			}
		case errors.Is(err, io.EOF) && len(text) == 0:
			if r.awaitsLastKey {
				r.refuse(httpio.BadRequest(errTruncatedExport, "the keys so far were submitted; export the file again"),
					"")
			}
			return
		default:
			r.refuse(r.endError(err), "")
			return
		}
	}
}

// isFull reports whether the unanswered lines have reached store.MaxChargePerRequest, the limit for one request.
func (r *ndjsonRequest) isFull() bool { return r.pendingCost.Load() >= store.MaxChargePerRequest }

// awaitCapacity waits until another line may be submitted, and sets the deadline for reading it. It returns false if
// the answers can no longer be written.
func (r *ndjsonRequest) awaitCapacity() bool {
	for r.isFull() {
		select {
		case <-r.answered:
		case <-r.writerCtx.Done():
			return false
		}
	}
	if r.server.Life.Err() == nil {
		_ = r.control.SetReadDeadline(time.Now().Add(lineTimeout))
	}
	if r.server.Life.Err() != nil { // the deadline above may have undone stopReading
		r.stopReading()
	}
	return r.writerCtx.Err() == nil
}

// endError returns the error to report for a body that could not be read to its end.
func (r *ndjsonRequest) endError(err error) error {
	switch {
	case r.server.Life.Err() != nil:
		return &serve.Error{Code: serve.Stopping, Detail: fmt.Sprintf("%s is stopping; this line was not submitted",
			r.server.Settings.ID),
			Hint: "send this line and the following ones to another node"}
	case serve.LacksRoom(err):
		return serve.ErrBusy
	case errors.Is(err, io.EOF):
		return httpio.BadRequest(errIncompleteLine, "end each line with a line feed")
	case errors.As(err, new(kv.SizeError)), errors.As(err, new(jsonlines.FormError)):
		return httpio.BadRequest(err, "the following lines were not read")
	}
	return httpio.BadRequest(fmt.Errorf("the rest of the body could not be read: %w", err),
		fmt.Sprintf("the next line must arrive within %v", lineTimeout))
}

// submitLine submits a line, which has one command or, if line feeds were lost, several. If any of them is invalid, it
// submits none. It reports whether the following lines may be read.
func (r *ndjsonRequest) submitLine(text []byte) bool {
	c, err := r.readLine(text)
	switch {
	case err == nil:
		r.start(c)
	case !r.isImport && isExportLine(text):
		// The export's other lines may have only a key and a value, and would then be appended to the log of values.
		r.refuse(httpio.BadRequest(errExportLine, importHint), keyNamedIn(text))
		return false
	case !r.hasSeveralCommands(text):
		r.refuse(err, keyNamedIn(text))
	default:
		for object := range jsonlines.Objects(text) {
			if c, err = r.readLine(object); err != nil || !r.awaitCapacity() {
				break
			}
			r.start(c)
		}
	}
	return true
}

// start submits the command of the current line.
func (r *ndjsonRequest) start(c *pendingCommand) {
	caller, err := r.caller.Caller(r.writerCtx, r.server.Logins, time.Now())
	if err != nil {
		r.server.store.AuditRefusal(caller, c.Body, err)
		r.refuse(err, c.namedKey())
		return
	}
	c.line, c.lineKey, c.Results = r.in.Line(), c.namedKey(), r.results
	if r.addValueHint && c.write == nil && c.Key != "" {
		c.hint, r.addValueHint = valueHint, false
	}
	pending := pendingLine{c, c.Charge(), make(chan struct{})}
	r.pendingCost.Add(pending.cost)
	r.server.store.Start(r.writerCtx, &c.Pending, store.Call{Caller: caller, Timeout: r.timeout},
		func() { close(pending.done) })
	r.push(pending)
}

// hasSeveralCommands reports whether a line consists of several commands that are all valid. It discards the parsed
// commands, which take far more memory than their text.
func (r *ndjsonRequest) hasSeveralCommands(text []byte) (found bool) {
	for object := range jsonlines.Objects(text) {
		if len(object) == len(bytes.TrimSpace(text)) { // the line itself, which was refused
			return false
		}
		if _, err := r.readLine(object); err != nil {
			return false
		}
		found = true
	}
	return found
}

// refuse answers an invalid line with an error. key is the key that the line names, if any.
func (r *ndjsonRequest) refuse(err error, key string) {
	pending := pendingLine{&pendingCommand{err: err, line: r.in.Line(), lineKey: key}, 1, make(chan struct{})}
	close(pending.done)
	r.pendingCost.Add(pending.cost)
	r.push(pending)
}

func (r *ndjsonRequest) push(pending pendingLine) {
	select {
	case r.queue <- pending:
	case <-r.writerCtx.Done():
	}
}

// ndjsonAnswers are answers that are written together.
type ndjsonAnswers struct {
	to     gin.ResponseWriter
	b      []byte
	failed bool // a write has failed; never reset
}

func (a *ndjsonAnswers) flush() bool {
	if len(a.b) > 0 && !a.failed {
		_, err := a.to.Write(a.b)
		a.to.Flush()
		a.b, a.failed = a.b[:0], err != nil
	}
	return !a.failed
}

// write answers the lines in order. It returns false if the answers can no longer be written.
func (r *ndjsonRequest) write(w gin.ResponseWriter) bool {
	out := &ndjsonAnswers{to: w}
	timer := time.NewTimer(time.Hour)
	defer timer.Stop()
	for {
		pending, more := r.next(out)
		if !more {
			return out.flush()
		}
		select {
		case <-pending.done:
		default:
			if !out.flush() {
				return false
			}
			timer.Reset(r.timeout + r.server.Settings.RequestTimeout)
			select {
			case <-pending.done:
			case <-timer.C:
				// The node's loop is stuck, and may still write to the command. So answer from a placeholder.
				pending.pendingCommand = &pendingCommand{Pending: r.server.store.TimedOut(pending.Key),
					line: pending.line, lineKey: pending.lineKey}
			case <-r.writerCtx.Done():
				return false
			}
		}
		answer := r.server.answer(pending.pendingCommand, r.caller.RetryableLoginError)
		line, _ := storeio.CompactJSON(answer) // it always encodes
		out.b = append(out.b, line...)
		pending.DropResult()
		r.pendingCost.Add(-pending.cost)
		select {
		case r.answered <- struct{}{}:
		default:
		}
		if len(out.b) > httpio.PartBytes && !out.flush() {
			return false
		}
	}
}

// next returns the next line to answer. It flushes the buffered answers before it waits.
func (r *ndjsonRequest) next(out *ndjsonAnswers) (pending pendingLine, more bool) {
	select {
	case pending, more = <-r.queue:
		return pending, more
	default:
	}
	if !out.flush() {
		return pending, false
	}
	select {
	case pending, more = <-r.queue:
		return pending, more
	case <-r.writerCtx.Done():
		return pending, false
	}
}
