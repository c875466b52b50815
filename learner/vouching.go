package learner

import (
	"math"

	"paxos/paxos"
)

// outcomeWaitTicks is how long the outcomes of commands wait for a quorum to store the history. They are then dropped,
// and client services ask for them again.
const outcomeWaitTicks = 100

// vouching compares the learner's history with the acceptors' histories. A history identifies a log by its eras, and an
// era is a run of slots whose values come from one leader (see paxos.History). A query is the learner's round of
// Highest messages to the acceptors, which answer with HighestIs. The handlers are in history.go.
//
// If acceptors were restored from old copies of their disks, a learner's state may come from a different log than the
// acceptors now hold. So every query for reads also compares histories (docs/design/protocol.md, Histories). There are
// two steps:
//
//  1. A state from the disk is checked once: a quorum must not contradict it, and their log must reach its last slot.
//     Until then, the learner changes neither its own state nor that of other nodes.
//  2. A history is vouched for when a quorum has stored its last era. Only then does the learner allow reads, and send
//     outcomes or entries. This takes one query after each election.
//
// In the methods, own is the history of the applied slots, and c the newest configuration.
type vouching struct {
	// checked is set once step 1 has passed.
	checked        bool
	histories      paxos.Histories                // the history that each disk last reported
	replies        map[paxos.StoreOf]historyReply // the rest of each disk's last reply
	peer           *paxos.History                 // the history of another learner, which a quorum has vouched for
	offered        paxos.Era                      // the last era that the acceptors were asked to keep
	unvouchedTicks int                            // ticks since the history was last vouched for
	replyTick      int                            // of the latest reply from any disk
	sawLeader      bool                           // a new vote has arrived since the start
}

// historyReply holds a disk's latest HighestIs, apart from its history.
type historyReply struct {
	queryNumber paxos.Number
	highest     paxos.Slot // the disk's highest accepted slot
	contradicts bool       // the disk found that its history conflicts with the learner's
	offered     bool       // the disk has since been asked to keep the history
}

// newVouching skips step 1 if the state is blank, because there is no history to check.
func newVouching(isBlank bool) vouching {
	return vouching{checked: isBlank, histories: paxos.Histories{}, replies: map[paxos.StoreOf]historyReply{}}
}

// contradicts reports whether a disk is known to hold a history that conflicts with this learner's.
func (v *vouching) contradicts(disk paxos.StoreOf, own *paxos.History) bool {
	return v.replies[disk].contradicts || v.histories[disk].Conflicts(own)
}

// isVouched reports whether a quorum keeps this learner's history. A learner that is cut off from the acceptors relies
// on the learner that it follows. c may be nil.
func (v *vouching) isVouched(own *paxos.History, c *paxos.Configuration) bool {
	if !v.checked || !own.HasEras() || c == nil {
		return !own.HasEras()
	}
	return c.CanVouch(func(disk paxos.StoreOf) bool {
		return v.histories[disk].Covers(own) && !v.replies[disk].contradicts
	}) || v.peer.Covers(own) && v.trusts(own, own, c)
}

// trusts reports whether this learner may take slots from a node with the history h: h conflicts neither with its own
// history, nor with what the acceptors are known to hold.
func (v *vouching) trusts(h, own *paxos.History, c *paxos.Configuration) bool {
	return !h.Conflicts(own) && !v.histories.Dispute(c, h)
}

// notePeer records the history of another trusted learner, if it is the longest so far.
func (v *vouching) notePeer(h *paxos.History) {
	if h.End() > v.peer.End() {
		v.peer = h
	}
}

// limitFor returns the first slot that must not be taken from another learner with the history h. That learner may have
// kept running while the acceptors were restored from old disks. Its history then conflicts with nothing until a leader
// writes. Until then, and while acceptors answer, this learner takes only the slots up to highestSeen, which the
// acceptors have reported.
func (v *vouching) limitFor(h *paxos.History, highestSeen paxos.Slot, now int) paxos.Slot {
	if h == nil || v.sawLeader || now-v.replyTick > 2*idleQuery {
		return math.MaxUint64
	}
	return highestSeen + 1
}

// hasNewEra reports whether the acceptors have not yet been asked to keep the last era.
func (v *vouching) hasNewEra(own *paxos.History) bool { return v.checked && v.offered != own.Last() }

// noteQuery records that a query is being sent. The query offers the last era to the disks that lack it.
func (v *vouching) noteQuery(own *paxos.History) {
	if v.checked {
		v.offered = own.Last()
	}
}

// newHighest returns a query's message for a disk. It includes the whole history only if it asks the disk to store that
// history.
func (v *vouching) newHighest(disk paxos.StoreOf, own *paxos.History, isVouched bool) paxos.Highest {
	reply, heard := v.replies[disk]
	lacks := !v.histories[disk].Covers(own) && !v.contradicts(disk, own)
	// A disk that lacks the history is asked to store it. Once a quorum has it, the other disks are not urgent, and are
	// asked only once after each of their replies.
	if !v.checked || !lacks || isVouched && (!heard || reply.offered) {
		return paxos.Highest{History: own.For(own.End())}
	}
	if heard {
		reply.offered = true
		v.replies[disk] = reply
	}
	return paxos.Highest{History: own.For(0), Keep: true}
}

// recordReply records a disk's reply, unless a later reply is known. It reports whether it recorded the reply.
func (v *vouching) recordReply(disk paxos.StoreOf, m *paxos.HighestIs, now int) bool {
	if m.Question < v.replies[disk].queryNumber {
		return false
	}
	v.histories[disk], v.replyTick = m.History, now
	v.replies[disk] = historyReply{queryNumber: m.Question, highest: m.Slot, contradicts: m.Contradicts}
	return true
}

// check tries step 1 for a state whose applied watermark is next. It returns true only in the call in which the state
// passes.
func (v *vouching) check(own *paxos.History, next paxos.Slot, c *paxos.Configuration) bool {
	if v.checked {
		return false
	}
	agrees := func(disk paxos.StoreOf) bool {
		_, heard := v.replies[disk]
		return heard && !v.contradicts(disk, own)
	}
	highest := c.At
	for disk, reply := range v.replies {
		if agrees(disk) {
			highest = max(highest, reply.highest)
		}
	}
	v.checked = highest+1 >= next && c.CanVouch(agrees)
	return v.checked
}

// tick counts a tick, and reports whether outcomes have waited too long for the history to be vouched for.
func (v *vouching) tick(isVouched bool) (hasExpired bool) {
	if v.unvouchedTicks++; isVouched {
		v.unvouchedTicks = 0
	}
	return v.unvouchedTicks > outcomeWaitTicks
}
