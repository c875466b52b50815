package proposer

import (
	"paxos/paxos"
)

// extendMost is for how many slots a leader asks again at once.
const extendMost = 256

// collection gathers the promises of one ballot for the slots from first up to
// (not including) limit, in pages; limit 0 means all slots.
type collection struct {
	first, limit paxos.Slot
	// own is the ballot's configuration. before is the one before it, nil if that need not be asked.
	own, before *paxos.Configuration
	disks       []paxos.StoreOf // of both
	reports     map[paxos.StoreOf]*report
	best        map[paxos.Slot]paxos.Entry // highest ballot wins
	since       int                        // tick of the last progress
	sent        int
}

// report is one disk's promise, as far as its pages have come.
type report struct {
	next     paxos.Slot // where the next page begins
	complete bool
	floor    paxos.Slot
	chosen   paxos.Slot
	time     paxos.LogTime
}

// collect begins phase 1 of the own ballot. Below the slot in which its configuration has begun, a value may have been
// chosen under the one before: then both are asked (docs/membership.md, The rule).
func (p *Proposer) collect(first, limit paxos.Slot) *collection {
	c := &collection{first: first, limit: limit, since: p.tick, own: p.voters, disks: p.voters.Disks,
		reports: map[paxos.StoreOf]*report{}, best: map[paxos.Slot]paxos.Entry{}}
	if !c.own.BegunBy(first) {
		c.before, c.disks = c.own.Before, c.own.ListedDisks()
	}
	for _, disk := range c.disks {
		c.reports[disk] = &report{next: first}
	}
	return c
}

// prepare asks, or asks again, every acceptor for the page that is missing.
func (p *Proposer) prepare() {
	p.asking.sent = p.tick
	for _, disk := range p.asking.disks {
		if r := p.asking.reports[disk]; !r.complete {
			p.send(disk.Acceptor, paxos.Prepare{Ballot: p.ballot, First: r.next})
		}
	}
	p.event(paxos.Event{Kind: paxos.EventPrepare, Ballot: p.ballot, Slot: p.asking.first})
}

// promise takes one page of phase 1b. Pages count only in order and only for
// the ballot that asked, so that a report is one acceptor's state after its
// promise; of a second asking in one ballot a page may be an earlier one's, which
// extend takes into account.
func (p *Proposer) promise(from paxos.NodeID, m paxos.Promise) {
	disk := paxos.StoreOf{Acceptor: from, Store: m.Store}
	if !p.counts(disk, m.Life) || p.asking == nil || m.Ballot != p.ballot {
		return
	}
	r := p.asking.reports[disk]
	if r == nil || r.complete || m.First != r.next || (m.More && m.Next <= m.First) {
		return
	}
	if p.phase == Leading {
		p.heard[disk] = p.tick
	}
	p.heardOf(from)
	p.asking.since = p.tick
	r.floor, r.chosen, r.time = max(r.floor, m.Floor), max(r.chosen, m.Chosen), max(r.time, m.Time)
	r.next = m.Next
	limit := p.asking.limit
	for _, e := range m.Entries {
		if limit != 0 && e.Slot >= limit {
			continue
		}
		// The value rule: of what was accepted in a slot, the highest ballot's
		// may have been chosen (Paxos Made Simple, section 2.2, P2c).
		if old, ok := p.asking.best[e.Slot]; !ok || old.Ballot.Less(e.Ballot) {
			p.asking.best[e.Slot] = e
		}
	}
	r.complete = !m.More || (limit != 0 && m.Next >= limit)
	if !r.complete {
		p.send(from, paxos.Prepare{Ballot: p.ballot, First: r.next})
		return
	}
	p.event(paxos.Event{Kind: paxos.EventPromise, Peer: from, Ballot: m.Ballot, Slot: p.asking.first, Count: len(p.asking.best)})
	if p.asking.enough() {
		p.collected()
	}
}

// enough reports whether phase 1 is over. Of the configuration before so many must have promised that it can neither
// choose a value nor answer a read any more.
func (c *collection) enough() bool {
	complete := func(disk paxos.StoreOf) bool { return c.reports[disk].complete }
	return c.own.Count(complete) >= int(c.own.Read) && (c.before == nil || c.before.Count(complete) >= c.before.Lead())
}

// collected ends phase 1: a quorum's reports are complete.
func (p *Proposer) collected() {
	c := p.asking
	p.asking = nil
	var floor, chosen paxos.Slot
	time := p.adopt.Configuration.Time
	for _, r := range c.reports {
		// A page of an incomplete report is as good a fact as any other.
		floor, chosen, time = max(floor, r.floor), max(chosen, r.chosen), max(time, r.time)
	}
	if c.limit != 0 {
		p.extend(c, floor)
		return
	}
	// Below the floor and the watermark everything is chosen; nothing may be
	// proposed there, no no-op either (docs/protocol.md, Many slots).
	p.chosen = max(c.first, floor, chosen)
	p.lead(c, time)
}

// lead begins to lead: what may have been chosen is proposed again, gaps are
// filled with no-ops, and everything above is new.
func (p *Proposer) lead(c *collection, time paxos.LogTime) {
	p.phase, p.failures = Leading, 0
	p.flight, p.bytes, p.airborne = map[paxos.Slot]*flying{}, 0, 0
	p.heard, p.full = map[paxos.StoreOf]int{}, map[paxos.StoreOf]bool{}
	for _, disk := range c.own.Disks {
		// With a Write quorum that is larger than Read, the others have an election timeout to answer.
		if c.reports[disk].complete || c.own.Write > c.own.Read {
			p.heard[disk] = p.tick
		}
	}
	p.lastTime, p.timeBase, p.timeTick = time, time, p.tick
	p.next, p.led, p.finishAgain = p.chosen, p.chosen, 0
	p.again = nil
	for _, slot := range sortedKeys(c.best) {
		if slot < p.led {
			continue
		}
		for ; p.next < slot; p.next++ {
			p.again = append(p.again, paxos.Proposal{Slot: p.next, Value: paxos.Value{Time: p.now()}})
		}
		p.again = append(p.again, paxos.Proposal{Slot: slot, Value: c.best[slot].Value})
		p.next = slot + 1
	}
	if c.before != nil {
		// Nobody has accepted anything here or above, and the old disks will not: Began is true of this slot.
		p.again = append(p.again, paxos.Proposal{Slot: p.next, Value: paxos.Value{Time: p.now(), Began: c.own.Number}})
		p.next++
	}
	p.arrived()
	p.event(paxos.Event{Kind: paxos.EventElected, Ballot: p.ballot, Slot: p.led, Count: len(p.again)})
	p.beat()
}

// extend ends the second asking of a leader, for slots below its chosen
// watermark. They were chosen, so every quorum holds them, or truncated them.
func (p *Proposer) extend(c *collection, floor paxos.Slot) {
	var lower []paxos.Proposal
	for slot := max(c.first, floor); slot < c.limit; slot++ {
		e, ok := c.best[slot]
		if slot >= p.led && (!ok || e.Ballot != p.ballot) {
			// A page that is late, of an asking before this slot was proposed: what
			// it tells is no longer so. Who still misses the slot asks again.
			continue
		}
		if !ok {
			p.broken("slot %d is below the chosen watermark %d, and a quorum holds no value for it", slot, p.chosen)
			return
		}
		lower = append(lower, paxos.Proposal{Slot: slot, Value: e.Value})
	}
	p.again = append(lower, p.again...)
}
