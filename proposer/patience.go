package proposer

import "paxos/paxos"

// patience is the range of the first wait. Silence is noticed by one after the
// other; a closed port by all at once, and so the wait, however short, is what
// keeps them apart.
func (p *Proposer) patience() int {
	c := p.inForce()
	gone := c.Count(func(disk paxos.StoreOf) bool {
		s, ok := p.current(disk)
		return ok && s.Silent == paxos.NobodyListens
	})
	if gone >= c.Lead() {
		return max(2, p.cfg.ElectionTicks/8)
	}
	return max(1, p.cfg.ElectionTicks/2)
}
