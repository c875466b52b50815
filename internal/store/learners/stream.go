package learners

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"net/http"
	"time"

	"paxos/client/api"
	"paxos/internal/store"
	"paxos/internal/wire"
	"paxos/internal/wire/calls"
)

const (
	streamWindow  = 16384    // reads in flight on one stream
	maxSpareBytes = 64 << 10 // the largest buffer that is reused
)

// streamTo returns the stream of reads to an address. The first read starts to open it, but does not wait for it.
func (c *Client) streamTo(address string) calls.Address {
	return calls.Address{
		Transport:    clusterTransport{c.dialer, c.requests},
		Base:         "http://" + address,
		Method:       http.MethodGet,
		Path:         "/kv",
		Protocol:     wire.ReadsProtocol,
		Window:       streamWindow,
		LongestPause: time.Second,
	}
}

// pendingRead is a read that waits for its answer.
type pendingRead struct {
	calls.Call
	wire.Read
	key    string
	token  string
	stream *calls.Address
}

func (p *pendingRead) Append(b []byte, id uint64) []byte {
	p.ID = id
	if p.token != "" {
		return wire.AppendReadAs(b, p.token, p.Read, p.key)
	}
	return wire.AppendRead(b, p.Read, p.key)
}

func (p *pendingRead) free() {
	if cap(p.Answer) <= maxSpareBytes {
		p.stream.CallPool.Put(p)
	}
}

// errFull means that too many reads wait for a learner. A separate request would load it even more, and another learner
// may have room.
var errFull = calls.ErrFull

// errNeedsRequest means that the read must be sent as an HTTP request: there is no stream, the stream broke, or the
// learner has asked for a request.
var errNeedsRequest = errors.New("the read needs a request")

// readOnStream reads one key. If the read needs an HTTP request instead, it subtracts the time used from the attempt's
// timeout.
func (c *Client) readOnStream(at *attempt, read store.Read, key string) (store.Answer, error) {
	stream := at.stream.Stream()
	if stream == nil {
		at.stream.Open()
		return store.Answer{}, errNeedsRequest
	}
	p, _ := at.stream.CallPool.Get().(*pendingRead)
	if p == nil {
		p = &pendingRead{stream: &at.stream}
	}
	defer p.free()
	begun := time.Now()
	p.Read = wire.Read{Timeout: at.timeout, Consistency: wireConsistency(read.Consistency),
		Binary: true, Seen: read.Seen}
	p.key, p.token = key, read.Caller.Token
	p.Deadline, p.Batch = begun.Add(c.timeoutWithMargin(at.timeout)), p.Consistency == wire.Linearizable
	switch err := stream.Do(at.preempt, &p.Call, p); {
	case errors.Is(err, errFull), errors.Is(err, context.DeadlineExceeded):
		return store.Answer{}, err
	case err == nil && p.Kind == wire.KindAnswer:
		if a, err := wire.DecodeAnswer(p.Answer); err == nil && a.Status != 0 {
			return decodeFrame(a)
		}
	}
	at.timeout = max(at.timeout-time.Since(begun), time.Millisecond)
	return store.Answer{}, cmp.Or(at.preempt.Err(), errNeedsRequest)
}

// decodeFrame decodes an answer from a stream, and copies the data, because the frame's buffer is reused. A successful
// answer has at most one header, the age of the learner's state.
func decodeFrame(a wire.Answer) (store.Answer, error) {
	if a.Status != http.StatusOK {
		return store.Answer{}, (&Response{Status: a.Status, Body: a.Body}).Err()
	}
	_, age, _ := bytes.Cut(a.Head, []byte(api.HeaderAge+":"))
	return decodeAnswer(store.QueryRead, bytes.Clone(a.Body), string(bytes.TrimSpace(age)))
}

// wireConsistency converts a consistency to its form on a stream.
func wireConsistency(c store.Consistency) wire.Consistency {
	switch c {
	case store.Stale:
		return wire.Stale
	case store.Session:
		return wire.AfterSession
	}
	return wire.Linearizable
}
