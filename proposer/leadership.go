package proposer

import (
	"cmp"

	"paxos/paxos"
)

const (
	repeatWindow     = 256     // values from phase 1 wait while this many slots are in flight
	maxInflightBytes = 8 << 20 // all proposals wait while this many bytes are in flight
)

// leadership holds a leader's state, apart from its Proposals. It is created at an election, and dropped on stepping
// down. In these comments, "we" are that leader.
type leadership struct {
	first     paxos.Slot             // the chosen watermark at the election
	lastHeard map[paxos.StoreOf]int  // the tick of each disk's last reply
	full      map[paxos.StoreOf]bool // disks that are nearly full
	author    paxos.Number           // the Value.Author of our new values; 0 until the cluster has paxos.HistoryVersion
	timeBase  paxos.LogTime          // the log time at timeTick
	timeTick  int

	inflight      map[paxos.Slot]*inflightSlot
	inflightBytes int

	finisher finisher
	moving   *move // non-nil while we switch to the next configuration of members
}

// inflightSlot is a slot that we have proposed and not yet seen chosen.
type inflightSlot struct {
	value     paxos.Value
	size      int
	firstSent int // the tick of the first Accept
	lastSent  int // the tick of the latest Accept; sends counts them all
	sends     int
	requests  []paxos.Request // the last Accept to each voter; slots may share the slice
	waiters   []waiter        // one per command; nil unless the commands came from our queue
}

// waiter identifies the Propose message that waits for a command.
type waiter struct {
	sender  paxos.NodeID
	attempt paxos.Number
}

func compareWaiters(a, b waiter) int {
	return cmp.Or(cmp.Compare(a.sender, b.sender), cmp.Compare(a.attempt, b.attempt))
}

func newLeadership(first paxos.Slot, time paxos.LogTime, now int) *leadership {
	return &leadership{first: first, timeBase: time, timeTick: now, lastHeard: map[paxos.StoreOf]int{},
		full: map[paxos.StoreOf]bool{}, inflight: map[paxos.Slot]*inflightSlot{}}
}

// logTime returns the log time for a new value: the latest time reported in phase 1, plus the ticks since then. So log
// time never goes back. It stands still without a leader, so leases do not expire during an outage.
func (l *leadership) logTime(now int, tickMillis uint64) paxos.LogTime {
	return l.timeBase + paxos.LogTime(uint64(now-l.timeTick)*tickMillis)
}

// maySend reports whether another slot may be proposed, given the bytes for which the links have room. Nothing is
// proposed while we switch to the next configuration. Otherwise one slot may always be in flight, however large it is.
func (l *leadership) maySend(room int) bool {
	return l.moving == nil && (len(l.inflight) == 0 || room > 0 && l.inflightBytes < maxInflightBytes)
}

// addInflight records a proposal that is sent now. It returns nil if that slot is in flight already.
func (l *leadership) addInflight(p paxos.Proposal, waiters []waiter, requests []paxos.Request, now int) *inflightSlot {
	if l.inflight[p.Slot] != nil {
		return nil
	}
	f := &inflightSlot{value: p.Value, size: p.Value.Size(), firstSent: now, lastSent: now, sends: 1,
		requests: requests, waiters: waiters}
	l.inflight[p.Slot] = f
	l.inflightBytes += f.size
	return f
}

func (l *leadership) removeInflight(slot paxos.Slot) *inflightSlot {
	f := l.inflight[slot]
	delete(l.inflight, slot)
	l.inflightBytes -= f.size
	return f
}

// needsFullDisk reports whether a write needs the vote of a nearly full disk: such a disk answers, and the answering
// disks with room are too few for a write quorum.
func (l *leadership) needsFullDisk(voters *paxos.Configuration, answers func(paxos.StoreOf) bool) bool {
	withRoom, full := 0, 0
	for _, disk := range voters.Disks {
		switch {
		case !answers(disk):
		case l.full[disk]:
			full++
		default:
			withRoom++
		}
	}
	return full > 0 && withRoom < int(voters.Write)
}

// gapValue returns a no-op for a gap between the values of earlier leaders. A value's Author identifies its leader (see
// paxos.History). The no-op's author differs from ours in the lowest bit, because acceptors assume that the values with
// our author form one unbroken run of slots below our watermark.
func gapValue(noop paxos.Value) paxos.Value {
	noop.Author &^= 1
	return noop
}
