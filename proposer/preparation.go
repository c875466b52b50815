package proposer

import "paxos/paxos"

// preparation runs one phase 1 for the slots in [first, limit). It asks for the promises page by page, and knows whose
// promises are needed while the members change. An election has limit 0, which means no limit.
type preparation struct {
	promises     *Promises
	first, limit paxos.Slot
	// config is the ballot's configuration. previousConfig is the one before, or nil if it need not promise.
	config, previousConfig *paxos.Configuration
	disks                  []paxos.StoreOf // the disks of both configurations
	reports                map[paxos.StoreOf]*report
	lastProgress           int // the tick at which the last page arrived
	lastSent               int // the tick at which a Prepare was last sent

	// floor, chosen and time are the highest floor, chosen watermark and log time in any page. They are valid even if
	// that disk's report stays incomplete. Slots below a floor or a chosen watermark are chosen, even if no report
	// shows their values.
	floor, chosen paxos.Slot
	time          paxos.LogTime
}

// report tracks one disk's promise, which arrives in pages.
type report struct {
	next    paxos.Slot    // the first slot of the next page
	request paxos.Request // the Prepare that asked for that page
}

// newPreparation begins phase 1 of a ballot that belongs to the configuration own. The previous configuration may have
// chosen slots before own took over. For those slots, both configurations must promise (docs/design/membership.md, The
// rule). That also holds when a leader repeats phase 1 for old slots.
func newPreparation(b paxos.Ballot, own *paxos.Configuration, first, limit paxos.Slot) *preparation {
	prep := &preparation{promises: NewPromises(b), first: first, limit: limit, config: own, disks: own.Disks,
		reports: map[paxos.StoreOf]*report{}}
	if !own.BegunBy(first) {
		prep.previousConfig, prep.disks = own.Before, own.ListedDisks()
	}
	for _, disk := range prep.disks {
		prep.reports[disk] = &report{next: first}
	}
	return prep
}

func (prep *preparation) isComplete(disk paxos.StoreOf) bool { return prep.promises.promised[disk] }

// isNextPage reports whether m is the next page of a disk's report. All pages of a report then show the acceptor's
// state after its promise.
//
// A leader repeats phase 1, with the same ballot, when a learner asks it to finish slots (paxos.Finish). A page may
// then be a late reply to an earlier Prepare, and lack values proposed since. chosenValues skips those slots.
func (prep *preparation) isNextPage(disk paxos.StoreOf, m *paxos.Promise) bool {
	r := prep.reports[disk]
	return prep.promises.IsFor(m.Ballot) && r != nil && !prep.isComplete(disk) && m.First == r.next &&
		(!m.More || m.Next > m.First)
}

// add adds a page for which isNextPage has returned true.
func (prep *preparation) add(disk paxos.StoreOf, m paxos.Promise, now int) {
	prep.lastProgress, prep.reports[disk].next = now, m.Next
	prep.floor, prep.chosen, prep.time = max(prep.floor, m.Floor), max(prep.chosen, m.Chosen, m.History.End()),
		max(prep.time, m.Time)
	if prep.limit == 0 {
		prep.promises.Add(disk, m)
	} else {
		prep.addBelowLimit(disk, m)
	}
}

// isQuorum is the paxos.Quorum of phase 1: a read quorum. If the previous configuration takes part, the larger of its
// two quorums (Lead) must also promise, so that its other disks are too few to choose a value or to serve a read.
func (prep *preparation) isQuorum(voters paxos.Voters) bool {
	has := func(disk paxos.StoreOf) bool { return voters[disk] }
	return prep.config.Count(has) >= int(prep.config.Read) &&
		(prep.previousConfig == nil || prep.previousConfig.Count(has) >= prep.previousConfig.Lead())
}

// anyIncomplete reports whether any disk with an incomplete report meets a condition.
func (prep *preparation) anyIncomplete(meets func(paxos.StoreOf, *report) bool) bool {
	for _, disk := range prep.disks {
		if !prep.isComplete(disk) && meets(disk, prep.reports[disk]) {
			return true
		}
	}
	return false
}
