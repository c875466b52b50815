// Package history records the outcome of each value that a test sends (appends to the log with POST /send), and checks
// a learner's log against the outcomes. Each acknowledged value must appear once, at its reported position and in
// real-time order. No refused value may appear.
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

// Outcome is the outcome of a send, as its sender saw it.
type Outcome int

// These are the outcomes of a send. Declined means that a conditional write was applied, and its condition failed.
const (
	Acknowledged Outcome = iota // 200
	Refused                     // 503, or never sent: certainly not applied
	Unknown                     // 504, or no answer
	Declined                    // 412
)

// String returns the outcome's name.
func (f Outcome) String() string {
	return [...]string{"acknowledged", "refused", "unknown", "declined"}[f]
}

// History holds the outcomes of all sends. Every value is sent once, so the log can be checked by its values alone.
type History struct {
	prefix string

	mu           sync.Mutex
	outcomes     map[string]Outcome
	acknowledged map[string]acknowledgedSend
	started      map[string]time.Time
	next         int
}

// acknowledgedSend is a send that succeeded: its value with the reported position, and when it began and ended.
type acknowledgedSend struct {
	entry      client.Value
	begun, end time.Time
}

// New returns an empty History whose values begin with a prefix. It ignores other values.
func New(prefix string) *History {
	return &History{prefix: prefix, outcomes: map[string]Outcome{}, acknowledged: map[string]acknowledgedSend{},
		started: map[string]time.Time{}}
}

// NextValue returns a new value for a send that is about to begin, and records the time.
func (h *History) NextValue() string {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.next++
	value := fmt.Sprintf("%s%06d", h.prefix, h.next)
	h.started[value] = time.Now()
	return value
}

// Record records the outcome of a send. Call it as soon as the outcome is known.
func (h *History) Record(value string, outcome Outcome, sent client.Sent) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.outcomes[value] = outcome
	if outcome == Acknowledged {
		h.acknowledged[value] = acknowledgedSend{client.Value{Value: value, Slot: sent.Slot, Position: sent.Position},
			h.started[value],
			time.Now()}
	}
}

// Count returns the number of sends with an outcome.
func (h *History) Count(outcome Outcome) int {
	h.mu.Lock()
	defer h.mu.Unlock()
	n := 0
	for _, got := range h.outcomes {
		if got == outcome {
			n++
		}
	}
	return n
}

// Judge compares a learner's log with the recorded outcomes, and returns the violations.
func (h *History) Judge(values []client.Value) []string {
	h.mu.Lock()
	defer h.mu.Unlock()
	var violations []string
	inLog := map[string]client.Value{}
	for i, v := range values {
		if i > 0 && !precedes(values[i-1], v) {
			violations = append(violations, fmt.Sprintf("%q at slot %d.%d is out of order", v.Value, v.Slot,
				v.Position))
		}
		if !strings.HasPrefix(v.Value, h.prefix) {
			continue
		}
		if first, duplicate := inLog[v.Value]; duplicate {
			violations = append(violations, fmt.Sprintf("%q is there twice: %d.%d and %d.%d", v.Value, first.Slot,
				first.Position, v.Slot, v.Position))
		}
		inLog[v.Value] = v
		switch outcome, known := h.outcomes[v.Value]; {
		case !known:
			violations = append(violations, fmt.Sprintf("%q was never sent", v.Value))
		case outcome == Refused:
			violations = append(violations, fmt.Sprintf("%q was refused as not applied, and stands at %d.%d", v.Value,
				v.Slot, v.Position))
		}
	}
	for value, send := range h.acknowledged {
		got, found := inLog[value]
		if !found {
			violations = append(violations, fmt.Sprintf("%q was acknowledged at %d.%d and is lost",
				value, send.entry.Slot, send.entry.Position))
		} else if got != send.entry {
			violations = append(violations, fmt.Sprintf("%q was acknowledged at %d.%d and stands at %d.%d",
				value, send.entry.Slot, send.entry.Position, got.Slot, got.Position))
		}
	}
	return append(violations, h.realTimeViolations()...)
}

func precedes(a, b client.Value) bool {
	return a.Slot < b.Slot || a.Slot == b.Slot && a.Position < b.Position
}

// realTimeViolations describes the sends that began after another send ended, but precede it in the log. It skips sends
// that have no start time, because the caller chose their values.
func (h *History) realTimeViolations() []string {
	var begun, ended []acknowledgedSend
	for _, send := range h.acknowledged {
		if !send.begun.IsZero() {
			begun = append(begun, send)
		}
	}
	ended = slices.Clone(begun)
	slices.SortFunc(begun, func(a, b acknowledgedSend) int {
		return cmp.Or(a.begun.Compare(b.begun), cmp.Compare(a.entry.Value, b.entry.Value))
	})
	slices.SortFunc(ended, func(a, b acknowledgedSend) int {
		return cmp.Or(a.end.Compare(b.end), cmp.Compare(a.entry.Value, b.entry.Value))
	})
	var violations []string
	var highest acknowledgedSend // the latest in the log among the sends that ended before this one began
	next := 0
	for _, send := range begun {
		for ; next < len(ended) && ended[next].end.Before(send.begun); next++ {
			if precedes(highest.entry, ended[next].entry) {
				highest = ended[next]
			}
		}
		if precedes(send.entry, highest.entry) {
			violations = append(violations,
				fmt.Sprintf("%q stands at %d.%d, before %q at %d.%d, which was acknowledged before it was sent",
					send.entry.Value, send.entry.Slot, send.entry.Position, highest.entry.Value, highest.entry.Slot,
					highest.entry.Position))
		}
	}
	return violations
}
