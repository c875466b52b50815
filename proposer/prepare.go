package proposer

import (
	"math"

	"paxos/paxos"
)

// These handlers run phase 1, whose rules are in phase1.go.

// campaign starts phase 1 with a new ballot of configuration c, for all slots from the chosen watermark on.
func (p *Proposer) campaign(c *paxos.Configuration) {
	number := p.election.begin(p.ballot.Number, p.tick)
	p.ballot = paxos.Ballot{Config: c.Number, Number: number, Proposer: p.cfg.Node, Start: p.cfg.Start}
	p.phase, p.voters = Preparing, c
	p.proposals.Chosen = max(p.proposals.Chosen, p.adoption.At()+1) // all slots up to a configuration's At are chosen
	p.emit(paxos.Event{Kind: paxos.EventCampaign, Ballot: p.ballot, Slot: p.proposals.Chosen})
	p.beginPhase1(p.proposals.Chosen, 0)
}

func (p *Proposer) beginPhase1(first, limit paxos.Slot) {
	p.phase1 = newPreparation(p.ballot, p.voters, first, limit)
	p.phase1.lastProgress = p.tick
	p.sendPrepares()
}

// sendPrepares is phase 1a. It asks each disk with an incomplete report for its next page.
func (p *Proposer) sendPrepares() {
	c := p.phase1
	c.lastSent = p.tick
	for _, disk := range c.disks {
		if !c.isComplete(disk) && !p.flow.expects(c.reports[disk].request, p.tick) {
			p.requestPage(disk)
		}
	}
	p.emit(paxos.Event{Kind: paxos.EventPrepare, Ballot: p.ballot, Slot: c.first})
}

func (p *Proposer) requestPage(disk paxos.StoreOf) {
	r := p.phase1.reports[disk]
	r.request = p.cfg.Links.NewRequest(disk.Acceptor, p.tick)
	p.send(disk.Acceptor, paxos.Prepare{Ballot: p.ballot, First: r.next})
}

// handlePromise handles one page of phase 1b.
func (p *Proposer) handlePromise(from paxos.NodeID, m paxos.Promise) {
	disk := paxos.StoreOf{Acceptor: from, Store: m.Store}
	if p.noteHistory(disk, m.History); !p.counts(disk, m.Life) || p.phase1 == nil || !p.phase1.expects(disk, &m) {
		return
	}
	p.noteAlive(disk)
	c := p.phase1
	if c.add(disk, m, p.tick); !c.isComplete(disk) {
		p.requestPage(disk)
		return
	}
	p.emit(paxos.Event{Kind: paxos.EventPromise, Peer: from, Ballot: m.Ballot, Slot: c.first,
		Count: len(c.promises.highest)})
	switch {
	case !c.promises.HasQuorum(c.isQuorum):
	case p.phase == Preparing:
		p.becomeLeader()
	default:
		p.repeatChosen()
	}
}

// becomeLeader ends the phase 1 of an election, and begins phase 2 with the values that phase 1 has dictated.
func (p *Proposer) becomeLeader() {
	c := p.phase1
	// Slots that are known to be chosen must not be filled with no-ops (docs/design/protocol.md, Many slots).
	first := max(c.first, c.floor, c.chosen)
	p.display.noteElection(p.lead, p.tick)
	p.phase, p.phase1, p.lead = Leading, nil, newLeadership(first, max(c.time, p.adoption.Configuration.Time), p.tick)
	for _, disk := range c.own.Disks {
		// If the phase 2 quorum (Write) is larger than the phase 1 quorum (Read), the leader also needs disks that
		// have not promised yet. Give those disks an election timeout to answer.
		if c.isComplete(disk) || c.own.Write > c.own.Read {
			p.lead.lastHeard[disk] = p.tick
		}
	}
	noop := p.newValue(nil)
	p.proposals.Chosen = first
	p.proposals.Begin(p.ballot, c.promises.Dictated(first, gapValue(noop)))
	if c.before != nil {
		// The new configuration begins here: the old one has chosen nothing from this slot on, and never will.
		noop.Began = c.own.Number
	}
	// If our quorum was restored from old disks, a no-op starts the new history now (see paxos.History). Otherwise a
	// learner that starts later would spread the lost slots to the other learners, and our first command would conflict
	// with them all.
	if afterRestart := p.election.win(); afterRestart || c.before != nil {
		p.proposals.Append(noop)
	}
	p.emit(paxos.Event{Kind: paxos.EventElected, Ballot: p.ballot, Slot: first, Count: int(p.proposals.Next - first)})
	p.sendHeartbeat()
}

// tickPreparing gives up a campaign that makes no progress, and otherwise repeats its requests.
func (p *Proposer) tickPreparing() {
	p.awaitPages()
	c := p.phase1
	isLate := func(disk paxos.StoreOf, _ *report) bool {
		return p.flow.isSlowButReachable(disk.Acceptor, c.lastProgress, p.tick)
	}
	switch {
	case p.tick-c.lastProgress >= p.cfg.ElectionTicks && !c.anyIncomplete(isLate):
		p.stepDown(paxos.NoQuorum)
	case p.tick-c.lastSent >= p.cfg.ResendTicks:
		p.sendPrepares()
	}
}

// slotPastEnd is so high that no acceptor has anything to report from it on.
const slotPastEnd = math.MaxInt64

// awaitPages counts a page that is arriving over a slow link as progress. Meanwhile a candidate asks the acceptors for
// empty pages, so that they do not report a missing leader.
func (p *Proposer) awaitPages() {
	c := p.phase1
	if !c.anyIncomplete(func(_ paxos.StoreOf, r *report) bool { return p.flow.isArriving(r.request, p.tick) }) {
		return
	}
	if c.lastProgress = p.tick; p.phase == Preparing && p.tick%p.cfg.HeartbeatTicks == 0 {
		for _, disk := range c.disks {
			p.send(disk.Acceptor, paxos.Prepare{Ballot: p.ballot, First: slotPastEnd})
		}
	}
}
