package store

import (
	"cmp"
	"context"
	"slices"

	"paxos/internal/base/budget"
	"paxos/internal/kv"
)

// PlaceQuery asks for the places in the queue of a lock or an election. A place is one caller's entry in the queue, and
// its Token identifies it. The first place holds the lock, or leads.
type PlaceQuery struct {
	Queue kv.Queue
	Name  string
	Token kv.Revision // wait until this place is the first or gone; 0 for no wait
	Brief bool        // return only the holder and the place with Token
}

func (q PlaceQuery) placesIn(view kv.UserView) ([]kv.Place, *kv.Failure) {
	if q.Brief {
		return view.Place(q.Queue, q.Name, q.Token)
	}
	return view.Queue(q.Queue, q.Name)
}

// PlacesOf returns the same places as kv.View.Queue, given all keys of the queue in the order of their names.
func PlacesOf(name string, keys []kv.KeyValue) []kv.Place {
	places := make([]kv.Place, len(keys))
	for i, k := range keys {
		places[i] = kv.Place{Name: name, Key: k.Key, Token: k.Create, Lease: k.Lease, Value: k.Value}
	}
	slices.SortStableFunc(places, func(a, b kv.Place) int { return cmp.Compare(a.Token, b.Token) })
	for i := range places {
		places[i].Ahead = i
	}
	return places
}

// AwaitFunc waits until a key of one of the spans changes at or after a revision. See Store.Await.
type AwaitFunc func(ctx context.Context, by Caller, from kv.Revision, spans ...kv.Span) (kv.Revision, error)

// Places returns the places of a queue, the holder first. It waits until the place that the query names is the first or
// gone, the timeout passes, or the node stops. It fails if await does.
func (r *Reader) Places(ctx context.Context, read Read, q PlaceQuery, await AwaitFunc) ([]kv.Place, Source, error) {
	if q.Token != 0 {
		done, err := r.Watches.Open(read.Caller, WatchBytes)
		if err != nil {
			return nil, Source{}, err
		}
		defer done()
	}
	waiting, cancel := context.WithTimeout(ctx, r.Timeout(read.Timeout))
	defer cancel()
	defer context.AfterFunc(r.Life, cancel)()
	read.Caller.Unaudited = true // the front end records the request
	queue, err := r.readQueue(ctx, read, q)
	for err == nil && queue.awaited != nil && waiting.Err() == nil {
		_, err = await(waiting, read.Caller, queue.source.Revision+1, queue.awaited...)
		switch {
		case r.Life.Err() != nil:
			return queue.load(ctx)
		case err == nil || waiting.Err() != nil:
			consistency := queue.source.Consistency // a later state of this learner satisfies it too
			queue, err = r.readQueue(ctx, Read{Caller: read.Caller,
				Freshness: freshnessAfter(queue.source.Applied - 1)}, q)
			queue.source.Consistency = consistency
		}
	}
	if err != nil {
		return nil, queue.source, err
	}
	return queue.load(ctx)
}

// queueState is a queue in one state of the store.
type queueState struct {
	places []kv.Place
	loads  *kv.Loads // the deferred loads of the places' values, which are not needed while waiting
	source Source
	// awaited has the keys of the query's place and of the place just ahead, so that a release wakes one waiter. It
	// is nil if the place is the first or gone.
	awaited []kv.Span
}

// load reserves memory for the places' values with the request's budget ticket, and returns the places with their
// values. Fit waits until there is room. Answer refuses a size that can never fit, whereas WholeAnswer then takes the
// whole budget.
func (s *queueState) load(ctx context.Context) ([]kv.Place, Source, error) {
	t := budget.TicketOf(ctx)
	reserve := t.Answer
	if len(s.places) <= 2 { // a brief query returns two places, so the caller cannot ask for less
		reserve = t.WholeAnswer
	}
	if err := t.Fit(ctx, func() error { return reserve(s.loads.Bytes()) }); err != nil {
		return nil, s.source, err
	}
	return s.places, s.source, lostError(s.loads.Load())
}

func (r *Reader) readQueue(ctx context.Context, read Read, q PlaceQuery) (queueState, error) {
	view, source, err := r.state(ctx, read)
	queue := queueState{source: source, loads: &kv.Loads{}}
	if err != nil {
		return queue, err
	}
	user, err := r.viewAs(view, read.Caller)
	if err != nil {
		return queue, err
	}
	var fail *kv.Failure
	if queue.places, fail = q.placesIn(user.Deferring(queue.loads)); fail != nil {
		return queue, FailureError(fail)
	}
	if i := slices.IndexFunc(queue.places, func(p kv.Place) bool { return p.Token == q.Token }); i > 0 {
		queue.awaited = []kv.Span{{Key: queue.places[i].Key}, {Key: view.KeyAhead(q.Queue, q.Name, q.Token)}}
	}
	return queue, nil
}

// In returns the current state of the place in queue.
func (p Place) In(queue []kv.Place) Place {
	if i := slices.IndexFunc(queue, func(other kv.Place) bool { return other.Token == p.Token }); i >= 0 {
		return Place{queue[i], queue[i].Ahead == 0}
	}
	p.Held, p.Ahead = false, 0
	return p
}
