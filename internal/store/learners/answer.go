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
	"strconv"
	"time"

	"paxos/client"
	"paxos/internal/base/budget"
	"paxos/internal/node/serve"
	"paxos/internal/store"
	"paxos/internal/store/query"
	"paxos/internal/store/storehttp"
)

// answerBytes bounds an answer: a page of values as JSON, with every byte escaped. An answer of up to heldBytes is read
// in full first, so that another learner can be asked if it breaks off. A larger one is passed on as it arrives.
const (
	answerBytes   = 64 << 20
	heldBytes     = 1 << 20
	partTimeout   = 12 * time.Second // between two parts of an answer
	contentLength = "Content-Length"
)

// Answer is a learner's response.
type Answer struct {
	Status int
	Header http.Header // nil if the answer came over a stream
	Head   []byte      // the header lines of an answer that came over a stream
	Body   []byte
	Rest   io.Reader // the remainder of the body; nil if Body is complete
	Close  func()    // ends the request

	from *learner
	read *pendingRead // if the answer came over a stream
	call *callResult  // if it came from the learner in this process
}

// Recycle returns the memory of an answer that came over a stream. Head and Body are invalid afterwards.
func (a *Answer) Recycle() { a.read.free() }

// request asks one learner by an HTTP request. The time limit covers the first heldBytes of the answer. After that,
// each part has partTimeout.
func (c *Client) request(ctx context.Context, q *Question, at attempt) (*Answer, error) {
	file := &budget.Hold{Account: c.Budget.Files, Caller: budget.TicketOf(ctx).Caller()}
	open := &budget.Hold{Account: c.Budget.Open, Caller: file.Caller}
	if file.Caller != "" && q.query == nil && !q.login && !(file.Try(1) && open.Try(budget.ConnectionBytes)) {
		file.Release()
		return nil, errFull
	}
	ctx, cancel := context.WithCancel(ctx)
	defer context.AfterFunc(at.term, cancel)()
	alarm := time.AfterFunc(c.waitFor(at.share), cancel)
	stop := func() {
		alarm.Stop()
		cancel()
		file.Release()
		open.Release()
	}
	// A learner that works on a large answer sends 102 Processing, which extends the time limit. A stuck learner sends
	// it too, so a feed of events ignores it and turns to another learner.
	if q.query != nil && q.query.Kind != query.Feed {
		ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
			Got1xxResponse: func(int, textproto.MIMEHeader) error {
				alarm.Reset(2 * c.waitFor(at.share))
				return nil
			}})
	}
	a, err := c.begin(ctx, q, "http://"+at.address+q.Path(at.share))
	if err != nil {
		stop()
		return nil, err
	}
	if a.Rest == nil {
		a.Close()
		stop()
		a.Close = func() {}
		return a, nil
	}
	alarm.Stop()
	done := a.Close
	a.Rest = timedReader{a.Rest, alarm}
	a.Close = func() {
		done()
		stop()
	}
	return a, nil
}

func (c *Client) begin(ctx context.Context, q *Question, url string) (*Answer, error) {
	request, err := http.NewRequestWithContext(ctx, q.Method, url, q.body())
	if err != nil {
		return nil, err
	}
	maps.Copy(request.Header, q.Header)
	// An empty token is sent too, and means an anonymous caller. Without the header, the learner would act for the
	// client service's certificate, which may have an operator's rights.
	if request.Header.Get("Authorization") == "" {
		request.Header.Set("Authorization", "Bearer "+q.Token)
	}
	t := budget.TicketOf(ctx)
	if _, err := netip.ParseAddrPort(t.Caller()); err == nil {
		request.Header.Set(storehttp.HeaderCaller, t.Caller())
	}
	response, err := clusterTransport{c.dialer, c.requests}.RoundTrip(request)
	if err != nil {
		return nil, err
	}
	a := &Answer{Status: response.StatusCode, Header: response.Header, Close: func() { _ = response.Body.Close() }}
	if q.Method == http.MethodHead {
		return a, nil
	}
	most := q.mostBytes()
	if n := response.ContentLength; n > budget.FreeBytes && n <= most && a.Status < http.StatusInternalServerError {
		if most, err = q.reserve(t, n); err == nil {
			a.Body = make([]byte, most)
			_, err = io.ReadFull(response.Body, a.Body)
		}
	} else {
		a.Body, err = io.ReadAll(io.LimitReader(response.Body, most))
	}
	switch {
	case err != nil:
	case most < min(response.ContentLength, q.mostBytes()):
		a.Rest = response.Body
		return a, nil
	case int64(len(a.Body)) == most && hasMore(response.Body):
		err = fmt.Errorf("the answer exceeds %d bytes", most)
	default:
		a.Header.Set(contentLength, strconv.Itoa(len(a.Body)))
		return a, nil
	}
	a.Close()
	return nil, err
}

// reserve reserves room for an answer of n bytes, and returns how many of them to read at once. It never waits for an
// answer that is only passed on, because the learner that sends it may hold the very room that it would wait for.
func (q *Question) reserve(t *budget.Ticket, n int64) (held int64, _ error) {
	switch held = min(n, heldBytes); {
	case q.query != nil:
		return held, q.query.Reserve(t, n)
	case q.decoded:
		return held, t.WholeAnswer(n)
	case t.Cover(held) != nil:
		return budget.FreeBytes, nil
	}
	return held, nil
}

// isBusy reports whether a learner has refused a question for lack of room. Such a learner may be healthy.
func (a *Answer) isBusy() bool {
	return a != nil && bytes.Contains(a.Body, []byte(budget.ErrBusy.Error()))
}

// lacksValue reports whether the learner works, but has lost a value of this answer.
func (a *Answer) lacksValue() bool { return a != nil && a.Code() == store.ValueLost }

// Code returns the code of the learner's problem, or "" if there is none.
func (a *Answer) Code() serve.Code {
	if a.call != nil {
		return serve.CodeOf(a.call.err)
	}
	var problem client.Problem
	if a.Status < http.StatusBadRequest || json.Unmarshal(a.Body, &problem) != nil {
		return ""
	}
	return serve.Code(problem.Kind())
}

func hasMore(r io.Reader) bool {
	n, _ := io.ReadFull(r, make([]byte, 1))
	return n > 0
}

// timedReader limits each read to partTimeout. The time between two reads is not limited.
type timedReader struct {
	io.Reader
	alarm *time.Timer
}

func (r timedReader) Read(b []byte) (int, error) {
	r.alarm.Reset(partTimeout)
	defer r.alarm.Stop()
	return r.Reader.Read(b)
}
