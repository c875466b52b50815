package proposer

import "paxos/paxos"

// Changing the acceptors takes an election, which this file calls a move. The leader picks a ballot of the next
// configuration, runs phase 1 on the old and new disks, and then leads with only the new disks
// (docs/design/membership.md, Proposers). A disk is an acceptor with one particular store (see paxos.StoreOf).
//
// A configuration that is in the log has "begun" once its first leader has got a marker value chosen.
// Configuration.Since is the slot of that value, or 0 before then. Configuration.At is the slot of the last change to
// the configuration, and so tells which of two is newer. Configuration.Before is the previous configuration.

// moveDrainTicks is how long a leader waits for its slots in flight before it changes configuration.
const moveDrainTicks = 2

// move is a leader's transition to the next configuration. Commands are queued but not proposed.
type move struct{ since int } // since is the tick at which the move began

// readiness records which configuration each disk knows, until the newest configuration has begun.
type readiness map[paxos.StoreOf]knownConfig

// knownConfig records how recent a disk's configuration is (Configuration.At), and when the disk last answered.
type knownConfig struct {
	configSlot paxos.Slot
	tick       int
}

func (r readiness) record(disk paxos.StoreOf, at paxos.Slot, newest *paxos.Configuration, now int) {
	if newest.Since == 0 {
		r[disk] = knownConfig{max(at, r[disk].configSlot), now}
	}
}

// isReady reports whether a leader can be elected in c, the newest configuration, which has not begun yet. Enough new
// disks must answer and know that configuration, and enough old disks must answer. Enough is Lead, the larger of each
// configuration's two quorums. Only replies after the tick since count. Even a current leader must count the old disks:
// if the read quorum is larger than the write quorum, an election needs more disks than leading does.
//
// Until c is ready, a leader of the previous configuration keeps leading, even if an acceptor has promised a ballot of
// c. An acceptor refuses a ballot whose configuration it does not know; the proposer then sends the configuration and
// retries.
func (r readiness) isReady(c *paxos.Configuration, since int) bool {
	answers := func(minAt paxos.Slot) func(paxos.StoreOf) bool {
		return func(disk paxos.StoreOf) bool {
			k, ok := r[disk]
			return ok && k.tick > since && k.configSlot >= minAt
		}
	}
	return c.Count(answers(c.At)) >= c.Lead() && c.Before.Count(answers(0)) >= c.Before.Lead()
}

func (p *Proposer) isNewestReady() bool {
	return p.readiness.isReady(p.adoption.Configuration, p.tick-p.cfg.ElectionTicks)
}

// activeConfig returns the configuration in which we lead or would campaign. We stay in the previous configuration
// until the newest is ready. A campaign in the newest could otherwise halt the cluster: it might fail for lack of new
// acceptors, and the old disks that had promised its ballot would refuse all ballots of the previous configuration.
func (p *Proposer) activeConfig() *paxos.Configuration {
	c := p.adoption.Configuration
	switch {
	case p.phase != Following:
		return p.voters
	case c.Since != 0 || p.isNewestReady():
		return c
	}
	return c.Before
}

// configChanged reacts to a newer configuration. We step down once a configuration later than our ballot's has begun.
func (p *Proposer) configChanged() {
	c := p.adoption.Configuration
	clear(p.readiness)
	if c.At > 0 {
		p.emit(paxos.Event{Kind: paxos.EventConfigured, Slot: c.At, Count: int(c.Number)})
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
		p.sendHeartbeat() // the replies show whether c is ready
	}
}

// maybeMove moves a leader to the newest configuration as soon as that is ready.
func (p *Proposer) maybeMove() {
	c := p.adoption.Configuration
	if p.lead.moving == nil {
		if p.ballot.Config == c.Number || p.stopping != nil || !p.isNewestReady() {
			return
		}
		p.lead.moving = &move{since: p.tick}
	}
	if len(p.lead.inflight) == 0 || p.tick-p.lead.moving.since >= moveDrainTicks {
		p.abandonInflight(p.lead)
		p.campaign(c)
	}
}
