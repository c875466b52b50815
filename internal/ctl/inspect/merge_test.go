//go:build full

package inspect

import (
	"errors"
	"strings"
	"testing"
	"time"

	"paxos/client"
	"paxos/paxos"
)

func TestFollowedEventsAreWrittenInTheOrderOfTime(t *testing.T) {
	events, ticks, written := make(chan client.Event), make(chan time.Time), make(chan string, 10)
	done := make(chan struct{})
	go func() {
		defer close(done)
		merge(events, ticks, func(batch []client.Event) error {
			for _, e := range batch {
				written <- e.Time + string(e.Node)
			}
			return nil
		})
	}()
	begun := time.Now()
	for _, e := range []string{"3b", "1b", "2a", "1a"} { // timestamp and node
		events <- client.Event{Time: e[:1], Node: paxos.NodeID(e[1:])}
		ticks <- begun // no event's window has ended yet
	}
	ticks <- time.Now().Add(mergeWindow)
	var got []string
	for range 4 {
		got = append(got, <-written) // the stream has not ended yet
	}
	events <- client.Event{Time: "5"}
	events <- client.Event{Time: "4"}
	close(events)
	<-done
	got = append(got, <-written, <-written)
	if strings.Join(got, " ") != "1a 1b 2a 3b 4 5" {
		t.Errorf("order of events = %v, want 1a 1b 2a 3b 4 5", got)
	}
}

func TestEventsAreHeldUntilTheirWindowIsOver(t *testing.T) {
	at := func(second int) time.Time { return time.Unix(int64(second), 0) }
	held := []arrival{{client.Event{Time: "9"}, at(3)}, {client.Event{Time: "2"}, at(1)}, {client.Event{Time: "1"}, at(2)}}
	if n := countDue(held, at(0)); n != 0 {
		t.Errorf("%d events are due before any arrived, want 0", n)
	}
	if n := countDue(held, at(1)); n != 2 || held[0].Time != "1" {
		t.Errorf("%d due of %v, want 2: an older event is released with a due one", n, held)
	}
}

func TestMergeDrainsEventsAfterWriteError(t *testing.T) {
	events, ticks, done, writes := make(chan client.Event), make(chan time.Time), make(chan struct{}), 0
	go func() {
		defer close(done)
		merge(events, ticks, func([]client.Event) error { writes++; return errors.New("a closed pipe") })
	}()
	for range 100 {
		events <- client.Event{}
	}
	ticks <- time.Now().Add(mergeWindow)
	close(events)
	if <-done; writes != 1 {
		t.Errorf("write was called %d times, want 1", writes)
	}
}
