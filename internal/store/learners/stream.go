package learners

import (
	"context"
	"errors"
	"net/http"
	"time"

	"paxos/client/wire"
	"paxos/internal/http/calls"
)

const (
	streamWindow = 16384    // reads in flight on one stream
	spareBytes   = 64 << 10 // the largest buffer that is reused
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
	if cap(p.Answer) <= spareBytes {
		p.stream.Spares.Put(p)
	}
}

// errFull means that too many reads wait for a learner. A separate request would load it even more, and another learner
// may have room.
var errFull = calls.ErrFull

// read sends a read on the stream. If it returns neither answer nor error, the caller should send a request: there is
// no stream, it broke, or the learner asked for a request.
func (at attempt) read(q *Question, timeout time.Duration) (*Answer, error) {
	stream := at.stream.Stream()
	if stream == nil {
		at.stream.Open()
		return nil, nil
	}
	p, _ := at.stream.Spares.Get().(*pendingRead)
	if p == nil {
		p = &pendingRead{stream: &at.stream}
	}
	p.Read, p.key, p.token = *q.Read, q.Key, q.Token
	p.Timeout, p.Until, p.Batch = at.share, time.Now().Add(timeout), p.Freshness == wire.Linearizable
	err := stream.Do(at.term, &p.Call, p)
	if err == nil {
		a, err := wire.ReadAnswer(p.Answer)
		if err == nil && p.Kind == wire.KindAnswer && a.Status != 0 {
			return &Answer{Status: a.Status, Head: a.Head, Body: a.Body, read: p, Close: func() {}}, nil
		}
	}
	p.free()
	if errors.Is(err, errFull) || errors.Is(err, context.DeadlineExceeded) {
		return nil, err
	}
	return nil, at.term.Err()
}
