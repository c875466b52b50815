package flat

import (
	"context"
	"sync"
	"time"

	"paxos/internal/node/serve"
	"paxos/internal/store"
	"paxos/internal/store/query"
)

// asking says for whom and how a query is asked.
type asking struct {
	by       store.Caller
	fresh    Freshness
	patience time.Duration
}

// readKey is equal for callers who can share an answer.
type readKey struct {
	asking
	query string // its binary form
}

// sharedReads lets callers with the same query share one read, as thousands of blocking reads do after one change.
// A caller never joins a read in flight, which may have missed a write that ended before the call. It joins the read
// that begins when that one ends.
type sharedReads struct {
	mu   sync.Mutex
	next map[readKey]*sharedRead // has a key while a read is in flight; the value is nil if nobody waits behind it
}

type sharedRead struct {
	ctx     context.Context // ends when no caller is left
	cancel  context.CancelFunc
	callers int // guarded by sharedReads.mu
	done    chan struct{}
	answer  query.Answer
	err     error
}

// ask asks a learner. The answer may be shared, so nobody may change it.
func (s *Store) ask(ctx context.Context, by store.Caller, fresh Freshness, q *query.Query) (query.Answer, error) {
	how := asking{by, fresh, patience(ctx)}
	if _, oneKey := q.OnlyKey(); oneKey || q.Kind == query.Feed { // the former are batched on their stream
		return s.askAlone(ctx, how, q)
	}
	how.by = store.Caller{Identity: by.Identity, Token: by.Token} // learners are told no more
	key := readKey{how, string(q.Append(nil))}
	read, first := s.shared.join(key)
	if first {
		go s.readAll(key, read)
	}
	defer s.shared.leave(key, read)
	select {
	case <-read.done:
		return read.answer, read.err
	case <-ctx.Done():
		return query.Answer{}, &serve.Error{Code: serve.NoAnswer, Detail: "no learner answered in time"}
	}
}

// readAll runs the reads of a key, one after the other, until nobody waits.
func (s *Store) readAll(key readKey, read *sharedRead) {
	q, err := query.ReadQuery([]byte(key.query)) // a copy: the first caller may leave and change its own
	for ; read != nil; read = s.shared.takeNext(key) {
		if read.err = err; err == nil {
			read.answer, read.err = s.askAlone(read.ctx, key.asking, q)
		}
		close(read.done)
	}
}

// join returns the read that a caller waits for. If first is true, the caller must start it.
func (r *sharedReads) join(key readKey) (read *sharedRead, first bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	read, inFlight := r.next[key]
	if read == nil {
		read = &sharedRead{done: make(chan struct{})}
		read.ctx, read.cancel = context.WithCancel(context.Background())
	}
	read.callers++
	if r.next[key] = nil; inFlight {
		r.next[key] = read
	}
	return read, !inFlight
}

func (r *sharedReads) leave(key readKey, read *sharedRead) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if read.callers--; read.callers > 0 {
		return
	}
	read.cancel()
	if r.next[key] == read {
		r.next[key] = nil
	}
}

// takeNext returns the read that waits behind the one that has ended, or nil.
func (r *sharedReads) takeNext(key readKey) *sharedRead {
	r.mu.Lock()
	defer r.mu.Unlock()
	read := r.next[key]
	if r.next[key] = nil; read == nil {
		delete(r.next, key)
	}
	return read
}
