package acceptor

import (
	"cmp"
	"slices"

	"paxos/paxos"
)

// snapshotKept notes which snapshots a learner of the configuration has. A
// learner with a new disk says so by what it reports: it takes back what the
// lost disk had, and a late report of the lost one counts no more. Nor does
// one of a learner that knows another configuration: it may be leaving.
func (a *Acceptor) snapshotKept(from paxos.NodeID, at paxos.Slot, m paxos.Kept) {
	if !a.votesHere() || m.Store == 0 || at != a.known.At() || !slices.Contains(a.known.Configuration.Learners, from) {
		return
	}
	if a.replaced[m.Store] {
		return
	}
	if old, had := a.learnerDisks[from]; had && old != m.Store {
		a.replaced[old] = true
	}
	a.kept[from], a.learnerDisks[from] = m, m.Store
	a.raiseFloor()
	a.askForSnapshots(from)
}

// askForSnapshots tells a learner that the disk is short of room, and that what
// this acceptor may truncate ends at the learner's previous snapshot: newer ones
// are needed before they are due. While the floor waits for another learner,
// this one is not asked: it would write snapshots in vain.
func (a *Acceptor) askForSnapshots(from paxos.NodeID) {
	if !a.space.Truncate {
		return
	}
	if slot, enough := a.truncatable(); enough && previousOf(a.kept[from]) <= slot {
		a.send(from, paxos.Nack{Reason: paxos.DiskFull, Promise: a.promise, Floor: a.floor})
	}
}

// raiseFloor truncates what enough learners hold on disk. What counts is each
// one's snapshot before the last: if the last turns out to be damaged, the log
// still reaches back to the other (docs/protocol.md, Truncation). Slots in a
// snapshot are chosen; of those that this acceptor has not heard of it says
// nothing.
func (a *Acceptor) raiseFloor() {
	slot, enough := a.truncatable()
	floor := min(slot, a.highest) + 1
	if !enough || floor < a.floor+paxos.Slot(max(1, a.cfg.TruncateSlots)) {
		return
	}
	a.truncate(floor, a.time)
	a.chosen = max(a.chosen, floor)
	a.persist(paxos.FloorRecord{Floor: a.floor, Time: a.time, Promise: a.promise, Position: a.position + 1})
	a.event(paxos.Event{Kind: paxos.EventTruncated, Slot: a.floor})
}

// truncatable is the last slot that enough learners have in the snapshot that
// counts; false if too few have reported any.
func (a *Acceptor) truncatable() (paxos.Slot, bool) {
	need := min(a.cfg.Snapshots, len(a.known.Configuration.Learners))
	if need < 1 || len(a.kept) < need {
		return 0, false
	}
	var previous []paxos.Slot
	for _, k := range a.kept {
		previous = append(previous, previousOf(k))
	}
	slices.SortFunc(previous, func(x, y paxos.Slot) int { return cmp.Compare(y, x) })
	return previous[need-1], true
}

func previousOf(k paxos.Kept) paxos.Slot { return min(k.Previous, k.Last) }

// truncate forgets the values of all slots below floor.
func (a *Acceptor) truncate(floor paxos.Slot, time paxos.LogTime) {
	n, _ := slices.BinarySearch(a.slots, floor)
	for _, s := range a.slots[:n] {
		v := a.accepted[s]
		a.shelving.drop(&v)
		delete(a.accepted, s)
	}
	a.slots = slices.Clone(a.slots[n:])
	a.floor = max(a.floor, floor)
	a.time = max(a.time, time)
}
