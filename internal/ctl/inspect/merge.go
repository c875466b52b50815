package inspect

import (
	"slices"
	"time"

	"paxos/client"
)

// mergeWindow is the largest delay with which an event is still shown in order.
const mergeWindow = 200 * time.Millisecond

type arrival struct {
	client.Event
	arrivedAt time.Time
}

// merge writes events in time order, holding each for mergeWindow so that older ones can overtake it. After a write
// error it only drains events.
func merge(events <-chan client.Event, ticks <-chan time.Time, write func([]client.Event) error) {
	var held []arrival
	var writeErr error
	flush := func(n int) {
		batch := make([]client.Event, n)
		for i, e := range held[:n] {
			batch[i] = e.Event
		}
		if writeErr == nil && n > 0 {
			writeErr = write(batch)
		}
		held = slices.Delete(held, 0, n)
	}
	for {
		select {
		case e, more := <-events:
			if !more {
				flush(countDue(held, time.Now()))
				return
			}
			held = append(held, arrival{e, time.Now()})
		case now := <-ticks:
			flush(countDue(held, now.Add(-mergeWindow)))
		}
	}
}

// countDue sorts held by event time, and counts the events up to the last one that had arrived by cutoff.
func countDue(held []arrival, cutoff time.Time) int {
	slices.SortStableFunc(held, func(a, b arrival) int { return compareEvents(a.Event, b.Event) })
	for n := len(held); n > 0; n-- {
		if !held[n-1].arrivedAt.After(cutoff) {
			return n
		}
	}
	return 0
}
