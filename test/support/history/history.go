// Package history records the answers to a test's senders, value by value, and checks a learner's log against them.
// Each acknowledged value must appear once, at its reported position and in real-time order. No refused value may
// appear.
//
// It is independent of the cluster: test/integration fills it from ten processes, and test/e2e from ten pods. Histories
// of the store's keys need a search, which test/chaos does with porcupine.
package history

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"paxos/client"
)

// Fate is the outcome of a send, as its sender saw it.
type Fate int

// These are the fates of a send. Declined means that a conditional write was applied, and its condition failed.
const (
	Acknowledged Fate = iota // 200
	Refused                  // 503, or it never left: certainly not applied
	Unknown                  // 504, or no answer
	Declined                 // 412
)

// String names it in counts.
func (f Fate) String() string {
	return [...]string{"acknowledged", "refused", "unknown", "declined"}[f]
}

// History holds the answers to all senders. Every value is sent once, so the log can be checked by its values alone.
type History struct {
	prefix string

	mu    sync.Mutex
	fates map[string]Fate
	calls map[string]call // of what was acknowledged
	drawn map[string]time.Time
	next  int
}

// call is an acknowledged send: its value, the position in its answer, and the times of its start and its answer.
type call struct {
	at         client.Value
	begun, end time.Time
}

// New returns an empty History whose values begin with a prefix. It ignores other values.
func New(prefix string) *History {
	return &History{prefix: prefix, fates: map[string]Fate{}, calls: map[string]call{}, drawn: map[string]time.Time{}}
}

// Value draws the value for a send that is about to begin.
func (h *History) Value() string {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.next++
	value := fmt.Sprintf("%s%06d", h.prefix, h.next)
	h.drawn[value] = time.Now()
	return value
}

// Note records the outcome of a send. Call it as soon as the outcome is known.
func (h *History) Note(value string, f Fate, sent client.Sent) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.fates[value] = f
	if f == Acknowledged {
		h.calls[value] = call{client.Value{Value: value, Slot: sent.Slot, Position: sent.Position}, h.drawn[value],
			time.Now()}
	}
}

// Count counts the sends of a fate.
func (h *History) Count(f Fate) int {
	h.mu.Lock()
	defer h.mu.Unlock()
	n := 0
	for _, got := range h.fates {
		if got == f {
			n++
		}
	}
	return n
}

// Judge compares a learner's log with the senders' answers, and returns the violations.
func (h *History) Judge(values []client.Value) []string {
	h.mu.Lock()
	defer h.mu.Unlock()
	var wrong []string
	at := map[string]client.Value{}
	for i, v := range values {
		if i > 0 && !before(values[i-1], v) {
			wrong = append(wrong, fmt.Sprintf("%q at slot %d.%d is out of order", v.Value, v.Slot, v.Position))
		}
		if !strings.HasPrefix(v.Value, h.prefix) {
			continue
		}
		if first, twice := at[v.Value]; twice {
			wrong = append(wrong, fmt.Sprintf("%q is there twice: %d.%d and %d.%d", v.Value, first.Slot, first.Position, v.Slot, v.Position))
		}
		at[v.Value] = v
		switch f, known := h.fates[v.Value]; {
		case !known:
			wrong = append(wrong, fmt.Sprintf("%q was never sent", v.Value))
		case f == Refused:
			wrong = append(wrong, fmt.Sprintf("%q was refused as not applied, and stands at %d.%d", v.Value, v.Slot, v.Position))
		}
	}
	for value, c := range h.calls {
		got, there := at[value]
		if !there {
			wrong = append(wrong, fmt.Sprintf("%q was acknowledged at %d.%d and is lost",
				value, c.at.Slot, c.at.Position))
		} else if got != c.at {
			wrong = append(wrong, fmt.Sprintf("%q was acknowledged at %d.%d and stands at %d.%d",
				value, c.at.Slot, c.at.Position, got.Slot, got.Position))
		}
	}
	return append(wrong, h.realTime()...)
}

func before(a, b client.Value) bool {
	return a.Slot < b.Slot || a.Slot == b.Slot && a.Position < b.Position
}

// realTime returns the sends that began after another's answer, but precede it in the log. It skips sends whose value
// did not come from Value, because they have no start time.
func (h *History) realTime() []string {
	var begun, ended []call
	for _, c := range h.calls {
		if !c.begun.IsZero() {
			begun = append(begun, c)
		}
	}
	ended = slices.Clone(begun)
	slices.SortFunc(begun, func(a, b call) int {
		return cmp.Or(a.begun.Compare(b.begun), cmp.Compare(a.at.Value, b.at.Value))
	})
	slices.SortFunc(ended, func(a, b call) int {
		return cmp.Or(a.end.Compare(b.end), cmp.Compare(a.at.Value, b.at.Value))
	})
	var wrong []string
	var highest call // of all that ended before the one at hand began
	next := 0
	for _, c := range begun {
		for ; next < len(ended) && ended[next].end.Before(c.begun); next++ {
			if before(highest.at, ended[next].at) {
				highest = ended[next]
			}
		}
		if before(c.at, highest.at) {
			wrong = append(wrong, fmt.Sprintf("%q stands at %d.%d, before %q at %d.%d, which was acknowledged before it was sent",
				c.at.Value, c.at.Slot, c.at.Position, highest.at.Value, highest.at.Slot, highest.at.Position))
		}
	}
	return wrong
}
