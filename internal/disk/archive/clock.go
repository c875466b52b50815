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
	// ClockSlack is how much two clocks may differ before one of them counts as wrong.
	ClockSlack = 5 * time.Second
	// readingLifetime is how long a reading of another host's clock is used.
	readingLifetime = 10 * time.Minute

	// The names of the clocks sort from most to least trusted, which breaks ties.
	bucketClock        = "the bucket"
	learnerClockPrefix = "the learner at "
	hostClock          = "this host"
)

// clock tells the time on which most clocks agree: this host's, the learners', and that of the S3 bucket with the
// archive. So one wrong clock cannot misdate the archive's files. Its methods may be called concurrently.
type clock struct {
	hostNow func() time.Time

	mu     sync.Mutex
	others map[string]clockOffset
}

// clockOffset records how far another clock was ahead of time.Now, and when it was read.
type clockOffset struct {
	ahead time.Duration
	at    time.Time
}

// record stores a reading of another clock. A reading is imprecise by its round trip plus one second, so record uses
// the smallest offset that is consistent with it.
func (c *clock) record(name string, r backups.ClockReading) {
	if r.Date.IsZero() {
		return
	}
	ahead := max(r.Date.Sub(r.Arrived), 0) + min(r.Date.Add(time.Second).Sub(r.Asked), 0)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.others == nil {
		c.others = map[string]clockOffset{}
	}
	c.others[name] = clockOffset{ahead, r.Arrived}
}

// offsets returns how far each clock is ahead of time.Now, and the clocks' sorted names.
func (c *clock) offsets() (map[string]time.Duration, []string) {
	now := time.Now()
	ahead := map[string]time.Duration{hostClock: c.hostNow().Sub(now).Round(time.Second)}
	c.mu.Lock()
	defer c.mu.Unlock()
	for name, r := range c.others {
		// If this host's clock was set since the reading, the wall clock has moved more than the monotonic one.
		if age := now.Sub(r.at); age < readingLifetime {
			ahead[name] = r.ahead - (now.Round(0).Sub(r.at) - age).Round(time.Second)
		}
	}
	return ahead, slices.Sorted(maps.Keys(ahead))
}

// correction returns the offset to add to time.Now to get the majority's time. It uses this host's clock if that agrees
// with the majority.
func (c *clock) correction() time.Duration {
	ahead, names := c.offsets()
	best, bestCount := hostClock, 0
	for _, name := range names {
		agreeing := 0
		for _, other := range ahead {
			if (other - ahead[name]).Abs() <= ClockSlack {
				agreeing++
			}
		}
		if agreeing > bestCount {
			best, bestCount = name, agreeing
		}
	}
	if (ahead[best] - ahead[hostClock]).Abs() <= ClockSlack {
		best = hostClock
	}
	return ahead[best]
}

func (c *clock) now() time.Time { return time.Now().Round(0).Add(c.correction()) }

// earliest returns the time of the clock that is furthest behind.
func (c *clock) earliest() time.Time {
	ahead, _ := c.offsets()
	return time.Now().Round(0).Add(slices.Min(slices.Collect(maps.Values(ahead))))
}

// problem returns a sentence that names a clock which is far from the majority's, or "" if there is none. It calls this
// host "the follower", the program that writes the archive.
func (c *clock) problem() string {
	ahead, names := c.offsets()
	correction := c.correction()
	for _, name := range slices.Backward(names) {
		if off := ahead[name] - correction; off.Abs() > 2*ClockSlack {
			if name == hostClock {
				name = "the follower"
			}
			return fmt.Sprintf("the clock of %s is off by %v; the archive goes by the other clocks", name,
				off.Round(time.Second))
		}
	}
	return ""
}
