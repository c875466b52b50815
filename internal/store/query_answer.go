package store

import (
	"context"
	"slices"

	"paxos/internal/base/budget"
	"paxos/internal/base/timing"
	"paxos/internal/kv"
)

// The approximate limits of the history in one answer. These limits never split a revision.
const (
	maxEvents  = 2000
	eventBytes = 1 << 20
	// historyBytes replaces eventBytes for History. etcd has no such limit, and its tests expect 10 MiB in one
	// response.
	historyBytes = 12 << 20
	// feedBytes limits an answer to Feed. A client service receives these answers even if no watcher wants the events.
	feedBytes = 8 << 20
)

// Query implements Querier. It reserves the answer's memory in the budget.Ticket of ctx, so call it in Ticket.Fit,
// which waits for room and retries.
func (r *Reader) Query(ctx context.Context, read Read, q *Query) (Answer, error) {
	return r.query(ctx, read, q, false)
}

// QueryToEncode is Query for a caller that encodes the answer at once, and reserves no memory for the encoded bytes.
func (r *Reader) QueryToEncode(ctx context.Context, read Read, q *Query) (Answer, error) {
	return r.query(ctx, read, q, true)
}

func (r *Reader) query(ctx context.Context, read Read, q *Query, encodes bool) (Answer, error) {
	times := budget.TimingOf(ctx)
	times.SetSubject(nil, q)
	defer times.Begin().End(timing.Learner)
	if key, only := q.OnlyKey(); only {
		found, source, err := r.Key(ctx, read, key, budget.TicketOf(ctx))
		return AnswerOfKey(&found, source), err
	}
	if q.Kind == QueryFeed {
		read = r.awaitFeed(ctx, read, q)
	}
	view, source, err := r.State(ctx, read)
	if err != nil {
		return Answer{}, err
	}
	a := Answer{Revision: view.Revision(), Applied: view.Applied(), Compacted: view.WatchableFrom(q.Span),
		UsersRevision: view.UsersRevision(), UsersEnabled: view.Status().Enabled, OnDisk: view.OnDisk(), Source: source}
	switch q.Kind {
	case QueryLease:
		err = a.fillLease(ctx, view, q)
	case QueryHash:
		a.Checksum, err = hashKeys(ctx, view, q.Revision)
	default:
		f := answerBuilder{view: view, query: q, answer: &a, ticket: budget.TicketOf(ctx), encodes: encodes}
		err = f.fillThrottled(ctx)
	}
	if err != nil {
		return Answer{}, err
	}
	return a, nil
}

// AnswerOfKey returns the answer to a query for which OnlyKey reports true.
func AnswerOfKey(k *KeyRead, source Source) Answer {
	a := Answer{Revision: source.Revision, Applied: source.Applied, Succeeded: true, Responses: make([]kv.Response, 1),
		Source: source}
	if k.Found {
		a.Responses[0] = kv.Response{KVs: []kv.KeyValue{k.KV}, Count: 1}
	}
	return a
}

// awaitFeed waits until a Feed query has new events, for at most half of the read's timeout. It returns the read to
// make next. If nothing is new, that read is linearizable, so a learner that is cut off fails, and the caller asks
// another learner.
func (r *Reader) awaitFeed(ctx context.Context, read Read, q *Query) Read {
	read.Timeout = r.Timeout(read.Timeout) / 2
	ctx, cancel := context.WithTimeout(ctx, read.Timeout)
	defer cancel()
	m, revision, users := r.Machine, q.Revision, q.UsersRevision
	changed := func() bool { return m.Revision() >= revision || m.Users().Revision() > users }
	if r.Loop.Await(ctx, changed) != nil {
		read.Freshness = Freshness{}
	}
	return read
}

func (a *Answer) fillLease(ctx context.Context, view kv.UserView, q *Query) error {
	info, found := view.Lease(q.Lease)
	if !found {
		return nil
	}
	if !q.LeaseKeys {
		info.Keys = nil
	} else if fail := view.MayReadLease(q.Lease); fail != nil {
		return FailureError(fail)
	}
	a.Leases = []Lease{leaseAt(info, a.Source.LogTime)}
	return q.Reserve(budget.TicketOf(ctx), a.Bytes())
}

// fill reads the answer from view. bytes is a strict limit for keys, and an approximate one for the history.
func (a *Answer) fill(view kv.UserView, q *Query, bytes int) (fail *kv.Failure) {
	page := kv.EventPage{Limit: maxEvents, Bytes: min(eventBytes, bytes), Prev: q.Prev}
	if q.Wanted != nil {
		page.Wants = q.Wanted.Wants
	}
	switch q.Kind {
	case QueryStatus:
		if a.StateBytes = uint64(view.Sizes().ChargedBytes); q.Span != (kv.Span{}) {
			fail = view.May(kv.MayRead, q.Span)
		}
	case QueryRead:
		if r, only := q.OnlyRange(); only && q.Separator != "" && r.KeysOnly && !r.Selects() && r.End != "" {
			a.Succeeded, a.Responses = true, make([]kv.Response, 1)
			a.Responses[0].KVs, fail = readFolders(view, r, q.Separator, bytes)
			break
		}
		result := view.Read(q.Txn, bytes)
		a.Succeeded, a.Responses, fail = result.Succeeded, result.Responses, result.Failure
	case QueryHistory:
		read := view.SpanEvents
		if !q.HiddenKeys {
			read, page.Bytes = view.FlatEvents, min(historyBytes, bytes)
		}
		position := q.Position
		if q.WholeBytes > 0 {
			page.Limit, position = 1, 0
		} else if a.OnDisk { // a caller that asks for a later part has already seen OnDisk
			page.Position = &position
		}
		a.Events, a.Next, fail = read(q.Revision, q.Span, page)
		a.Position = position
	case QueryFeed:
		var whole bool
		a.Events, a.Next, whole = view.ReadableEvents(q.Revision, page, feedBytes)
		a.Gap = !whole
	case QueryLeases:
		ids := view.Leases()
		a.Leases = slices.Grow(a.Leases, len(ids))[:len(ids)]
		for i, id := range ids {
			a.Leases[i].ID = id
		}
	default:
		fail = a.fillUsers(view, q)
	}
	return fail
}

func (a *Answer) fillUsers(view kv.UserView, q *Query) (fail *kv.Failure) {
	var found bool
	switch q.Kind {
	case QueryUser:
		if a.Names, found, fail = view.RolesOf(q.Name); fail == nil && !found {
			fail = &kv.Failure{Code: kv.FailNoUser, Detail: "there is no such user"}
		}
	case QueryRole:
		if a.Permissions, found, fail = view.PermissionsOf(q.Name); fail == nil && !found {
			fail = &kv.Failure{Code: kv.FailNoRole, Detail: "there is no such role"}
		}
	default:
		var users *kv.Users
		if users, fail = view.Users(); fail == nil && q.Kind == QueryUsers {
			a.Names = users.Names()
		} else if fail == nil {
			a.Names = users.Roles()
		}
	}
	return fail
}

// KeyAfter returns the key with which the next page of a range begins.
func KeyAfter(last string) string { return last + "\x00" }
