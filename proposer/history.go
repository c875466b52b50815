package proposer

import (
	"slices"

	"paxos/paxos"
)

// After old copies of disks were put back, one acceptor may hold another log than the others. Its watermark, floor and
// votes would mix the two logs, so a proposer does not count it (docs/design/protocol.md, Histories).

// noteHistory records a disk's history. If that puts a disk in dispute, we forget what that disk may have told us.
func (p *Proposer) noteHistory(disk paxos.StoreOf, h *paxos.History) {
	if !p.adopt.IsVoter(disk.Acceptor, disk.Store) {
		return
	}
	p.histories[disk] = h
	c, before := p.adopt.Configuration, p.disputed
	p.disputed = nil
	for _, disk := range c.ListedDisks() {
		if !p.histories.Dispute(c, p.histories[disk]) {
			continue
		}
		p.disputed = append(p.disputed, disk)
		if !slices.Contains(before, disk) {
			if p.phase != Following {
				p.stepDown(paxos.Cloned)
			}
			p.chosen = 1
			clear(p.surveys)
		}
	}
}

func (p *Proposer) isDisputed(id paxos.NodeID) bool {
	return slices.ContainsFunc(p.disputed, func(disk paxos.StoreOf) bool { return disk.Acceptor == id })
}

// newValue returns a value for the end of the log.
func (p *Proposer) newValue(commands []paxos.Command) paxos.Value {
	if p.author == 0 && p.cfg.Version != nil && p.cfg.Version() >= paxos.HistoryVersion {
		p.author = p.ballot.Author()
	}
	return paxos.Value{Time: p.now(), Commands: commands, Author: p.author}
}

// gapValue returns a no-op for a gap between the values of earlier leaders. It has an author of its own, because
// acceptors assume that nothing interrupts the era of Ballot.Author below our watermark.
func (p *Proposer) gapValue() paxos.Value {
	v := p.newValue(nil)
	v.Author &^= 1
	return v
}
