package node_test

import (
	"fmt"
	"math"
	"reflect"
	"testing"

	"golang.org/x/sync/errgroup"

	"paxos/internal/node"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

func anyEvent(*paxos.Event) bool { return true }

// newEventRole returns a role that publishes as many events as each message's Count says.
func newEventRole() *fakeRole {
	slot := paxos.Slot(0)
	return &fakeRole{step: func(e paxos.Envelope) (out paxos.Effects) {
		for range e.Message.(paxos.Heartbeat).Count {
			slot++
			kind := paxos.EventAccept
			if slot%2 == 0 {
				kind = paxos.EventAccepted
			}
			out.Events = append(out.Events, paxos.Event{Kind: kind, Slot: slot})
		}
		return out
	}}
}

func publishEvents(t testing.TB, l *node.Loop, events int) {
	t.Helper()
	testutil.Must(t, l.Turn([]node.Item{{Envelope: heartbeat(events)}}, 0))
}

// checkConsecutive checks that the events are numbered consecutively, starting at from, and that each event's slot
// equals its number.
func checkConsecutive(events []node.StampedEvent, from uint64) error {
	for i, e := range events {
		if e.Number != from+uint64(i) || e.Slot != paxos.Slot(e.Number) || e.At.IsZero() {
			return fmt.Errorf("event %d after %d is %+v", i, from, e)
		}
	}
	return nil
}

func TestEventsKeepAllTheirFields(t *testing.T) {
	want := paxos.Event{Kind: paxos.EventRejected, Peer: "a2", Slot: 3, Count: 4, Reason: paxos.Preempted,
		Ballot: paxos.Ballot{Config: 5, Number: 6, Proposer: "p1", Start: 7}}
	for field, value := range reflect.ValueOf(want).Fields() {
		if value.IsZero() {
			t.Fatalf("the test does not set the field %s", field.Name)
		}
	}
	role := newEventRole()
	role.step = func(paxos.Envelope) paxos.Effects { return paxos.Effects{Events: []paxos.Event{want}} }
	l := newLoop(role, &fakeIO{})
	publishEvents(t, l, 1)
	if got, _, _ := l.Events(0, 10, true, anyEvent); len(got) != 1 || got[0].Event != want {
		t.Errorf("the events are %+v, want %+v", got, want)
	}
}

func TestEventsAreNumberedWithoutGaps(t *testing.T) {
	l := newLoop(newEventRole(), &fakeIO{})
	if events, _, lost := l.Events(0, 10, true, anyEvent); len(events) != 0 || lost != 0 {
		t.Fatalf("a new loop has the events %v", events)
	}
	for _, n := range []int{1, 3, 0, 5} {
		publishEvents(t, l, n)
	}
	for _, c := range []struct {
		after       uint64
		limit       int
		latest      bool
		first, want int
	}{
		{0, 100, false, 1, 9}, {0, 100, true, 1, 9}, {0, 4, false, 1, 4}, {0, 4, true, 6, 4}, {2, 3, false, 3, 3},
		{8, 10, false, 9, 1}, {9, 10, false, 0, 0}, {1000, 10, true, 0, 0}, {math.MaxUint64, 10, false, 0, 0},
	} {
		events, _, lost := l.Events(c.after, c.limit, c.latest, anyEvent)
		if len(events) != c.want || lost != 0 {
			t.Errorf("%+v: %d events, %d lost", c, len(events), lost)
		}
		if err := checkConsecutive(events, uint64(c.first)); err != nil {
			t.Errorf("%+v: %v", c, err)
		}
	}
	some, _, _ := l.Events(0, 3, true, func(e *paxos.Event) bool { return e.Kind == paxos.EventAccepted })
	if len(some) != 3 || some[0].Number != 4 || some[2].Number != 8 {
		t.Errorf("the last three of one kind are %+v", some)
	}
}

func TestEventsThatAreNoLongerKeptAreCountedAsLost(t *testing.T) {
	for name, c := range map[string]struct{ turns, each int }{
		"many small turns":  {10_000, 1},
		"medium turns":      {5_000, 30},
		"a few large turns": {7, 30_000},
		"one huge turn":     {1, 100_000},
	} {
		l := newLoop(newEventRole(), &fakeIO{})
		for range c.turns {
			publishEvents(t, l, c.each)
		}
		published := uint64(c.turns * c.each)
		events, _, lost := l.Events(0, math.MaxInt, false, anyEvent)
		if lost+uint64(len(events)) != published || len(events) == 0 {
			t.Fatalf("%s: %d events made, %d kept, %d lost", name, published, len(events), lost)
		}
		testutil.Must(t, checkConsecutive(events, lost+1))
		if limit := 10_000 + c.each; len(events) > limit && c.turns > 1 {
			t.Errorf("%s: %d events are kept, at most %d should be", name, len(events), limit)
		}
		if _, _, lost := l.Events(published-1, 1, false, anyEvent); lost != 0 {
			t.Errorf("%s: a reader that lacks only the last event has lost %d", name, lost)
		}
	}
}

func TestReadersMayFollowWhileEventsArePublished(t *testing.T) {
	l := newLoop(newEventRole(), &fakeIO{})
	const published = 60_000
	var group errgroup.Group
	ctx := testContext(t)
	for range 3 {
		group.Go(func() error {
			for last := uint64(0); last < published; {
				if ctx.Err() != nil {
					return ctx.Err()
				}
				events, _, lost := l.Events(last, 1000, false, anyEvent)
				if len(events) == 0 {
					continue
				}
				if err := checkConsecutive(events, last+lost+1); err != nil {
					return err
				}
				last = events[len(events)-1].Number
			}
			return nil
		})
	}
	for i := 0; i < published; i += 3 {
		publishEvents(t, l, 3)
	}
	testutil.Must(t, group.Wait())
}
