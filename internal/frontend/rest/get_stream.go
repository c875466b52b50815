package rest

import (
	"context"
	"net/http"
	"sync"
	"time"

	"paxos/internal/base/budget"
	"paxos/internal/base/metrics"
	"paxos/internal/base/timing"
	"paxos/internal/frontend/rest/streams"
	"paxos/internal/kv"
	"paxos/internal/node/serve"
	"paxos/internal/security/auditlog"
	"paxos/internal/store"
	"paxos/internal/store/storeio"
	"paxos/internal/wire"
)

// localFinder looks up keys at a learner in this process. See learners.Client.FindLocally.
type localFinder interface {
	FindLocally(store.Read, []store.KeyRead) (store.Source, bool)
}

// streamedGets returns the constructor of the handlers that answer reads on the streams of Go clients.
func (k *keyReader) streamedGets(local localFinder) func(*streams.Stream) streams.Handler {
	route := k.Measures.Requests.Route("GET", "/kv (stream)")
	return func(stream *streams.Stream) streams.Handler {
		s := &getStream{keys: k, local: local, route: route, stream: stream, pending: map[getOptions]*getBatch{}}
		context.AfterFunc(stream.Context, s.releaseUnsent)
		return s
	}
}

// getStream answers the reads of one Go client. Reads that arrive together share one lookup at the learner in this
// process. Without such a learner, or if that lookup fails, each read makes the same query as GET /kv.
//
// The stream declines a read that is malformed or large, lacks a login, or finds no room in the budget. The client then
// sends an HTTP request, which waits for room, or gets the exact refusal.
type getStream struct {
	keys    *keyReader
	local   localFinder
	route   *metrics.Route
	stream  *streams.Stream
	pending map[getOptions]*getBatch // the batches that Flush will start

	mu   sync.Mutex
	done []*getBatch // the batches whose answers are not written yet
}

// getOptions is what the reads of a batch have in common.
type getOptions struct {
	freshness store.Freshness
	ticks     int // of the timeout
}

// getBatch holds reads from when they arrive until their answers are written.
type getBatch struct {
	read   store.Read
	begun  time.Time
	gets   []streamedGet
	source store.Source
	found  time.Time // when the answers were ready

	open   budget.Hold   // for a goroutine and a small answer for each read
	ticket budget.Ticket // for larger answers
}

type streamedGet struct {
	id  uint64
	key string

	found      *kv.KeyValue // nil if there is no such key
	err        error
	isDeclined bool
}

// Take implements streams.Handler.
func (s *getStream) Take(_ wire.Kind, content []byte) error {
	r, err := wire.DecodeRead(content)
	if err != nil {
		return err
	}
	s.stream.Begin(0)
	get := streamedGet{id: r.ID, key: string(r.Key)}
	if get.key == "" || s.keys.CheckKey(get.key) != nil || r.Timeout > serve.MaxTimeout {
		s.decline(&getBatch{gets: []streamedGet{{id: r.ID}}}) // without the key, which may have megabytes
		return nil
	}
	timeout := max(s.keys.Timeout(r.Timeout), time.Millisecond)
	options := getOptions{store.Freshness{Consistency: consistencies[r.Consistency]},
		s.keys.Settings.TicksUntil(timeout)}
	if options.freshness.Consistency == store.Session {
		options.freshness.Seen = r.Seen
	}
	b := s.pending[options]
	if b == nil {
		b = &getBatch{read: store.Read{Freshness: options.freshness, Timeout: timeout}, begun: s.stream.Now}
		s.pending[options] = b
	}
	if b.gets = append(b.gets, get); len(b.gets) == maxGroupReads {
		s.Flush()
	}
	return nil
}

// Flush implements streams.Handler.
func (s *getStream) Flush() {
	if len(s.pending) == 0 {
		return
	}
	caller, err := s.stream.Caller.Caller(s.stream.Context, s.keys.Logins, s.stream.Now)
	for _, b := range s.pending {
		if b.read.Caller = caller; err != nil || s.stream.Stopping() {
			s.decline(b)
		} else {
			s.start(b, s.findAll)
		}
	}
	clear(s.pending)
}

// start reserves room for a batch, and calls answer in a new goroutine.
func (s *getStream) start(b *getBatch, answer func(*getBatch)) {
	b.open = budget.Hold{Account: s.keys.Budget.Open, Caller: b.read.Caller.Name()}
	b.ticket = s.keys.Budget.Ticket(s.stream.Context, b.open.Caller, s.stream.Writing, 0)
	if b.open.Try(int64(len(b.gets)) * budget.CallBytes) {
		go answer(b)
	} else {
		s.decline(b)
	}
}

// findAll answers a batch by one lookup, or else splits it into single reads.
func (s *getStream) findAll(b *getBatch) {
	if b.findLocally(s.local) {
		s.finish(b)
		return
	}
	b.release()
	b.read.Timeout = max(b.read.Timeout-time.Since(b.begun), time.Millisecond)
	for _, get := range b.gets {
		s.start(&getBatch{read: b.read, begun: b.begun, gets: []streamedGet{{id: get.id, key: get.key}}}, s.queryOne)
	}
}

