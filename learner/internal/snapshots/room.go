package snapshots

import (
	"cmp"

	"paxos/paxos"
)

// reportLifetime is how long another learner's report stays valid, in report intervals.
const reportLifetime = 3

// Room tracks whether this learner and the others have disk space for their states.
type Room struct {
	// Full says that the state is over its limit.
	Full bool

	interval   int // ticks between two reports
	short      bool
	shortSince int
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

// RecordReport records another learner's report.
func (r *Room) RecordReport(from paxos.NodeID, m paxos.StateIs, now int) {
	r.others[from] = roomReport{now, m.Short}
}

// IsNeeded reports whether the acceptors need the snapshots of the learner self before they can truncate their logs.
// They do if fewer than c.Copies() other learners of c run and have space.
func (r *Room) IsNeeded(self paxos.NodeID, c *paxos.Configuration, now int) bool {
	others := 0
	for _, id := range c.Learners {
		report := r.others[id]
		silence := now - cmp.Or(report.tick, r.shortSince) // a first report may be on its way
		if id != self && !report.short && silence <= reportLifetime*r.interval {
			others++
		}
	}
	return others < c.Copies()
}
