package proposer

import "paxos/paxos"

// To change the acceptors is an election: the leader takes a ballot of the next configuration, prepares at the old
// disks and the new, and goes on with the new (docs/membership.md, Proposers).

// landingTicks is how long a leader that moves waits for what is in the air.
const landingTicks = 2

// move is a lead on its way to the next configuration. It puts nothing into slots, and still admits commands.
type move struct{ since int } // tick

// inForce is the configuration in which this proposer leads, or would stand now. That is the one before until the
// newest is ready: phase 1 binds the old disks, and newcomers that are not there would stop everything then.
func (p *Proposer) inForce() *paxos.Configuration {
	c := p.adopt.Configuration
	switch {
	case p.phase != Following:
		return p.voters
	case c.Since != 0 || p.ready():
		return c
	}
	return c.Before
}

// ready reports whether a configuration that has not begun can elect a leader: enough of its disks know it and answer,
// and enough of the disks before. Where Read is larger than Write, a leader may work with fewer of those.
func (p *Proposer) ready() bool {
	c := p.adopt.Configuration
	answers := func(least paxos.Slot) func(paxos.StoreOf) bool {
		return func(disk paxos.StoreOf) bool {
			k, spoke := p.knows[disk]
			return spoke && p.tick-k.tick < p.cfg.ElectionTicks && k.at >= least
		}
	}
	return c.Count(answers(c.At)) >= c.Lead() && c.Before.Count(answers(0)) >= c.Before.Lead()
}

// knowledge is the At of the configuration that a member knew when it last spoke.
type knowledge struct {
	at   paxos.Slot
	tick int
}

func (p *Proposer) noteKnows(disk paxos.StoreOf, at paxos.Slot) {
	if p.adopt.Configuration.Since == 0 {
		p.knows[disk] = knowledge{max(at, p.knows[disk].at), p.tick}
	}
}

// reconfigured follows a newer configuration. A ballot ends when a later configuration has begun.
func (p *Proposer) reconfigured() {
	c := p.adopt.Configuration
	clear(p.knows)
	if c.At > 0 {
		p.event(paxos.Event{Kind: paxos.EventConfigured, Slot: c.At, Count: int(c.Number)})
	}
	if p.phase == Following {
		return
	}
	voters := c.Of(p.ballot.Config)
	if voters == nil || voters != c && c.Since != 0 {
		p.stepDown(paxos.Preempted)
		return
	}
	p.voters = voters
	if p.phase == Leading && voters != c {
		p.beat() // the answers tell whether the newest is ready
	}
}

// move takes a leader to the newest configuration, as soon as that is ready.
func (p *Proposer) move() {
	c := p.adopt.Configuration
	if p.moving == nil {
		if p.ballot.Config == c.Number || p.stopping != nil || !p.ready() {
			return
		}
		p.moving = &move{since: p.tick}
	}
	if len(p.flight) == 0 || p.tick-p.moving.since >= landingTicks {
		p.abandonFlight()
		p.campaign(c)
	}
}

// arrived ends a move, if this election was one.
func (p *Proposer) arrived() {
	if p.moved = 0; p.moving != nil {
		p.moved, p.moving = p.tick-p.moving.since+1, nil
	}
}
