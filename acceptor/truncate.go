package acceptor

import (
	"cmp"
	"slices"

	"paxos/paxos"
)

const (
	// fullReports is how long a report of a full state counts, in multiples of TellTicks. A learner that dies while its
	// state is full must not block writes for ever.
	fullReports = 3
	// slotBytes is what a slot counts towards paxos.Kept.Spare besides its value. It bounds the memory of small slots.
	slotBytes = 4 << 10
)

// truncation decides which slots an acceptor may forget, from the learners' reports of their snapshots
// (docs/design/protocol.md, Snapshots and truncation).
type truncation struct {
	copies    int        // Config.Snapshots
	leastStep paxos.Slot // Config.TruncateSlots
	fullTicks int        // see fullReports

	space        paxos.DiskSpace
	snapshots    map[paxos.NodeID]paxos.Kept    // each learner's latest report
	learnerDisks map[paxos.NodeID]paxos.StoreID // each learner's current disk
	replaced     map[paxos.StoreID]bool         // the learners' former disks
	fullUntil    int                            // the tick until which a learner's state counts as full
}

func newTruncation(cfg Config) truncation {
	return truncation{
		copies:       cfg.Snapshots,
		leastStep:    paxos.Slot(max(1, cfg.TruncateSlots)),
		fullTicks:    fullReports * max(1, cfg.TellTicks),
		snapshots:    map[paxos.NodeID]paxos.Kept{},
		learnerDisks: map[paxos.NodeID]paxos.StoreID{},
		replaced:     map[paxos.StoreID]bool{},
	}
}

// hear records a learner's report, unless it is a late one about a disk that the learner has replaced. It reports
// whether it did. If one learner has room again and another has not, the other's next report blocks writes anew.
func (t *truncation) hear(from paxos.NodeID, m paxos.Kept, now int) bool {
	if t.replaced[m.Store] {
		return false
	}
	if old, had := t.learnerDisks[from]; had && old != m.Store {
		t.replaced[old] = true
	}
	if m.Full {
		t.fullUntil = now + t.fullTicks
	} else if t.snapshots[from].Full {
		t.fullUntil = 0
	}
	t.snapshots[from], t.learnerDisks[from] = m, m.Store
	return true
}

// forgetReports is for a new configuration, whose learners will report again.
func (t *truncation) forgetReports() { clear(t.snapshots) }

// isFull reports whether this disk or a learner's state is nearly full.
func (t *truncation) isFull(now int) bool { return t.space.Full || now < t.fullUntil }

// newFloor returns the slot below which to truncate the log, and whether that is due. Enough learners have those slots
// in a snapshot, so they are chosen. It never truncates beyond the highest slot accepted here.
func (t *truncation) newFloor(c *paxos.Configuration, log *voteLog) (paxos.Slot, bool) {
	slot, ok := t.lastCovered(c)
	floor := t.limitForSlowest(min(slot, log.highest), c, log) + 1
	return floor, ok && floor >= log.floor+t.leastStep
}

// waitsFor reports whether the disk is nearly full, and truncation is waiting for this learner. Snapshots from any
// other learner would free nothing.
func (t *truncation) waitsFor(learner paxos.NodeID, c *paxos.Configuration) bool {
	if !t.space.Truncate {
		return false
	}
	slot, ok := t.lastCovered(c)
	return ok && previousOf(t.snapshots[learner]) <= slot
}

// lastCovered returns the highest slot that enough learners have in their second-newest snapshot, or false if too few
// have reported. Using the second-newest lets a learner whose newest snapshot is damaged load the older snapshot and
// replay the log from there.
func (t *truncation) lastCovered(c *paxos.Configuration) (paxos.Slot, bool) {
	need := min(t.copies, len(c.Learners))
	if need > 1 {
		need = max(need, c.Copies())
	}
	if need < 1 || len(t.snapshots) < need {
		return 0, false
	}
	var previous []paxos.Slot
	for _, k := range t.snapshots {
		previous = append(previous, previousOf(k))
	}
	slices.SortFunc(previous, func(x, y paxos.Slot) int { return cmp.Compare(y, x) })
	return previous[need-1], true
}

func previousOf(k paxos.Kept) paxos.Slot { return min(k.Previous, k.Last) }

// limitForSlowest lowers the last slot to truncate, so that the slowest learner needs no transfer after a
// short outage. After a long one it needs the newest slots, to continue from the state that it fetches.
func (t *truncation) limitForSlowest(most paxos.Slot, c *paxos.Configuration, log *voteLog) paxos.Slot {
	last, spare := most, paxos.Number(0)
	for _, id := range c.Learners {
		last, spare = min(last, previousOf(t.snapshots[id])), max(spare, t.snapshots[id].Spare)
	}
	if spare == 0 || t.space.Short || t.space.Truncate || t.space.Full {
		return most
	}
	size := log.bytes + slotBytes*len(log.slots)
	for _, slot := range log.slots {
		if slot > most || paxos.Number(size) <= spare {
			break
		}
		last, size = max(last, slot), size-log.votes[slot].size-slotBytes
	}
	return last
}

// handleKept truncates what a learner's snapshots allow, and asks for early snapshots if room is short. It ignores a
// learner whose configuration differs from the acceptor's, because that learner may be leaving.
func (a *Acceptor) handleKept(from paxos.NodeID, at paxos.Slot, m paxos.Kept) {
	c := a.known.Configuration
	if !a.canVote() || m.Store == 0 || at != a.known.At() || !slices.Contains(c.Learners, from) {
		return
	}
	if !a.truncation.hear(from, m, a.tick) {
		return
	}
	if floor, due := a.truncation.newFloor(c, &a.log); due {
		a.raiseFloor(floor, a.log.time)
	}
	if a.truncation.waitsFor(from, c) {
		a.send(from, a.newNack(paxos.Ballot{}, 0, paxos.DiskFull))
	}
}

// raiseFloor truncates the log. The record of the new floor repeats the promise, because truncation may delete the
// record that held it. The journal reserves space for this record, so that a full disk can still be truncated.
func (a *Acceptor) raiseFloor(floor paxos.Slot, time paxos.LogTime) {
	a.log.truncate(floor, time)
	a.log.raiseChosen(floor)
	a.persist(paxos.FloorRecord{Floor: a.log.floor, Time: a.log.time, Promise: a.voter.Promise,
		Position: a.position + 1, History: a.history.kept.For(0)})
	a.emit(paxos.Event{Kind: paxos.EventTruncated, Slot: a.log.floor})
}
