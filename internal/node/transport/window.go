package transport

import (
	"math"
	"time"
)

const (
	minWindow = 16 << 10
	maxWindow = 8 << 20
	// targetDelay is how long values may queue in the kernel and the network, where nothing can overtake them.
	targetDelay = 70 * time.Millisecond
	// congestedDelay is the queueing time above which a link counts as congested.
	congestedDelay = 20 * time.Millisecond
	maxRoundTrip   = 300 * time.Millisecond
	marksPerWindow = 4
)

// window limits the bytes of values that a stream has written and its peer has not read. The sender puts marks between
// the values, and the peer answers each with a receipt.
//
// The limit is minWindow plus the bytes delivered in a recent period, which lasts one round trip plus targetDelay. So
// the limit doubles with every round trip until the link is full, and an idle stream starts small again. Streams that
// share a link converge to equal shares, as in FAST TCP (D. Wei, C. Jin, S. Low and S. Hegde, 2006).
type window struct {
	now       time.Time
	roundTrip time.Duration // the shortest since remeasure
	congested bool          // according to the latest receipt

	delivered float64 // bytes that the peer has confirmed, with exponential decay
	unmarked  float64 // bytes written since the last mark; they decay too, so a trickle needs no marks
	marked    int     // the sum of bytes in marks
	marks     []mark  // unanswered, oldest first
	draining  bool    // nothing is written until all marks are answered
}

// mark stands for the bytes between itself and the previous mark.
type mark struct {
	sent  time.Time
	bytes int
}

func newWindow(now time.Time) *window { return &window{now: now, roundTrip: maxRoundTrip} }

// advance sets the time for the other methods, and applies the decay since the last call.
func (w *window) advance(now time.Time) {
	decay := math.Exp(-float64(now.Sub(w.now)) / float64(w.roundTrip+targetDelay))
	w.now, w.delivered, w.unmarked = now, w.delivered*decay, w.unmarked*decay
}

func (w *window) limit() int { return min(minWindow+int(w.delivered), maxWindow) }

// room returns how many more bytes may be written. It may be negative.
func (w *window) room() int {
	if w.draining {
		return 0
	}
	return w.limit() - w.marked - int(w.unmarked)
}

// markSpacing returns the distance between two marks, in bytes.
func (w *window) markSpacing() int { return w.limit() / marksPerWindow }

// write counts bytes, and reports whether a mark is due.
func (w *window) write(bytes int) bool {
	w.unmarked += float64(bytes)
	return int(w.unmarked) >= w.markSpacing()
}

func (w *window) mark() {
	w.marks = append(w.marks, mark{w.now, int(w.unmarked)})
	w.marked, w.unmarked = w.marked+int(w.unmarked), 0
}

// confirm takes the receipt for the oldest mark, and reports whether there was such a mark.
func (w *window) confirm() bool {
	if len(w.marks) == 0 {
		return false
	}
	m := w.marks[0]
	w.marks, w.marked = w.marks[1:], w.marked-m.bytes
	if w.draining {
		w.draining = len(w.marks) > 0
		return true
	}
	w.delivered += float64(m.bytes)
	w.roundTrip = min(w.roundTrip, w.now.Sub(m.sent))
	w.congested = w.now.Sub(m.sent) > w.roundTrip+congestedDelay
	return true
}

// remeasure lets the queues of a congested link drain, and measures the round trip anew. Otherwise a route that has
// become longer would look congested for ever, and its window would stay small. It reports whether it has begun.
func (w *window) remeasure() bool {
	if !w.congested || len(w.marks) == 0 {
		return false
	}
	w.delivered, w.unmarked, w.draining, w.roundTrip = 0, 0, true, maxRoundTrip
	return true
}
