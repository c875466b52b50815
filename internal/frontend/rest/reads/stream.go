package reads

import (
	"bytes"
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
	"paxos/internal/store/query"
	"paxos/internal/store/storehttp"
	"paxos/internal/wire"
)

// Of one stream of a client service, how many reads may be in flight, and how many share one
// question to the acceptors and one look at the state.
const (
	streamWindow = 4096
	mostTogether = 512
)

// StreamedValueBytes is the largest value that a stream carries. A larger one would hold up the other reads.
const StreamedValueBytes = 128 << 10

// newStreams serves the streams on which client services read keys, without a request for each.
func (s *Server) newStreams() *streams.Server {
	return streams.New(s.Endpoint, streams.Options{Protocol: wire.ReadsProtocol, Path: "/kv", Window: streamWindow,
		Abrupt: true,
		Handle: func(st *streams.Stream) streams.Handler { return &readStream{server: s, stream: st} }})
}

// readStream answers the reads of one stream. Those that want the same freshness and came
// together are one lookup.
type readStream struct {
	server *Server
	stream *streams.Stream
	groups []*readGroup           // that were not looked up yet; the reader's own
	logins map[string]store.Login // by token; the reader's own too
	body   []byte                 // a buffer for answers

	mu   sync.Mutex
	done []*readGroup // looked up, and not answered
}

// readGroup are reads that want the same freshness.
type readGroup struct {
	store.Lookup
	stream *readStream
	ticks  int
	reads  []streamedRead // of Lookup.Keys
}

type streamedRead struct {
	id     uint64
	json   bool
	binary bool
}

var readGroups = sync.Pool{New: func() any {
	g := &readGroup{}
	g.Done = g.finished
	return g
}}

// free keeps the group for later, unless its lists are large.
func (g *readGroup) free() {
	keys, reads := g.Keys, g.reads
	clear(keys)
	if cap(keys) > 2*mostTogether {
		keys, reads = nil, nil
	}
	g.Reset()
	g.Keys, g.reads, g.stream = keys[:0], reads[:0], nil
	readGroups.Put(g)
}

var consistencies = [...]store.Consistency{wire.Linearizable: store.Linearizable, wire.AfterSession: store.Session,
	wire.Stale: store.Stale}

// groupsTried is how many groups are looked at for one that wants the same: mostly there are
// no more, and a question too many does no harm.
const groupsTried = 4

// group gives the group of a read. Timeouts that differ by less than a tick are the same.
func (s *readStream) group(by store.Caller, r wire.Read) *readGroup {
	consistency, ticks := consistencies[r.Freshness], s.server.Settings.TicksUntil(r.Timeout)
	for i := len(s.groups) - 1; i >= max(0, len(s.groups)-groupsTried); i-- {
		if g := s.groups[i]; g.Read.Consistency == consistency && g.ticks == ticks &&
			g.Read.Caller == by {
			return g
		}
	}
	g := readGroups.Get().(*readGroup)
	g.stream, g.ticks, g.Read = s, ticks, store.Read{Caller: by,
		Freshness: store.Freshness{Consistency: consistency}, Timeout: r.Timeout}
	s.groups = append(s.groups, g)
	return g
}

