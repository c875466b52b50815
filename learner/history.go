package learner

import (
	"fmt"
	"math"

	"paxos/paxos"
)

// After old copies of disks were put back, a learner's state may come from another log than the acceptors now hold.
// So every query for reads also compares histories (docs/design/protocol.md, Histories). There are two steps:
//
//  1. A state from the disk is checked once: a quorum has no objection, and the log reaches as far as the state. Until
//     then the learner changes nothing, neither here nor elsewhere.
//  2. A history is vouched for when a quorum has stored its last era. Only then does the learner allow reads, and send
//     outcomes or entries. This takes one query after each election.

// holdTicks is how long outcomes wait for the history to be vouched for. Client services ask again for dropped ones.
const holdTicks = 100

type vouching struct {
	checked   bool
	histories paxos.Histories
	replies   map[paxos.StoreOf]historyReply
	peer      *paxos.History // another learner's, which a quorum has vouched for
	offered   paxos.Era      // the last era of the history that the acceptors were last asked to keep
	waited    int            // ticks since the history was last vouched for
	replyTick int            // of the latest reply from any disk
	sawLeader bool           // a new vote has arrived since the start
}

// historyReply is the rest of a disk's latest HighestIs.
type historyReply struct {
	question    paxos.Number
	highest     paxos.Slot
	contradicts bool
	offered     bool // the disk has since been asked to keep the history
}

func newVouching(cfg Config) vouching {
	return vouching{
		checked:   cfg.Eras == nil || len(cfg.Eras()) == 0,
		histories: paxos.Histories{},
		replies:   map[paxos.StoreOf]historyReply{},
	}
}

// history returns the history of the applied slots.
func (l *Learner) history() *paxos.History {
	if l.cfg.Eras == nil {
		return nil
	}
	return &paxos.History{Next: l.next, Eras: l.cfg.Eras()}
}

// objects reports whether a disk is known to hold another history than this learner.
func (l *Learner) objects(disk paxos.StoreOf) bool {
	return l.vouching.replies[disk].contradicts || l.vouching.histories[disk].Conflicts(l.history())
}

// isVouched reports whether a quorum keeps this learner's history. A learner that is cut off from the acceptors relies
// on the learner that it follows.
func (l *Learner) isVouched() bool {
	v, own := &l.vouching, l.history()
	if !v.checked || !own.HasEras() || !l.known.Done() {
		return !own.HasEras()
	}
	return l.known.Configuration.CanVouch(func(disk paxos.StoreOf) bool {
		return v.histories[disk].Covers(own) && !v.replies[disk].contradicts
	}) || v.peer.Covers(own) && l.trusts(own)
}

// trusts reports whether this learner may take slots from a node with the history h.
func (l *Learner) trusts(h *paxos.History) bool {
	return !h.Conflicts(l.history()) && !l.vouching.histories.Dispute(l.known.Configuration, h)
}

// limitFor returns the first slot not to take from another learner with the history h. That learner may have kept
// running while the acceptors' disks were put back. Its history then conflicts with nothing until a leader writes. So
// until then, and while acceptors answer, a learner takes only slots that it has heard of from them.
func (l *Learner) limitFor(h *paxos.History) paxos.Slot {
	if v := &l.vouching; h == nil || v.sawLeader || l.tick-v.replyTick > 2*idleQuery {
		return math.MaxUint64
	}
	return l.horizon + 1
}

// needsVouching reports whether a query must start for the sake of the history.
func (l *Learner) needsVouching() bool {
	v := &l.vouching
	return (len(l.reads.inflight) == 0 || v.checked && v.offered != l.history().Last()) && !l.isVouched()
}

// newHighest returns a query's message to a disk. The whole history goes only to a disk that is to keep it.
func (l *Learner) newHighest(disk paxos.StoreOf, question paxos.Number, vouched bool) paxos.Highest {
	v, own := &l.vouching, l.history()
	reply, heard := v.replies[disk]
	lacks := !v.histories[disk].Covers(own) && !l.objects(disk)
	if !v.checked || !lacks || vouched && (!heard || reply.offered) {
		return paxos.Highest{Question: question, History: own.For(l.next)}
	}
	if heard {
		reply.offered = true
		v.replies[disk] = reply
	}
	return paxos.Highest{Question: question, History: own.For(0), Keep: true}
}

// noteHistory takes the history from a reply to any query of this process. A disk whose messages do not count can only
// object: a learner that ran while the disks were put back refuses them all, and must still learn that others go on.
func (l *Learner) noteHistory(disk paxos.StoreOf, m paxos.HighestIs, counts bool) {
	v, c := &l.vouching, l.known.Configuration
	if !l.known.IsVoter(disk.Acceptor, disk.Store) || m.Question <= l.cfg.Question || m.Question > l.reads.number ||
		m.Question < v.replies[disk].question || !counts && !m.Contradicts && !m.History.Conflicts(l.history()) {
		return
	}
	v.histories[disk], v.replyTick = m.History, l.tick
	v.replies[disk] = historyReply{question: m.Question, highest: m.Slot, contradicts: m.Contradicts}
	if !c.CanVouch(func(disk paxos.StoreOf) bool { return !l.objects(disk) }) {
		l.failHistory(fmt.Sprintf("%d of %d acceptors have other values in these slots", c.Count(l.objects),
			len(c.Disks)))
	} else if !v.checked {
		l.checkState()
	}
}

// checkState is step 1.
func (l *Learner) checkState() {
	v, c := &l.vouching, l.known.Configuration
	agrees := func(disk paxos.StoreOf) bool {
		_, heard := v.replies[disk]
		return heard && !l.objects(disk)
	}
	highest := c.At
	for disk, reply := range v.replies {
		if agrees(disk) {
			highest = max(highest, reply.highest)
		}
	}
	if v.checked = highest+1 >= l.next && c.CanVouch(agrees); v.checked {
		l.advance()
	}
}

// isAhead reports whether the replies to q lack a slot that was applied before q. A quorum of intact disks has every
// chosen slot. One of the remaining disks may still have it, and the next leader would then continue after it.
func (l *Learner) isAhead(q *query) bool {
	return l.cfg.Eras != nil && max(q.highest, l.known.At())+1 < q.applied
}

func (l *Learner) failHistory(evidence string) {
	l.fatalf("%s: it has applied the slots up to %d, but %s. Old copies of disks were put back",
		paxos.OtherHistory, l.next-1, evidence)
}

// tickVouching reports whether the history is vouched for, and drops outcomes that have waited too long for that.
func (l *Learner) tickVouching() bool {
	v := &l.vouching
	if v.waited++; l.isVouched() {
		v.waited = 0
	} else if v.waited > holdTicks {
		clear(l.outcomes)
	}
	return v.waited == 0
}

// Doubt returns why the learner's history may not be the quorum's, while too few acceptors answer to decide that.
// Otherwise it returns "".
func (l *Learner) Doubt() string {
	c := l.known.Configuration
	if c == nil {
		return ""
	}
	for _, disk := range c.Disks {
		if l.objects(disk) && (!l.isVouched() || !l.trusts(l.history())) {
			return fmt.Sprintf("%s has another history than %s", disk.Acceptor, l.cfg.Node)
		}
	}
	for _, q := range l.reads.inflight {
		if q.hasQuorum(c) && l.isAhead(q) {
			return fmt.Sprintf("%s has applied slot %d, but the log of a quorum ends at slot %d", l.cfg.Node,
				q.applied-1, q.highest)
		}
	}
	return ""
}