// findLocally looks up the batch's keys at the learner in this process, and reports whether it has answered or declined
// every read. It declines a value that is too large for a stream, or cannot be read at once. Small values fit into the
// room that start has reserved, and it reserves more for the others.
func (b *getBatch) findLocally(local localFinder) (ok bool) {
	keys := make([]store.KeyRead, len(b.gets))
	for i := range keys {
		keys[i].Key = b.gets[i].key
	}
	if b.source, ok = local.FindLocally(b.read, keys); !ok {
		return false
	}
	var bytes int64
	for i := range keys {
		size := keys[i].Stored.Len()
		if b.gets[i].isDeclined = size > streamedValueBytes; !b.gets[i].isDeclined && size > budget.CallBytes/4 {
			bytes += int64(size)
		}
	}
	// Answer reserves memory for these values without waiting, and fails if there is no room now.
	if b.ticket.Answer(bytes) != nil {
		return false
	}
	for i := range keys {
		get, key := &b.gets[i], &keys[i]
		if get.err = key.Denied; key.Found && !get.isDeclined {
			var missing error
			key.KV, missing = key.Stored.Peek() // a repair would hold up the other reads
			get.found, get.isDeclined = &key.KV, missing != nil
		}
		key.Stored = kv.Stored{} // a slow reader must not keep a declined value in memory
	}
	return true
}

// queryOne answers a batch of one read.
func (s *getStream) queryOne(b *getBatch) {
	get := &b.gets[0]
	var a keyAnswer
	get.err = a.find(&b.ticket, s.keys.store, b.read, kv.Range{Span: kv.Span{Key: get.key}})
	get.found, b.source = a.found, a.source
	if store.IsUnauthenticated(get.err) {
		s.stream.Caller.Refuse()
	}
	// A large value has been fetched by now, so it is sent if a frame can hold it.
	get.isDeclined = store.IsUnauthenticated(get.err) || serve.LacksRoom(get.err) || a.bytes() > wire.MaxFrameBytes/2
	s.finish(b)
}

func (s *getStream) decline(b *getBatch) {
	for i := range b.gets {
		b.gets[i].isDeclined = true
	}
	s.finish(b)
}

// finish hands a batch to the goroutine that writes the stream's answers. If the stream has ended, it releases the
// batch instead.
func (s *getStream) finish(b *getBatch) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.stream.Context.Err() != nil {
		b.release()
		return
	}
	b.found, s.done = time.Now(), append(s.done, b)
	s.stream.Ready()
}

func (b *getBatch) release() {
	b.ticket.Release()
	b.open.Release()
}

// Overdue implements streams.Handler. It does nothing, because lookups and queries have their own timeouts.
func (s *getStream) Overdue(time.Time) {}

func (s *getStream) takeDone() (done []*getBatch) {
	s.mu.Lock()
	defer s.mu.Unlock()
	done, s.done = s.done, nil
	return done
}

// releaseUnsent frees the answers that an ended stream has not written.
func (s *getStream) releaseUnsent() {
	for _, b := range s.takeDone() {
		b.release()
	}
}

// Answer implements streams.Handler.
func (s *getStream) Answer(out *streams.Output) {
	for _, b := range s.takeDone() {
		took := time.Since(b.begun)
		for i := range b.gets {
			if get := &b.gets[i]; get.isDeclined {
				out.B = wire.AppendAnswer(out.B, wire.Answer{ID: get.id})
			} else {
				status := get.appendAnswer(out, &b.source)
				s.route.Answered(status, took, false)
				s.audit(b, get.key, status)
				s.reportIfSlow(b, get, took)
			}
			out.WriteIfFull()
		}
		b.release()
		s.stream.End(len(b.gets), 0)
	}
}

// appendAnswer appends the read's answer to out, and returns the status that GET /kv would have.
func (g *streamedGet) appendAnswer(out *streams.Output, source *store.Source) (status int) {
	if k := g.found; g.err == nil && k != nil {
		out.B = wire.AppendFound(out.B, &wire.Found{ID: g.id,
			Revision: uint64(source.Revision), Applied: source.Applied, Age: source.Age, Learner: source.Learner,
			Create: uint64(k.Create), Mod: uint64(k.Mod), Version: k.Version, Lease: uint64(k.Lease), Value: k.Value})
		return http.StatusOK
	}
	problem := noSuchKey(g.key)
	if g.err != nil {
		problem = storeio.Problem(g.err)
	}
	text, _ := storeio.CompactJSON(problem) // the problem of a read always encodes
	out.B = wire.AppendRefused(out.B, g.id, text)
	return problem.Status
}

func (s *getStream) audit(b *getBatch, key string, status int) {
	if s.keys.Node.Audit == nil {
		return
	}
	e := b.read.Caller.AuditEntry("GET /kv")
	e.Keys = []auditlog.Key{auditlog.KeyOf(kv.Span{Key: key})}
	revision := b.source.Revision
	if status != http.StatusOK && status != http.StatusNotFound {
		revision = 0
	}
	s.keys.AuditRequest(e, status, uint64(revision))
}

func (s *getStream) reportIfSlow(b *getBatch, get *streamedGet, took time.Duration) {
	if !s.keys.Node.Slow.IsSlow(took) {
		return
	}
	summary, waited := timing.Summary{Took: took, Received: int64(len(get.key))}, b.found.Sub(b.begun)
	summary.Spent[b.read.WaitsFor()], summary.Spent[timing.Sending] = waited, took-waited
	if get.found != nil {
		summary.Sent = int64(len(get.found.Value))
	}
	s.keys.Node.ReportSlow(b.read.Caller, summary, "stream", "get", auditlog.KeyOf(kv.Span{Key: get.key}))
}
