package sim

import (
	"math/rand/v2"
	"sort"
	"time"
)

// drawMaxAge gives every second world bounded reads. It has dice of its own, as
// drawDiskLimit has.
func (s *Scenario) drawMaxAge() {
	if d := rand.New(rand.NewPCG(s.Seed, 0xa9e)); d.IntN(2) == 0 {
		s.MaxAge = int64(oneOf(d, 100, 1000, 10_000)) * 1000
	}
}

// maxAge is the highest age that a user's read asks for, in the nanoseconds of a
// process' clock; 0 if that read is linearizable.
func (s *Scenario) maxAge(call int) int64 {
	if call%2 == 0 {
		return 0
	}
	return s.MaxAge * int64(time.Microsecond)
}

// checkAge demands of the state that a bounded read is answered from that it has
// all that was acknowledged longer ago than the read allows, and all that was
// acknowledged before since, from which the learner tells the age. Both are times
// of the learner's clock.
func (w *World) checkAge(c *call, p *process, since int64) {
	since = max(since, c.asks-c.maxAge)
	n := sort.Search(len(w.acked), func(i int) bool { return p.reading(w.acked[i].at) >= since })
	if n > 0 && p.machine.Applied() <= w.acked[n-1].slot {
		w.object("age", p.host.id, w.acked[n-1].slot, "a bounded read sees the state below slot %d, and slot %d was acknowledged %v before the age that it promises",
			p.machine.Applied(), w.acked[n-1].slot, time.Duration(since-p.reading(w.acked[n-1].at)))
	}
}
