package snapshots

import (
	"cmp"

	"paxos/paxos"
)

// roomReports is how long another learner's report counts, in intervals of reports.
const roomReports = 3

// Room knows whether this learner and the others have room for their states.
type Room struct {
	// Full says that the state is over its limit.
	Full bool

	interval   int // of reports
	short      bool
	shortSince int
	others     map[paxos.NodeID]roomReport
}

// roomReport is what another learner last said of its disk.
type roomReport struct {
	tick  int
	short bool
}

// NewRoom returns the Room of a learner that reports at an interval.
func NewRoom(interval int) Room {
	return Room{interval: interval, others: map[paxos.NodeID]roomReport{}}
}

// IsShort reports whether this learner's disk is short of room.
func (r *Room) IsShort() bool { return r.short }

// SetShort sets that, and reports whether it has changed.
func (r *Room) SetShort(short bool, now int) bool {
	if r.short == short {
		return false
	}
	r.short, r.shortSince = short, now
	return true
}

// Hear records another learner's report.
func (r *Room) Hear(from paxos.NodeID, m paxos.StateIs, now int) {
	r.others[from] = roomReport{now, m.Short}
}

// IsNeeded reports whether too few learners of c, apart from own, run and have room for the acceptors to truncate.
func (r *Room) IsNeeded(own paxos.NodeID, c *paxos.Configuration, now int) bool {
	others := 0
	for _, id := range c.Learners {
		report := r.others[id]
		silence := now - cmp.Or(report.tick, r.shortSince) // a first report may be on its way
		if id != own && !report.short && silence <= roomReports*r.interval {
			others++
		}
	}
	return others < c.Copies()
}
