package store

import (
	"context"
	"errors"
	"slices"

	"paxos/internal/base/budget"
	"paxos/internal/kv"
)

// A request's ticket (budget.Ticket) holds its reservations of memory. Ticket.Answer reserves room for an answer and
// the copies that sending it needs, and Ticket.Cover for just the given bytes. Both fail at once if there is no room,
// and the caller's Ticket.Fit then waits and repeats the query.
//
// A query that needs much work must also queue for a processor, with Ticket.Work. A query whose answer stays below
// budget.LargeBytes usually need not.

const (
	// manyKeys is the number of keys from which a scan is expensive, and must queue for a processor (Ticket.Work).
	manyKeys = 2000
	// One page of the history may take 1/historyDivisor of the free memory. So pages shrink as watchers fall behind,
	// and leave room for other callers.
	historyDivisor = 16
)

// answerBuilder fills an answer in two steps. find looks up the keys or events. load then reserves memory and loads
// their values.
type answerBuilder struct {
	view    kv.UserView
	query   *Query
	answer  *Answer
	ticket  *budget.Ticket
	encodes bool      // for Reader.QueryToEncode: loaded values take memory twice
	loads   *kv.Loads // the values still to be read from disk; nil if values are in memory
}

// fillThrottled first tries to fill the answer within a small limit. If the query needs more work, it queues for a
// processor and fills the answer then. A read that scans manyKeys or more queues at once, and so does a query for the
// history that wants a whole revision (Query.WholeBytes). A Page has its own rules, and the other kinds never queue.
func (f *answerBuilder) fillThrottled(ctx context.Context) error {
	q, t := f.query, f.ticket
	switch {
	case q.IsPage():
		return f.fillPage(ctx)
	case q.Kind == QueryHistory && q.WholeBytes == 0:
		if err := f.find(budget.LargeBytes); err != nil {
			return err
		} else if f.answer.Next > f.answer.Revision || t.HasAnswer() {
			return f.load()
		}
		return t.WorkForWatcher(ctx, func() error {
			_, free := t.Room()
			return f.fill(max(free/historyDivisor, budget.LargeBytes))
		})
	case q.Kind != QueryRead && q.Kind != QueryHistory:
		return f.fill(maxReadBytes)
	case q.Kind == QueryRead && scannedKeys(f.view, &q.Txn.Txn) < manyKeys:
		if err := f.fill(budget.LargeBytes); !errors.Is(err, budget.ErrTooLarge) {
			return err
		}
	}
	return t.Work(ctx, func() error { return f.fill(min(t.Largest(), maxReadBytes)) })
}

func (f *answerBuilder) fill(bytes int64) error {
	if err := f.find(bytes); err != nil {
		return err
	}
	return f.load()
}

// find looks up the answer's keys or events, up to a limit of bytes. It loads only the values that a read compares or
// sorts, and these count against the limit too.
func (f *answerBuilder) find(bytes int64) error {
	view, t := f.view, f.ticket
	var reserveErr error
	if view.OnDisk() {
		f.loads = &kv.Loads{Reserve: func(n int) bool {
			if reserveErr = budget.ErrTooLarge; int64(n) <= bytes {
				reserveErr = t.Cover(int64(n))
			}
			return reserveErr == nil
		}}
		view = view.Deferring(f.loads)
	}
	var fail *kv.Failure
	// Repairing runs the read, and returns an error for a value that is damaged and that no learner can supply.
	switch missing := kv.Repairing(func() { fail = f.answer.fill(view, f.query, int(bytes)) }); {
	case missing != nil:
		return lostError(missing)
	case fail == nil:
		return nil
	case reserveErr != nil:
		return reserveErr
	case fail.Code == kv.FailResult:
		return budget.ErrTooLarge
	case fail.Code == kv.FailCompacted && f.query.Kind == QueryHistory:
		e := FailureError(fail)
		e.Extra = view.WatchableFrom(f.query.Span)
		return e
	default:
		return StateError(view, fail)
	}
}

// load reserves memory for the answer, and loads the values that are on disk. If the query wants a whole revision of
// the history, and its values exceed Query.WholeBytes or the budget, load drops the events and sets Answer.Gap. It does
// the same if a value for the watchers' Feed cannot be loaded.
func (f *answerBuilder) load() error {
	q, a := f.query, f.answer
	if f.loads == nil {
		return q.Reserve(f.ticket, a.Bytes())
	}
	values := f.loads.Bytes()
	cost := values
	if f.encodes {
		cost *= 2
	}
	capacity, _ := f.ticket.Room()
	if q.Kind == QueryHistory && q.WholeBytes > 0 && (values > int64(q.WholeBytes) || cost > capacity) {
		a.Events, a.Gap = nil, true
		return nil
	}
	if err := q.Reserve(f.ticket, a.Bytes()+cost); err != nil {
		return err
	}
	err := f.loads.Load()
	if err != nil && q.Kind == QueryFeed { // watchers then read the history, and only that key's watchers fail
		a.Events, a.Gap = nil, true
		return nil
	}
	return lostError(err)
}

// scannedKeys returns how many keys a transaction may scan without returning them.
func scannedKeys(view kv.UserView, t *kv.Txn) (n int) {
	count := func(s kv.Span) {
		if s.End != "" {
			found, _ := view.Range(kv.Range{Span: s, CountOnly: true}) // the read itself reports a failure
			n += found.Count
		}
	}
	for i := range t.If {
		count(t.If[i].Span)
	}
	for _, op := range slices.Concat(t.Then, t.Else) {
		if r := op.Range; r != nil && (r.Selects() || r.Revision != 0 && !r.NoCount) {
			count(r.Span)
		} else if op.Txn != nil {
			n += scannedKeys(view, op.Txn)
		}
	}
	return n
}

// Reserve reserves memory in t for an answer of this size to the query. An answer that the caller cannot ask for in
// smaller parts (a revision of the history, one key, a page) may take the whole budget instead of being refused
// (Ticket.WholeAnswer).
func (q *Query) Reserve(t *budget.Ticket, size int64) error {
	switch _, oneKey := q.OnlyKey(); {
	case q.Kind == QueryFeed: // never refused, because all watchers of a client service depend on it
		t.Force(2 * size)
		return nil
	case q.Kind == QueryHistory, oneKey, q.IsPage() && size <= int64(q.PageBytes)+2*kv.MaxValue:
		return t.WholeAnswer(size)
	}
	return t.Answer(size)
}

// Bytes returns about how much memory the answer takes.
func (a *Answer) Bytes() int64 {
	n := responsesBytes(a.Responses) + eventsBytes(a.Events)
	for i := range a.Leases {
		n += keyOverhead
		for _, key := range a.Leases[i].Keys {
			n += int64(keyValueOverhead + len(key))
		}
	}
	return n
}

// eventsBytes returns about how much memory events take.
func eventsBytes(list []kv.Event) int64 { return int64(EventsSize(list) + keyOverhead*len(list)) }

func responsesBytes(list []kv.Response) (n int64) {
	for i := range list {
		if n += KeysBytes(list[i].KVs); list[i].Txn != nil {
			n += responsesBytes(list[i].Txn.Responses)
		}
	}
	return n
}
