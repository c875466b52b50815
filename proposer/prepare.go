package proposer

import (
	"math"

	"paxos/paxos"
)

// These handlers run phase 1, whose rules are in phase1.go. An acceptor's promise reports its votes, and may be too
// large for one message. So the proposer asks each acceptor's disk for its report page by page (see preparation).

// campaign starts phase 1 with a new ballot of configuration c, for all slots from the chosen watermark on.
func (p *Proposer) campaign(c *paxos.Configuration) {
	number := p.election.begin(p.ballot.Number, p.tick)
	p.ballot = paxos.Ballot{Config: c.Number, Number: number, Proposer: p.cfg.Node, Start: p.cfg.Start}
	p.phase, p.voters = Preparing, c
	p.proposals.Chosen = max(p.proposals.Chosen, p.adoption.At()+1) // slots up to the last change of members are chosen
	p.emit(paxos.Event{Kind: paxos.EventCampaign, Ballot: p.ballot, Slot: p.proposals.Chosen})
	p.beginPhase1(p.proposals.Chosen, 0)
}

// beginPhase1 starts phase 1 of the current ballot for the slots in [first, limit). A limit of 0 means no limit.
func (p *Proposer) beginPhase1(first, limit paxos.Slot) {
	p.phase1 = newPreparation(p.ballot, p.voters, first, limit)
	p.phase1.lastProgress = p.tick
	p.sendPrepares()
}

// sendPrepares is phase 1a. It asks each disk with an incomplete report for its next page.
func (p *Proposer) sendPrepares() {
	prep := p.phase1
	prep.lastSent = p.tick
	for _, disk := range prep.disks {
		if !prep.isComplete(disk) && !p.flow.awaitsAnswer(prep.reports[disk].request, p.tick) {
			p.requestPage(disk)
		}
	}
	p.emit(paxos.Event{Kind: paxos.EventPrepare, Ballot: p.ballot, Slot: prep.first})
}

func (p *Proposer) requestPage(disk paxos.StoreOf) {
	r := p.phase1.reports[disk]
	r.request = p.cfg.Links.NewRequest(disk.Acceptor, p.tick)
	p.send(disk.Acceptor, paxos.Prepare{Ballot: p.ballot, First: r.next})
}

// handlePromise handles one page of phase 1b.
func (p *Proposer) handlePromise(from paxos.NodeID, m paxos.Promise) {
	disk := paxos.StoreOf{Acceptor: from, Store: m.Store}
	if p.noteHistory(disk, m.History); !p.messageCounts(disk, m.Life) || p.phase1 == nil ||
		!p.phase1.isNextPage(disk, &m) {
		return
	}
	p.noteAlive(disk)
	prep := p.phase1
	if prep.add(disk, m, p.tick); !prep.isComplete(disk) {
		p.requestPage(disk)
		return
	}
	p.emit(paxos.Event{Kind: paxos.EventPromise, Peer: from, Ballot: m.Ballot, Slot: prep.first,
		Count: len(prep.promises.highest)})
	switch {
	case !prep.promises.HasQuorum(prep.isQuorum):
	case p.phase == Preparing:
		p.becomeLeader()
	default: // the leader has repeated phase 1 for a learner
		p.repeatChosen()
	}
}

// becomeLeader ends the phase 1 of an election, and begins phase 2 with the values that phase 1 has dictated.
func (p *Proposer) becomeLeader() {
	prep := p.phase1
	// Slots that are known to be chosen must not be filled with no-ops (docs/design/protocol.md, Many slots).
	first := max(prep.first, prep.floor, prep.chosen)
	p.stats.noteElection(p.lead, p.tick)
	p.phase, p.phase1, p.lead = Leading, nil,
		newLeadership(first, max(prep.time, p.adoption.Configuration.Time), p.tick)
	for _, disk := range prep.config.Disks {
		// If the phase 2 quorum (Write) is larger than the phase 1 quorum (Read), the leader also needs disks that
		// have not promised yet. Give those disks an election timeout to answer.
		if prep.isComplete(disk) || prep.config.Write > prep.config.Read {
			p.lead.lastHeard[disk] = p.tick
		}
	}
	noop := p.newValue(nil)
	p.proposals.Chosen = first
	p.proposals.Begin(p.ballot, prep.promises.Dictated(first, gapValue(noop)))
	if prep.previousConfig != nil {
		// The new configuration begins here: the old one has chosen nothing from this slot on, and never will.
		noop.Began = prep.config.Number
	}
	// After a restart, our quorum may consist of old copies of disks. A no-op then makes our log differ visibly from
	// the lost one at once (see paxos.History). Otherwise a learner that starts later would spread the lost slots to
	// the other learners, and our first command would conflict with them all.
	if afterRestart := p.election.win(); afterRestart || prep.previousConfig != nil {
		p.proposals.Append(noop)
	}
	p.emit(paxos.Event{Kind: paxos.EventElected, Ballot: p.ballot, Slot: first, Count: int(p.proposals.Next - first)})
	p.sendHeartbeat()
}

// tickPreparing gives up a campaign that has made no progress for an election timeout, unless it still waits for an
// acceptor that is slow but reachable. Otherwise it repeats the campaign's requests.
func (p *Proposer) tickPreparing() {
	p.awaitPages()
	prep := p.phase1
	isLate := func(disk paxos.StoreOf, _ *report) bool {
		return p.flow.isSlowButReachable(disk.Acceptor, prep.lastProgress, p.tick)
	}
	switch {
	case p.tick-prep.lastProgress >= p.cfg.ElectionTicks && !prep.anyIncomplete(isLate):
		p.stepDown(paxos.NoQuorum)
	case p.tick-prep.lastSent >= p.cfg.ResendTicks:
		p.sendPrepares()
	}
}

// slotPastEnd is so high that no acceptor has anything to report from it on.
const slotPastEnd = math.MaxInt64

// awaitPages counts a page that is arriving over a slow link as progress. Meanwhile a candidate asks the acceptors for
// empty pages, so that they do not report a missing leader.
func (p *Proposer) awaitPages() {
	prep := p.phase1
	if !prep.anyIncomplete(func(_ paxos.StoreOf, r *report) bool { return p.flow.isArriving(r.request, p.tick) }) {
		return
	}
	if prep.lastProgress = p.tick; p.phase == Preparing && p.tick%p.cfg.HeartbeatTicks == 0 {
		for _, disk := range prep.disks {
			p.send(disk.Acceptor, paxos.Prepare{Ballot: p.ballot, First: slotPastEnd})
		}
	}
}