func (s *readStream) Take(kind wire.Kind, content []byte) error {
	var r wire.Read
	var by store.Caller
	var token []byte
	var err, denied error
	switch kind {
	case wire.KindRead:
		r, err = wire.ReadRead(content)
	case wire.KindReadAs:
		if token, r, err = wire.ReadReadAs(content); err == nil {
			by, denied = s.callerOf(token)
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
	g := s.group(by, r)
	g.reads = append(g.reads, streamedRead{r.ID, r.JSON, r.Binary})
	g.Keys = append(g.Keys, store.KeyRead{Key: key, Seen: r.Seen, Denied: denied, Skipped: key == "" ||
		!r.Binary && s.server.CheckKey(key) != nil})
	s.stream.Begin(0)
	if len(g.reads) >= mostTogether {
		s.Flush()
	}
	return nil
}

// mostTokens is how many are remembered on one stream.
const mostTokens = 1000

// callerOf gives whose token it is. It waits for nobody: after a refusal, the client service logs in anew.
func (s *readStream) callerOf(token []byte) (store.Caller, error) {
	login, known := s.logins[string(token)]
	if !known || !s.stream.Now.Before(login.Until) {
		proof := s.stream.Caller.Origin.Vouched(store.Credentials{Token: string(token)})
		users, err := s.server.reader.Users(s.stream.Context)
		if err == nil {
			login, err = s.server.reader.LoginAmong(s.stream.Context, users, proof, 0)
		}
		if err != nil {
			return store.Caller{}, err
		}
		if s.logins == nil || len(s.logins) >= mostTokens {
			s.logins = map[string]store.Login{}
		}
		s.logins[string(token)] = login
	}
	return store.Caller{Identity: login.Identity}, nil
}

func (s *readStream) Flush() {
	for i, g := range s.groups {
		s.groups[i] = nil
		s.server.reader.Start(s.stream.Context, &g.Lookup)
	}
	s.groups = s.groups[:0]
}

// finished is called in the loop.
func (g *readGroup) finished() {
	s := g.stream
	s.mu.Lock()
	s.done = append(s.done, g)
	s.mu.Unlock()
	s.stream.Ready()
}

// Overdue implements streams.Handler: a reader gives up by itself.
func (s *readStream) Overdue(time.Time) {}

func (s *readStream) Answer(out *streams.Output) {
	s.mu.Lock()
	done := s.done
	s.done = nil
	s.mu.Unlock()
	for _, g := range done {
		s.answer(out, g)
	}
}

func (s *readStream) answer(out *streams.Output, g *readGroup) {
	refusal := g.Finish()
	for i, r := range g.reads {
		k := g.Keys[i] // a copy, so the stream holds one value at a time
		var missing error
		if k.Skipped = k.Skipped || k.Stored.Len() > StreamedValueBytes; !k.Skipped {
			k.KV, missing = k.Stored.Peek() // a repair would hold up the other reads
		}
		var a wire.Answer // without a status, it tells the client service to send a request
		if !k.Skipped && missing == nil {
			a = s.encode(r, &k, g.Source, cmp.Or(refusal, k.Denied))
			s.server.streams.Route.Answered(a.Status, time.Since(g.Begun), false)
		}
		a.ID = r.id
		out.B = wire.AppendAnswer(out.B, a)
		out.Part()
	}
	s.stream.End(len(g.reads), 0)
	g.free()
}

// encode returns the answer to one read, which is valid until the next call. Client services of the last release also
// ask for the answer of REST.
func (s *readStream) encode(r streamedRead, k *store.KeyRead, source store.Source, refusal error) wire.Answer {
	if r.binary && refusal == nil {
		found := query.AnswerOfKey(k, source)
		s.body = found.Append(s.body[:0])
		a := wire.Answer{Status: http.StatusOK, Body: s.body}
		if source.Consistency != store.Linearizable && source.Age >= 0 {
			a.Head = fmt.Appendf(nil, "%s: %d\r\n", api.HeaderAge, source.Age)
		}
		return a
	}
	var response httpio.Response
	header, found := http.Header{}, keyAnswer{key: k.Key, asJSON: r.json, source: source}
	if k.Found {
		found.found = new(k.KV)
	}
	if refusal != nil {
		response = httpio.ProblemResponse(header, storehttp.Problem(refusal))
	} else {
		response = found.response(header)
	}
	header.Set("Content-Type", response.ContentType)
	var head bytes.Buffer
	_ = header.Write(&head) // a buffer takes everything
	return wire.Answer{Status: response.Status, Head: head.Bytes(), Body: response.Body}
}
