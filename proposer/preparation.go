package proposer

import "paxos/paxos"

// preparation runs one phase 1 for the slots in [first, limit). It asks for the promises page by page, and knows whose
// promises are needed while the members change. An election has limit 0, which means no limit.
type preparation struct {
	promises     *Promises
	first, limit paxos.Slot
	// own is the ballot's configuration. before is the previous one, or nil if it need not promise.
	own, before  *paxos.Configuration
	disks        []paxos.StoreOf // of both configurations
	reports      map[paxos.StoreOf]*report
	lastProgress int // tick
	lastSent     int // tick

	// These are the highest values in any page, and are valid even if that disk's report stays incomplete. Slots below
	// a floor or a chosen watermark are chosen, even if no report shows their values.
	floor, chosen paxos.Slot
	time          paxos.LogTime
}

// report tracks one disk's promise, which arrives in pages.
type report struct {
	next    paxos.Slot    // the first slot of the next page
	request paxos.Request // for that page
}

// newPreparation begins phase 1 of a ballot that belongs to the configuration own. The previous configuration may have
// chosen slots before own began. For those slots, both configurations must promise (docs/design/membership.md, The
// rule).
func newPreparation(b paxos.Ballot, own *paxos.Configuration, first, limit paxos.Slot) *preparation {
	c := &preparation{promises: NewPromises(b), first: first, limit: limit, own: own, disks: own.Disks,
		reports: map[paxos.StoreOf]*report{}}
	if !own.BegunBy(first) {
		c.before, c.disks = own.Before, own.ListedDisks()
	}
	for _, disk := range c.disks {
		c.reports[disk] = &report{next: first}
	}
	return c
}

func (c *preparation) isComplete(disk paxos.StoreOf) bool { return c.promises.promised[disk] }

// expects reports whether m is the next page of a disk's report. All pages of a report then show the acceptor's state
// after its promise.
//
// A leader repeats phase 1, with the same ballot, when a learner asks it to finish slots (paxos.Finish). A page may
// then be a late reply to an earlier Prepare, and lack values proposed since. chosenValues skips those slots.
func (c *preparation) expects(disk paxos.StoreOf, m *paxos.Promise) bool {
	r := c.reports[disk]
	return c.promises.IsFor(m.Ballot) && r != nil && !c.isComplete(disk) && m.First == r.next &&
		(!m.More || m.Next > m.First)
}

// add adds a page for which expects has returned true.
func (c *preparation) add(disk paxos.StoreOf, m paxos.Promise, now int) {
	c.lastProgress, c.reports[disk].next = now, m.Next
	c.floor, c.chosen, c.time = max(c.floor, m.Floor), max(c.chosen, m.Chosen, m.History.End()), max(c.time, m.Time)
	if c.limit == 0 {
		c.promises.Add(disk, m)
	} else {
		c.addBelowLimit(disk, m)
	}
}

// isQuorum is the paxos.Quorum of phase 1: a read quorum. If the previous configuration takes part, enough of its disks
// must also promise, so that the other disks are too few to choose a value or to serve a read.
func (c *preparation) isQuorum(voters paxos.Voters) bool {
	has := func(disk paxos.StoreOf) bool { return voters[disk] }
	return c.own.Count(has) >= int(c.own.Read) && (c.before == nil || c.before.Count(has) >= c.before.Lead())
}

// anyIncomplete reports whether any disk with an incomplete report meets a condition.
func (c *preparation) anyIncomplete(meets func(paxos.StoreOf, *report) bool) bool {
	for _, disk := range c.disks {
		if !c.isComplete(disk) && meets(disk, c.reports[disk]) {
			return true
		}
	}
	return false
}
