package proposer

import "paxos/paxos"

// resend sends again what is in the air for long, to those that did not answer.
func (p *Proposer) resend() {
	for _, slot := range sortedKeys(p.flight) {
		f := p.flight[slot]
		if p.tick-f.sent < p.delays.Wait(f.copies) {
			continue
		}
		f.sent = p.tick
		f.copies++
		for _, disk := range p.voters.Disks {
			if !f.votes[disk] {
				p.send(disk.Acceptor, paxos.Accept{Ballot: p.ballot, Chosen: p.chosen,
					Proposals: []paxos.Proposal{{Slot: slot, Value: f.value}}})
			}
		}
	}
}
