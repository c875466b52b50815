package learners

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptrace"
	"net/netip"
	"net/textproto"
	"net/url"
	"strconv"
	"time"

	"paxos/client/api"
	"paxos/internal/base/budget"
	"paxos/internal/base/timing"
	"paxos/internal/kv"
	"paxos/internal/node/serve"
	"paxos/internal/store/storeio"
)

const (
	// maxJSONBytes bounds an answer in JSON.
	maxJSONBytes = 64 << 20
	// firstPartBytes is how much of an answer must arrive within the attempt's timeout. Each further read has
	// partTimeout.
	firstPartBytes = 1 << 20
	partTimeout    = 12 * time.Second
)

// request is an HTTP request to a learner.
type request struct {
	method     string
	path       string     // escaped
	parameters url.Values // send sets the timeout
	header     http.Header
	token      string // identifies the caller; "" if anonymous
	body       []byte

	maxBytes  int64                                  // the limit on the answer's size
	reserve   func(from *learner, bytes int64) error // is called before a large answer is read; may be nil
	mayExtend bool                                   // each "102 Processing" gives the learner more time
}

// Response is a learner's whole answer to a request.
type Response struct {
	Status int
	Header http.Header
	Body   []byte
}

// send sends an HTTP request to one learner, and reads the whole response.
func (c *Client) send(ctx context.Context, at attempt, r *request) (*Response, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(at.preempt, cancel)()
	timer := time.AfterFunc(c.timeoutWithMargin(at.timeout), cancel)
	defer timer.Stop()
	if r.mayExtend {
		ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
			Got1xxResponse: func(int, textproto.MIMEHeader) error {
				timer.Reset(2 * c.timeoutWithMargin(at.timeout))
				return nil
			}})
	}
	out, err := r.httpRequest(ctx, at)
	if err != nil {
		return nil, err
	}
	in, err := clusterTransport{c.dialer, c.requests}.RoundTrip(out)
	if err != nil {
		return nil, err
	}
	defer in.Body.Close()
	budget.TimingOf(ctx).Add(timing.Parse(in.Header.Get(timing.Header)))
	body, err := r.readBody(at.learner, in, timer)
	return &Response{Status: in.StatusCode, Header: in.Header, Body: body}, err
}

func (r *request) httpRequest(ctx context.Context, at attempt) (*http.Request, error) {
	target := "http://" + at.address + r.path
	if r.parameters != nil {
		r.parameters.Set("timeout", min(at.timeout, serve.MaxTimeout).String())
		target += "?" + r.parameters.Encode()
	}
	out, err := http.NewRequestWithContext(ctx, r.method, target, bytes.NewReader(r.body))
	if err != nil {
		return nil, err
	}
	// An empty token is sent too, and means an anonymous caller. Without the header, the learner would act for the
	// client service's certificate, which may have an operator's rights.
	out.Header.Set("Authorization", "Bearer "+r.token)
	out.Header["Idempotency-Key"] = nil // is not sent, but lets net/http repeat a POST if an idle connection was closed
	maps.Copy(out.Header, r.header)
	caller := budget.TicketOf(ctx).Caller()
	if _, err := netip.ParseAddrPort(caller); err != nil {
		caller = "-" // the token names the user
	}
	out.Header.Set(storeio.HeaderCaller, caller)
	return out, nil
}

// readBody reads the body of a response. For a large body of known size it first reserves memory. Once the first part
// of such a body has arrived, timer limits each read instead of the whole attempt.
func (r *request) readBody(from *learner, in *http.Response, timer *time.Timer) ([]byte, error) {
	size := in.ContentLength
	if size <= budget.FreeBytes || size > r.maxBytes {
		return io.ReadAll(http.MaxBytesReader(nil, in.Body, r.maxBytes))
	}
	if r.reserve != nil {
		if err := r.reserve(from, size); err != nil {
			return nil, err
		}
	}
	body := make([]byte, size)
	n, err := io.ReadFull(in.Body, body[:min(size, firstPartBytes)])
	if err == nil {
		_, err = io.ReadFull(timedReader{in.Body, timer}, body[n:])
	}
	return body, err
}

// Err returns the problem in a response as a *serve.Error, or nil if the status is 200.
func (r *Response) Err() error {
	if r.Status == http.StatusOK {
		return nil
	}
	var p api.Problem
	if json.Unmarshal(r.Body, &p) != nil {
		return &serve.Error{Code: serve.Internal, Detail: fmt.Sprintf("a learner answered %d", r.Status),
			Status: max(r.Status, http.StatusInternalServerError)}
	}
	e := &serve.Error{
		Code:      serve.Code(p.Kind()),
		Detail:    p.Detail,
		Hint:      p.Hint,
		Answering: p.Answering,
		Needed:    p.Needed,
		Status:    r.Status,
	}
	if e.Code == serve.NotAppliedYet && r.Status == http.StatusServiceUnavailable { // httpio.Problem writes Behind so
		e.Code = serve.Behind
	}
	if n, err := strconv.ParseUint(r.Header.Get(api.HeaderCompacted), 10, 64); err == nil {
		e.Extra = kv.Revision(n)
	}
	return e
}

// timedReader limits each read to partTimeout. The time between two reads is not limited.
type timedReader struct {
	io.Reader
	timer *time.Timer
}

func (r timedReader) Read(b []byte) (int, error) {
	r.timer.Reset(partTimeout)
	defer r.timer.Stop()
	return r.Reader.Read(b)
}
