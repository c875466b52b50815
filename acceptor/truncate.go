package acceptor

import (
	"cmp"
	"slices"

	"paxos/paxos"
)

// Each learner reports the slots of its last two snapshots in a paxos.Kept. The report also says whether the learner's
// state is full, and how many bytes of log (Spare) the acceptor should keep for a slow learner. The acceptor's own node
// reports in a paxos.DiskSpace whether the disk is Short of space or Full, and whether it pays to Truncate early.

const (
	// fullReportLifetime is how long a learner's report that its state is full stays valid, in multiples of TellTicks.
	// A learner that dies while its state is full must not block writes for ever.
	fullReportLifetime = 3
	// slotBytes is the overhead that each slot adds to the log's size, when that size is compared with
	// paxos.Kept.Spare. Without it, many small slots could use unbounded memory.
	slotBytes = 4 << 10
)

// truncation decides which slots an acceptor may forget, from the learners' reports of their snapshots
// (docs/design/protocol.md, Snapshots and truncation).
type truncation struct {
	copies    int        // how many learners must have a slot in a snapshot
	minStep   paxos.Slot // the fewest slots to truncate at once
	fullTicks int        // how long a report that a state is full stays valid; see fullReportLifetime

	space        paxos.DiskSpace
	snapshots    map[paxos.NodeID]paxos.Kept    // each learner's latest report
	learnerDisks map[paxos.NodeID]paxos.StoreID // each learner's current disk
	replaced     map[paxos.StoreID]bool         // the learners' former disks
	fullUntil    int                            // the tick until which a learner's state counts as full
}

func newTruncation(cfg Config) truncation {
	return truncation{
		copies:       cfg.Snapshots,
		minStep:      paxos.Slot(max(1, cfg.TruncateSlots)),
		fullTicks:    fullReportLifetime * max(1, cfg.TellTicks),
		snapshots:    map[paxos.NodeID]paxos.Kept{},
		learnerDisks: map[paxos.NodeID]paxos.StoreID{},
		replaced:     map[paxos.StoreID]bool{},
	}
}

// recordReport stores a learner's report and returns true. It returns false for a late report about a disk that the
// learner has replaced. If one learner has room again and another is still full, the full learner's next report blocks
// writes again.
func (t *truncation) recordReport(from paxos.NodeID, m paxos.Kept, now int) bool {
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

// forgetReports drops all reports when the configuration changes. The new configuration's learners will report again.
func (t *truncation) forgetReports() { clear(t.snapshots) }

// isFull reports whether this disk or a learner's state is nearly full.
func (t *truncation) isFull(now int) bool { return t.space.Full || now < t.fullUntil }

// newFloor returns the slot below which to truncate the log, and whether that is due. Enough learners have those slots
// in a snapshot, so they are chosen. It never truncates beyond the highest slot accepted here.
func (t *truncation) newFloor(c *paxos.Configuration, log *voteLog) (paxos.Slot, bool) {
	slot, ok := t.lastCovered(c)
	floor := t.limitForSlowest(min(slot, log.highest), c, log) + 1
	return floor, ok && floor >= log.floor+t.minStep
}

// waitsFor reports whether the disk needs an early truncation (paxos.DiskSpace.Truncate), and that truncation is
// waiting for this learner. Snapshots from any other learner would free nothing.
func (t *truncation) waitsFor(learner paxos.NodeID, c *paxos.Configuration) bool {
	if !t.space.Truncate {
		return false
	}
	slot, ok := t.lastCovered(c)
	return ok && previousSnapshot(t.snapshots[learner]) <= slot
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
		previous = append(previous, previousSnapshot(k))
	}
	slices.SortFunc(previous, func(x, y paxos.Slot) int { return cmp.Compare(y, x) })
	return previous[need-1], true
}

// previousSnapshot returns the slot of a learner's second-newest snapshot.
func previousSnapshot(k paxos.Kept) paxos.Slot { return min(k.Previous, k.Last) }

// limitForSlowest returns the last slot to truncate, which is at most limit. It keeps up to paxos.Kept.Spare bytes of
// log for the slowest learner, unless disk space is short. After a short outage, that learner then needs no snapshot
// transfer. After a long outage, it needs the newest slots to continue from the snapshot that it fetches.
func (t *truncation) limitForSlowest(limit paxos.Slot, c *paxos.Configuration, log *voteLog) paxos.Slot {
	last, spareBytes := limit, paxos.Number(0)
	for _, id := range c.Learners {
		last, spareBytes = min(last, previousSnapshot(t.snapshots[id])), max(spareBytes, t.snapshots[id].Spare)
	}
	if spareBytes == 0 || t.space.Short || t.space.Truncate || t.space.Full {
		return limit
	}
	size := log.bytes + slotBytes*len(log.slots)
	for _, slot := range log.slots {
		if slot > limit || paxos.Number(size) <= spareBytes {
			break
		}
		vote, _ := log.votes.Get(slot)
		last, size = max(last, slot), size-vote.size-slotBytes
	}
	return last
}

// handleKept truncates what a learner's snapshots allow. If room is short, it asks that learner for early snapshots,
// with a Nack for the reason DiskFull. at is the slot of the learner's configuration. handleKept ignores a learner
// whose configuration differs from the acceptor's, because that learner may be leaving.
func (a *Acceptor) handleKept(from paxos.NodeID, at paxos.Slot, m paxos.Kept) {
	c := a.known.Configuration
	if !a.canVote() || m.Store == 0 || at != a.known.At() || !slices.Contains(c.Learners, from) {
		return
	}
	if !a.truncation.recordReport(from, m, a.tick) {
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
		Position: a.position + 1, History: a.history.stored.For(0)})
	a.emit(paxos.Event{Kind: paxos.EventTruncated, Slot: a.log.floor})
}
