package archive

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"paxos/internal/disk/backups"
)

const (
	// ClockSlack is by how much two clocks may differ, before one of them counts as wrong.
	ClockSlack = 5 * time.Second
	// forgetClock is how long the reading of another clock counts.
	forgetClock = 10 * time.Minute

	// The names of the clocks sort by how far they are trusted.
	bucketsClock   = "the bucket"
	learnersClock  = "the learner at "
	followersClock = "this host"
)

// clock tells the time on which most of the clocks agree: those of the bucket, of the learners and of this host. Its
// methods may be called concurrently.
type clock struct {
	own func() time.Time

	mu     sync.Mutex
	others map[string]reading
}

// reading says by how much a clock was ahead of time.Now.
type reading struct {
	ahead time.Duration
	at    time.Time
}

// hear takes a reading. A clock counts as ahead or behind only by as much as the reading proves.
func (c *clock) hear(name string, r backups.ClockReading) {
	if r.Date.IsZero() {
		return
	}
	ahead := max(r.Date.Sub(r.Arrived), 0) + min(r.Date.Add(time.Second).Sub(r.Asked), 0)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.others == nil {
		c.others = map[string]reading{}
	}
	c.others[name] = reading{ahead, r.Arrived}
}

// all returns by how much each clock is ahead of time.Now, and their sorted names.
func (c *clock) all() (map[string]time.Duration, []string) {
	now := time.Now()
	ahead := map[string]time.Duration{followersClock: c.own().Sub(now).Round(time.Second)}
	c.mu.Lock()
	defer c.mu.Unlock()
	for name, r := range c.others {
		// If this host's clock was set since the reading, the wall clock has moved more than the monotonic one.
		if age := now.Sub(r.at); age < forgetClock {
			ahead[name] = r.ahead - (now.Round(0).Sub(r.at) - age).Round(time.Second)
		}
	}
	return ahead, slices.Sorted(maps.Keys(ahead))
}

// correction returns what must be added to time.Now. This host's clock stays if it is among those that agree.
func (c *clock) correction() time.Duration {
	ahead, names := c.all()
	best, most := followersClock, 0
	for _, name := range names {
		agreeing := 0
		for _, other := range ahead {
			if (other - ahead[name]).Abs() <= ClockSlack {
				agreeing++
			}
		}
		if agreeing > most {
			best, most = name, agreeing
		}
	}
	if (ahead[best] - ahead[followersClock]).Abs() <= ClockSlack {
		best = followersClock
	}
	return ahead[best]
}

func (c *clock) now() time.Time { return time.Now().Round(0).Add(c.correction()) }

// earliest returns the time of the clock that is furthest behind.
func (c *clock) earliest() time.Time {
	ahead, _ := c.all()
	return time.Now().Round(0).Add(slices.Min(slices.Collect(maps.Values(ahead))))
}

// problem names a clock that is wrong, or returns "".
func (c *clock) problem() string {
	ahead, names := c.all()
	correction := c.correction()
	for _, name := range slices.Backward(names) {
		if off := ahead[name] - correction; off.Abs() > 2*ClockSlack {
			if name == followersClock {
				name = "the follower"
			}
			return fmt.Sprintf("the clock of %s is off by %v; the archive goes by the other clocks", name,
				off.Round(time.Second))
		}
	}
	return ""
}
