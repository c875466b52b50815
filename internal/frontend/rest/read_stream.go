package rest

import (
	"cmp"
	"fmt"
	"net/http"
	"sync"
	"time"

	"paxos/client/api"
	"paxos/internal/frontend/rest/streams"
	"paxos/internal/node/httpio"
	"paxos/internal/node/serve"
	"paxos/internal/store"
	"paxos/internal/store/storeio"
	"paxos/internal/wire"
)

// streamWindow is how many reads may be in flight on one stream of a client service. maxGroupReads is how many of them
// share one query to the acceptors and one lookup in the state.
const (
	readWindow    = 4096
	maxGroupReads = 512
)

// streamedValueBytes is the largest value that a stream carries. A larger one would hold up the other reads.
const streamedValueBytes = 128 << 10

// newStreams returns the server of the streams on which client services read keys, without an HTTP request for each.
func (s *stateReader) newStreams() *streams.Server {
	return streams.New(s.Endpoint, streams.Options{Protocol: wire.ReadsProtocol, Path: "/kv", Window: readWindow,
		EndsOnStop: true,
		Handle:     func(st *streams.Stream) streams.Handler { return &readStream{server: s, stream: st} }})
}

// readStream implements streams.Handler for one stream of reads. Reads that arrive together and need the same freshness
// share one lookup.
type readStream struct {
	server *stateReader
	stream *streams.Stream
	groups []*readGroup           // not started yet; only the reading goroutine uses it
	logins map[string]store.Login // by token; only the reading goroutine uses it
	body   []byte                 // a buffer for answers

	mu   sync.Mutex
	done []*readGroup // looked up, but not answered yet
}

// readGroup is a group of reads that need the same freshness.
type readGroup struct {
	store.Lookup
	stream *readStream
	ticks  int      // the reads' timeout, in ticks of the node's loop
	ids    []uint64 // of the reads, parallel to Lookup.Keys
}

var readGroups = sync.Pool{New: func() any {
	g := &readGroup{}
	g.Done = g.enqueueDone
	return g
}}

// free returns the group to the pool, without its slices if they are large.
func (g *readGroup) free() {
	keys, ids := g.Keys, g.ids
	clear(keys)
	if cap(keys) > 2*maxGroupReads {
		keys, ids = nil, nil
	}
	g.Reset()
	g.Keys, g.ids, g.stream = keys[:0], ids[:0], nil
	readGroups.Put(g)
}

var consistencies = [...]store.Consistency{wire.Linearizable: store.Linearizable, wire.AfterSession: store.Session,
	wire.Stale: store.Stale}

// groupsSearched is how many of the newest groups are searched for a match. Usually there are no more, and an extra
// group only costs an extra query.
const groupsSearched = 4

// groupFor returns the group for a read, or a new one. Timeouts that differ by less than a tick count as equal.
func (s *readStream) groupFor(caller store.Caller, r wire.Read) *readGroup {
	consistency, ticks := consistencies[r.Consistency], s.server.Settings.TicksUntil(r.Timeout)
	for i := len(s.groups) - 1; i >= max(0, len(s.groups)-groupsSearched); i-- {
		if g := s.groups[i]; g.Read.Consistency == consistency && g.ticks == ticks &&
			g.Read.Caller == caller {
			return g
		}
	}
	g := readGroups.Get().(*readGroup)
	g.stream, g.ticks, g.Read = s, ticks, store.Read{Caller: caller,
		Freshness: store.Freshness{Consistency: consistency}, Timeout: r.Timeout}
	s.groups = append(s.groups, g)
	return g
}

// Take implements streams.Handler. It decodes one read, and adds it to a group. A read without a key is marked as
// skipped, so that the client service repeats it over HTTP.
func (s *readStream) Take(kind wire.Kind, content []byte) error {
	var r wire.Read
	var caller store.Caller
	var token []byte
	var err, denied error
	switch kind {
	case wire.KindRead:
		r, err = wire.DecodeRead(content)
	case wire.KindReadAs:
		if token, r, err = wire.DecodeReadAs(content); err == nil {
			caller, denied = s.callerOf(token)
		}
	default:
		err = fmt.Errorf("%w: kind %d is not for a learner", wire.ErrFrame, kind)
	}
	if err != nil {
		return err
	}
	if r.Timeout < time.Millisecond || r.Timeout > serve.MaxTimeout {
		return fmt.Errorf("%w: a timeout of %v is not between 1ms and %v", wire.ErrFrame, r.Timeout, serve.MaxTimeout)
	}
	key := string(r.Key)
	g := s.groupFor(caller, r)
	g.ids = append(g.ids, r.ID)
	g.Keys = append(g.Keys, store.KeyRead{Key: key, Seen: r.Seen, Denied: denied, Skipped: key == ""})
	s.stream.Begin(0)
	if len(g.ids) >= maxGroupReads {
		s.Flush()
	}
	return nil
}

