package learners

import (
	"context"
	"errors"
	"maps"
	"net"
	"net/http"
	"sync"
	"time"

	"paxos/client/wire"
	"paxos/internal/calls"
	"paxos/internal/tuning"
	"paxos/paxos"
)

const (
	streamWindow  = 16384    // reads in flight on one stream
	mostAddresses = 64       // beyond this, addresses without a stream are forgotten
	spareBytes    = 64 << 10 // the largest buffer that is reused
)

// learnerStreams has a stream of reads for each learner. The first read starts to open it, but does not wait for it.
type learnerStreams struct {
	batches   *tuning.BatchMeter
	transport http.RoundTripper
	mu        sync.Mutex
	all       map[string]*learnerStream
}

func newLearnerStreams(batches *tuning.BatchMeter,
	dial func(context.Context, string, string) (net.Conn, error)) *learnerStreams {
	transport := &http.Transport{DisableKeepAlives: true, DisableCompression: true, DialContext: dial}
	return &learnerStreams{batches: batches, transport: transport, all: map[string]*learnerStream{}}
}

func (s *learnerStreams) to(address string) *learnerStream {
	s.mu.Lock()
	defer s.mu.Unlock()
	st := s.all[address]
	if st == nil {
		if len(s.all) >= mostAddresses {
			maps.DeleteFunc(s.all, func(_ string, other *learnerStream) bool { return other.Stream() == nil })
		}
		st = &learnerStream{calls.Address{Transport: s.transport, Base: "http://" + address, Method: http.MethodGet,
			Path: "/kv", Protocol: wire.ReadsProtocol, Window: streamWindow, LongestPause: time.Second,
			Written: s.batches.Add}}
		s.all[address] = st
	}
	return st
}

func (s *learnerStreams) close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, st := range s.all {
		st.Close()
	}
}

// learnerStream is an address, with an open stream or without.
type learnerStream struct{ calls.Address }

// pendingRead is a read that waits for its answer.
type pendingRead struct {
	calls.Call
	wire.Read
	key     string
	token   string
	learner paxos.NodeID
	stream  *learnerStream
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

// ask sends a read on the stream. If it returns neither answer nor error, the caller should send a request: there is no
// stream, it broke, or the learner asked for a request. asked reports whether time was spent.
func (s *learnerStream) ask(q Question, share, timeout time.Duration) (got *Answer, asked bool, err error) {
	stream := s.Stream()
	if stream == nil {
		s.Open()
		return nil, false, nil
	}
	p, _ := s.Spares.Get().(*pendingRead)
	if p == nil {
		p = &pendingRead{stream: s}
	}
	p.Read, p.key, p.token, p.learner = *q.Read, q.Key, q.Token, stream.From
	p.Timeout, p.Until, p.Batch = share, time.Now().Add(timeout), p.Freshness == wire.Linearizable
	if err = stream.Do(context.Background(), &p.Call, p); err == nil {
		a, err := wire.ReadAnswer(p.Answer)
		if err == nil && p.Kind == wire.KindAnswer && a.Status != 0 {
			return &Answer{Status: a.Status, Head: a.Head, Body: a.Body, read: p, Close: func() {}}, true, nil
		}
	}
	p.free()
	if !errors.Is(err, errFull) && !errors.Is(err, context.DeadlineExceeded) {
		err = nil
	}
	return nil, true, err
}
