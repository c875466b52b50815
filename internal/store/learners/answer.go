package learners

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"net/textproto"
	"strconv"
	"time"

	"paxos/client"
	"paxos/paxos"
)

// answerBytes bounds an answer: a page of values as JSON, with every byte escaped. An answer of up to heldBytes is read
// in full first, so that another learner can be asked if it breaks off. A larger one is passed on as it arrives.
const (
	answerBytes   = 64 << 20
	heldBytes     = 1 << 20
	partTimeout   = 10 * time.Second // between two parts of an answer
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
	read   *pendingRead
}

// Recycle returns the memory of an answer that came over a stream. Head and Body are invalid afterwards.
func (a *Answer) Recycle() { a.read.free() }

func (a *Answer) learner() paxos.NodeID {
	if a.read != nil {
		return a.read.learner
	}
	return paxos.NodeID(a.Header.Get(client.HeaderLearner))
}

// setToken sets Authorization unless it is set. It sends even the empty token, which stands for nobody: otherwise the
// learner would use the client service's certificate, which may also be an operator's.
func setToken(header http.Header, token string) {
	if header.Get("Authorization") == "" {
		header.Set("Authorization", "Bearer "+token)
	}
}

// request asks one learner by an HTTP request. The time limit covers the first heldBytes of the answer. After that,
// each part has partTimeout.
func (c *Client) request(ctx context.Context, q Question, address string, share time.Duration) (*Answer, error) {
	ctx, cancel := context.WithCancel(ctx)
	alarm := time.AfterFunc(c.waitFor(share), cancel)
	stop := func() {
		alarm.Stop()
		cancel()
	}
	if q.query != nil { // a learner that works on a large answer sends 102 Processing
		ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
			Got1xxResponse: func(int, textproto.MIMEHeader) error {
				alarm.Reset(2 * c.waitFor(share))
				return nil
			}})
	}
	a, err := c.begin(ctx, q, "http://"+address+q.Path(share))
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
	done := a.Close
	a.Rest = timedReader{a.Rest, alarm}
	a.Close = func() {
		done()
		stop()
	}
	return a, nil
}

func (c *Client) begin(ctx context.Context, q Question, url string) (*Answer, error) {
	request, err := http.NewRequestWithContext(ctx, q.Method, url, q.body())
	if err != nil {
		return nil, err
	}
	for name, values := range q.Header {
		request.Header[name] = values
	}
	setToken(request.Header, q.Token)
	response, err := c.http.Do(request)
	if err != nil {
		return nil, err
	}
	a := &Answer{Status: response.StatusCode, Header: response.Header, Close: func() { _ = response.Body.Close() }}
	if q.Method == http.MethodHead {
		return a, nil
	}
	most := q.mostBytes()
	if n := response.ContentLength; n > heldBytes && n <= most &&
		response.StatusCode < http.StatusInternalServerError {
		most = heldBytes
	}
	a.Body, err = io.ReadAll(io.LimitReader(response.Body, most))
	switch {
	case err != nil:
	case most == heldBytes:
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

func hasMore(r io.Reader) bool {
	n, _ := io.ReadFull(r, make([]byte, 1))
	return n > 0
}

// timedReader gives each read partTimeout.
type timedReader struct {
	io.Reader
	alarm *time.Timer
}

func (r timedReader) Read(b []byte) (int, error) {
	r.alarm.Reset(partTimeout)
	return r.Reader.Read(b)
}
