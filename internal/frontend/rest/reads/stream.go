package reads

import (
	"fmt"
	"net/http"
	"sync"
	"time"

	"paxos/client"
	"paxos/client/wire"
	"paxos/internal/frontend/rest/streams"
	"paxos/internal/http/http1"
	"paxos/internal/node/httpbase"
	"paxos/internal/node/httpio"
	"paxos/internal/node/serve"
	"paxos/internal/store"
	"paxos/internal/store/query"
	"paxos/internal/store/storehttp"
	"paxos/internal/store/storeio"
)

// Of one stream of a client service, how many reads may be in flight, and how many share one
// question to the acceptors and one look at the state.
const (
	streamWindow = 4096
	mostTogether = 512
)

// newStreams serves the streams on which client services read keys, without a request for each.
func (s *Server) newStreams() *streams.Server {
	return streams.New(s.Endpoint, streams.Options{Protocol: wire.ReadsProtocol, Path: "/kv", Window: streamWindow,
		Abrupt: true,
		Handle: func(st *streams.Stream) streams.Handler { return &readStream{server: s, stream: st} }})
}

// readStream answers the reads of one stream. Those that want the same freshness and came
// together are one lookup.
type readStream struct {
	server  *Server
	stream  *streams.Stream
	groups  []*readGroup           // that were not looked up yet; the reader's own
	logins  map[string]store.Login // by token; the reader's own too
	scratch http1.Answer
	source  []byte // the header lines that all answers of one group have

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
	var problem *httpbase.ProblemDetails
	var fresh client.Freshness
	a := &s.scratch
	a.Head = a.Head[:0]
	if err := g.Finish(); err != nil {
		problem = storehttp.Problem(err)
	} else {
		fresh = storeio.WriteSource(httpio.FastResponse{Answer: a}, g.Source)
	}
	s.source = append(s.source[:0], a.Head...)
	for i, r := range g.reads {
		k := g.Keys[i] // a copy, so the stream holds one value at a time
		var missing error
		if k.Skipped = k.Skipped || k.Stored.Len() > httpio.FastBytes; !k.Skipped {
			k.KV, missing = k.Stored.Peek() // a repair would hold up the other reads
		}
		if k.Skipped || missing != nil {
			out.B = wire.AppendAnswer(out.B, wire.Answer{ID: r.id}) // a request is to ask for it
			continue
		}
		a.Status, a.Head, a.Body = http.StatusOK, append(a.Head[:0], s.source...), a.Body[:0]
		switch {
		case problem != nil:
			httpio.WriteProblem(httpio.FastResponse{Answer: a}, problem)
		case r.binary && k.Denied == nil:
			found := query.AnswerOfKey(&k, g.Source)
			a.Head, a.Body = a.Head[:0], found.Append(a.Body)
			if g.Source.Consistency != store.Linearizable && g.Source.Age >= 0 {
				httpio.FastResponse{Answer: a}.Number(client.HeaderAge, uint64(g.Source.Age))
			}
		default:
			writeKey(httpio.FastResponse{Answer: a}, k, nil, fresh, r.json)
		}
		s.server.streams.Route.Answered(a.Status, time.Since(g.Begun), false)
		out.B = wire.AppendAnswer(out.B, wire.Answer{ID: r.id, Status: a.Status, Head: a.Head, Body: a.Body})
		out.Part()
	}
	s.stream.End(len(g.reads), 0)
	g.free()
}
