package sim

import (
	"math/rand/v2"
	"sort"
	"time"
)

// This file checks bounded reads, which may return a state of a limited age. A World is one simulated run. World.object
// records a violation, which ends the run.

// drawMaxAge enables bounded reads in half of the scenarios. It has its own random source, so that it does not change
// the seed's other choices.
func (s *Scenario) drawMaxAge() {
	if d := rand.New(rand.NewPCG(s.Seed, 0xa9e)); d.IntN(2) == 0 {
		s.MaxAge = int64(oneOf(d, 100, 1000, 10_000)) * 1000
	}
}

// maxAge returns the maximum age that a user's read allows, given the call's number. The age is in nanoseconds on the
// clock of a process. It is 0 for a linearizable read.
func (s *Scenario) maxAge(call int) int64 {
	if call%2 == 0 {
		return 0
	}
	return s.MaxAge * int64(time.Microsecond)
}

// checkAge checks the state that answers a bounded read. The state must contain every write that was acknowledged
// longer ago than the read allows. It must also contain every write that was acknowledged before since, the time from
// which the learner computes the age. Both times are on the learner's clock.
func (w *World) checkAge(c *call, p *process, since int64) {
	since = max(since, c.askedAt-c.maxAge)
	n := sort.Search(len(w.acked), func(i int) bool { return p.clockAt(w.acked[i].at) >= since })
	if n > 0 && p.machine.Applied() <= w.acked[n-1].slot {
		w.object("age", p.host.id, w.acked[n-1].slot, "a bounded read sees the state below slot %d, and slot %d was acknowledged %v before the age that it promises",
			p.machine.Applied(), w.acked[n-1].slot, time.Duration(since-p.clockAt(w.acked[n-1].at)))
	}
}
