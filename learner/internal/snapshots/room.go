package snapshots

import (
	"cmp"

	"paxos/paxos"
)

// reportLifetime is how long another learner's report stays valid, in report intervals.
const reportLifetime = 3

// Room tracks whether this learner and the others have disk space for their states.
type Room struct {
	// Full says that the state machine holds more than its limit on memory or disk allows. The learner sets it, and
	// reports it to its peers. It does not depend on short, which is about the free space on the learner's volume.
	Full bool

	interval   int // ticks between two reports
	short      bool
	shortSince int // the tick at which short last changed
	others     map[paxos.NodeID]roomReport
}

// roomReport is another learner's last report about its disk.
type roomReport struct {
	tick  int
	short bool
}

// NewRoom returns the Room of a learner that reports at an interval.
func NewRoom(interval int) Room {
	return Room{interval: interval, others: map[paxos.NodeID]roomReport{}}
}

// IsShort reports whether this learner's disk is short of space.
func (r *Room) IsShort() bool { return r.short }

// SetShort records whether this learner's disk is short of space, and reports whether that has changed.
func (r *Room) SetShort(short bool, now int) bool {
	if r.short == short {
		return false
	}
	r.short, r.shortSince = short, now
	return true
}

// RecordReport records whether another learner's disk is short of space, which its periodic StateIs message says.
func (r *Room) RecordReport(from paxos.NodeID, m paxos.StateIs, now int) {
	r.others[from] = roomReport{now, m.Short}
}

// IsNeeded reports whether the acceptors need the snapshots of the learner self before they can truncate their logs.
// They do if fewer than c.Copies() other learners of c run and have space.
func (r *Room) IsNeeded(self paxos.NodeID, c *paxos.Configuration, now int) bool {
	others := 0
	for _, id := range c.Learners {
		report := r.others[id]
		// A learner that has never reported may be about to. So its silence counts from when this disk became short.
		silence := now - cmp.Or(report.tick, r.shortSince)
		if id != self && !report.short && silence <= reportLifetime*r.interval {
			others++
		}
	}
	return others < c.Copies()
}
