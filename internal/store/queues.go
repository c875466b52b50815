package store

import (
	"context"
	"slices"
	"strings"
	"time"

	"paxos/kv"
)

// PlaceQuery asks for a queue.
type PlaceQuery struct {
	Queue kv.Queue
	Name  string
	Token kv.Revision // wait until this place is the first or gone; 0 for no wait
	Brief bool        // the holder and the place with the token are enough
}

func (q PlaceQuery) in(view kv.UserView) ([]kv.Place, *kv.Failure) {
	if q.Brief {
		return view.Place(q.Queue, q.Name, q.Token)
	}
	return view.Queue(q.Queue, q.Name)
}

// settled reports whether the place is the first or gone.
func (q PlaceQuery) settled(places []kv.Place) bool {
	return slices.IndexFunc(places, func(p kv.Place) bool { return p.Token == q.Token }) <= 0
}

// Places gives the places of a queue, the holder first. It waits until the place that the
// query names is the first or gone, the time is over, or the node stops.
func (r *Reader) Places(ctx context.Context, read Read, q PlaceQuery) ([]kv.Place, Source, error) {
	end := time.Now().Add(r.Timeout(read.Timeout))
	var group *watchGroup
	if q.Token != 0 { // before the state is read, or a change in between is missed
		if err := r.Watches.Open(); err != nil {
			return nil, Source{}, err
		}
		defer r.Watches.Close()
		group = r.groups.enter()
		defer r.groups.leave()
	}
	view, source, err := r.State(ctx, read)
	if err != nil {
		return nil, source, err
	}
	places, fail := q.in(view)
	view = kv.UserView{} // it would hold the whole history while this waits
	if fail != nil {
		return nil, source, FailureError(fail)
	}
	if q.Token == 0 || q.settled(places) {
		return places, source, nil
	}
	ctx, cancel := r.WhileRunning(ctx)
	defer cancel()
	ctx, cancelWait := context.WithDeadline(ctx, end)
	defer cancelWait()
	key := places[0].Key
	settled, leave := group.place(kv.Prefix(key[:strings.LastIndexByte(key, '/')+1]), q.Queue, q.Name, q.Token)
	defer leave()
	look := func() error {
		later := group.later(source.Applied)
		if later == nil {
			return nil
		}
		view, err := viewAs(later, read.Caller)
		if err != nil {
			return err
		}
		if places, fail = q.in(view); fail != nil {
			return FailureError(fail)
		}
		source.Revision, source.Applied, source.Age = view.Revision(), view.Applied(), -1
		return nil
	}
	if err := look(); err != nil || q.settled(places) {
		return places, source, err
	}
	select {
	case <-settled:
	case <-ctx.Done():
	}
	err = look()
	return places, source, err
}

// Place implements Reads.
func (r *Reader) Place(ctx context.Context, read Read, q kv.Queue, place Place) (Place, error) {
	places, _, err := r.Places(ctx, read, PlaceQuery{Queue: q, Name: place.Name, Token: place.Token, Brief: true})
	if err != nil {
		return place, err
	}
	return place.In(places), nil
}

// In gives the place as it is in its queue now.
func (p Place) In(queue []kv.Place) Place {
	if i := slices.IndexFunc(queue, func(other kv.Place) bool { return other.Token == p.Token }); i >= 0 {
		return Place{queue[i], queue[i].Ahead == 0}
	}
	p.Held, p.Ahead = false, 0
	return p
}
