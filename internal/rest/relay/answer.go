package relay

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"net/textproto"
	"strconv"
	"strings"
	"time"

	"github.com/gin-gonic/gin"

	"paxos/client"
	"paxos/internal/http1"
	"paxos/internal/rest/httpio"
	"paxos/paxos"
)

// No answer of a learner is larger than answerBytes: a page of values, as JSON with every
// byte escaped. Up to heldBytes is held back until all of it is there, so that another learner
// can be asked if it breaks off; what is larger is passed on as it comes.
const (
	answerBytes   = 64 << 20
	heldBytes     = 1 << 20
	partTimeout   = 10 * time.Second // between two parts of an answer
	copiedAtOnce  = 64 << 10
	contentLength = "Content-Length"
)

// answer is what a learner says.
type answer struct {
	status int
	header http.Header
	body   []byte
	rest   io.Reader // what follows body, nil if nothing does
	close  func()
	// Of an answer that came over a stream; header is nil then.
	head []byte
	read *pendingRead // whose head and body are
}

func (a *answer) learner() paxos.NodeID {
	if a.read != nil {
		return a.read.learner
	}
	return paxos.NodeID(a.header.Get(client.HeaderLearner))
}

// isForReader reports whether a header of a learner's answer is for its reader.
func isForReader(name string) bool {
	switch name {
	case "Content-Type", contentLength, "Etag", "Cache-Control", "Vary", "Retry-After", "Www-Authenticate",
		"X-Content-Type-Options":
		return true
	}
	return strings.HasPrefix(name, "Paxos-")
}

// forLearner are the headers of a reader's request that are for the learner.
var forLearner = []string{"Accept", "If-Match", "If-None-Match", "Prefer", client.HeaderToken}

func learnerHeader(r *http.Request) http.Header {
	header := http.Header{}
	for _, name := range forLearner {
		if values := r.Header.Values(name); len(values) > 0 {
			header[http.CanonicalHeaderKey(name)] = values
		}
	}
	return header
}

// setToken says who asks, unless the header does. The empty token stands for nobody: without it, the learner would go
// by the client service's own certificate, which may be an operator's too.
func setToken(header http.Header, token string) {
	if header.Get("Authorization") == "" {
		header.Set("Authorization", "Bearer "+token)
	}
}

// write passes the answer on.
func (a *answer) write(c *gin.Context) {
	defer a.close()
	if a.status == http.StatusUnauthorized {
		if ended := httpio.EndedLogin(c); ended != nil {
			httpio.Fail(c, ended)
			return
		}
	}
	for name, values := range a.header {
		if isForReader(name) {
			c.Writer.Header()[name] = values
		}
	}
	c.Status(a.status)
	if _, err := c.Writer.Write(a.body); err != nil || a.rest == nil {
		return
	}
	// Content-Length says how much must come: if it breaks off, so does this connection, and
	// nobody takes a part for the whole.
	if _, err := io.CopyBuffer(struct{ io.Writer }{c.Writer}, a.rest, make([]byte, copiedAtOnce)); err != nil {
		c.Abort()
	}
}

// writeFast passes the answer on over internal/http1.
func (a *answer) writeFast(to *http1.Answer) bool {
	if a.read != nil {
		to.Status, to.Head, to.Body = a.status, append(to.Head, a.head...), append(to.Body[:0], a.body...)
		a.read.free()
		return true
	}
	for name, values := range a.header {
		if isForReader(name) && name != contentLength {
			for _, v := range values {
				to.Add(name, v)
			}
		}
	}
	to.Status, to.Body = a.status, append(to.Body[:0], a.body...)
	if a.rest == nil {
		a.close()
		return true
	}
	whole, err := strconv.ParseInt(a.header.Get(contentLength), 10, 64)
	to.Rest, to.RestBytes = restOf{a.rest, a}, whole-int64(len(a.body))
	return err == nil // only what says its length has a rest
}

// restOf is the rest of an answer, which is closed as a whole.
type restOf struct {
	io.Reader
	answer *answer
}

// Close implements io.Closer.
func (r restOf) Close() error {
	r.answer.close()
	return nil
}

// request asks one learner by a request. The limit of its time covers what is held back; after
// that, a learner that falls silent is given up.
func (r *Relay) request(ctx context.Context, q question, address string, share time.Duration) (*answer, error) {
	ctx, cancel := context.WithCancel(ctx)
	alarm := time.AfterFunc(r.waitFor(share), cancel)
	stop := func() {
		alarm.Stop()
		cancel()
	}
	if q.query != nil { // a learner that works on a large answer says so (httpio.WhileWorking)
		ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
			Got1xxResponse: func(int, textproto.MIMEHeader) error {
				alarm.Reset(2 * r.waitFor(share))
				return nil
			}})
	}
	a, err := r.begin(ctx, q, "http://"+address+q.path(share))
	if err != nil {
		stop()
		return nil, err
	}
	if a.rest == nil {
		a.close()
		stop()
		a.close = func() {}
		return a, nil
	}
	done := a.close
	a.rest = timedReader{a.rest, alarm}
	a.close = func() {
		done()
		stop()
	}
	return a, nil
}

func (r *Relay) begin(ctx context.Context, q question, url string) (*answer, error) {
	request, err := http.NewRequestWithContext(ctx, q.method, url, q.body())
	if err != nil {
		return nil, err
	}
	for name, values := range q.header {
		request.Header[name] = values
	}
	setToken(request.Header, q.token)
	response, err := r.http.Do(request)
	if err != nil {
		return nil, err
	}
	a := &answer{status: response.StatusCode, header: response.Header, close: func() { _ = response.Body.Close() }}
	if q.method == http.MethodHead {
		return a, nil
	}
	most := q.mostBytes()
	if n := response.ContentLength; n > heldBytes && n <= most &&
		response.StatusCode < http.StatusInternalServerError {
		most = heldBytes
	}
	a.body, err = io.ReadAll(io.LimitReader(response.Body, most))
	switch {
	case err != nil:
	case most == heldBytes:
		a.rest = response.Body
		return a, nil
	case int64(len(a.body)) == most && hasMore(response.Body):
		err = fmt.Errorf("an answer of more than %d bytes", most)
	default:
		a.header.Set(contentLength, strconv.Itoa(len(a.body)))
		return a, nil
	}
	a.close()
	return nil, err
}

func hasMore(r io.Reader) bool {
	n, _ := io.ReadFull(r, make([]byte, 1))
	return n > 0
}

// timedReader reads while parts come, each in its time.
type timedReader struct {
	io.Reader
	alarm *time.Timer
}

// Read implements io.Reader.
func (r timedReader) Read(b []byte) (int, error) {
	r.alarm.Reset(partTimeout)
	return r.Reader.Read(b)
}