// maxCachedTokens is how many login tokens one stream caches.
const maxCachedTokens = 1000

// callerOf returns the user of a token. It does not wait for a newer state: after a refusal, the client service logs in
// again.
func (s *readStream) callerOf(token []byte) (store.Caller, error) {
	login, known := s.logins[string(token)]
	if !known || !s.server.reader.IsCurrent(&login, s.stream.Now) {
		proof := s.stream.Caller.Origin.ForwardedCredentials(store.Credentials{Token: string(token)})
		users, err := s.server.reader.Users(s.stream.Context)
		if err == nil {
			login, err = s.server.reader.LoginAmong(s.stream.Context, users, proof, store.SharedToken)
		}
		if err != nil {
			return store.Caller{}, err
		}
		if s.logins == nil || len(s.logins) >= maxCachedTokens {
			s.logins = map[string]store.Login{}
		}
		s.logins[string(token)] = login
	}
	return store.Caller{Identity: login.Identity}, nil
}

// Flush implements streams.Handler. It starts the lookups of the groups that Take has collected.
func (s *readStream) Flush() {
	for i, g := range s.groups {
		s.groups[i] = nil
		s.server.reader.Start(s.stream.Context, &g.Lookup)
	}
	s.groups = s.groups[:0]
}

// enqueueDone passes a finished lookup to the writing goroutine. The node's loop calls it.
func (g *readGroup) enqueueDone() {
	s := g.stream
	s.mu.Lock()
	s.done = append(s.done, g)
	s.mu.Unlock()
	s.stream.Ready()
}

// Overdue implements streams.Handler. It does nothing, because the client service times out its own reads.
func (s *readStream) Overdue(time.Time) {}

// Answer implements streams.Handler. It writes the answers of all groups whose lookups have finished.
func (s *readStream) Answer(out *streams.Output) {
	s.mu.Lock()
	done := s.done
	s.done = nil
	s.mu.Unlock()
	for _, g := range done {
		s.answer(out, g)
	}
}

// answer loads the values of a group, writes an answer for each of its reads, and frees the group.
func (s *readStream) answer(out *streams.Output, g *readGroup) {
	refusal := g.Finish()
	for i, id := range g.ids {
		k := g.Keys[i] // a copy, so the stream holds one value at a time
		var loadErr error
		if k.Skipped = k.Skipped || k.Stored.Len() > streamedValueBytes; !k.Skipped {
			k.KV, loadErr = k.Stored.Peek() // a repair would hold up the other reads
		}
		var a wire.Answer // status 0 tells the client service to repeat the read over HTTP
		if !k.Skipped && loadErr == nil {
			a = s.encode(&k, g.Source, cmp.Or(refusal, k.Denied))
			s.server.streams.Route.Answered(a.Status, time.Since(g.Begun), false)
		}
		a.ID = id
		out.B = wire.AppendAnswer(out.B, a)
		out.WriteIfFull()
	}
	s.stream.End(len(g.ids), 0)
	g.free()
}

// encode returns the answer to one read, which is valid until the next call.
func (s *readStream) encode(k *store.KeyRead, source store.Source, refusal error) wire.Answer {
	if refusal != nil {
		response := httpio.ProblemResponse(http.Header{}, storeio.Problem(refusal))
		return wire.Answer{Status: response.Status, Body: response.Body}
	}
	answer := store.AnswerOfKey(k, source)
	s.body = answer.Append(s.body[:0])
	a := wire.Answer{Status: http.StatusOK, Body: s.body}
	if source.Consistency != store.Linearizable && source.Age >= 0 {
		a.Head = fmt.Appendf(nil, "%s: %d\r\n", api.HeaderAge, source.Age)
	}
	return a
}
