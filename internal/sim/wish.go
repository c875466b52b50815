package sim

import (
	"slices"
	"time"

	"paxos/paxos"
)

// wished is a learner's request that the leader finish slots, and how often other learners were served since.
type wished struct {
	by     paxos.NodeID
	under  paxos.Ballot
	first  paxos.Slot
	passed int
}

// hearsWishes notes the requests in a proposer's inbox that it must not forget, because it leads and the slots are
// chosen.
func (p *process) hearsWishes() {
	for i := range p.inbox {
		e := &p.inbox[i].Envelope
		m, ok := e.Message.(paxos.Finish)
		if !ok || p.proposer == nil || p.role.Header().Check(*e) != nil {
			continue
		}
		s := p.proposer.Status()
		if !s.Leading || m.First < 1 || m.First >= min(m.Next, s.Chosen) {
			continue
		}
		at := slices.IndexFunc(p.wishes, func(w wished) bool { return w.by == e.From && w.under == s.Ballot })
		if at < 0 {
			at = len(p.wishes)
			p.wishes = append(p.wishes, wished{by: e.From, under: s.Ballot})
		}
		p.wishes[at].first = m.First
	}
}

// Turned implements node.Meter. It checks that, while a leader finishes slots for one learner, no other learner waits
// for more than a turn or two of each.
func (p *process) Turned(_ time.Time, _ int, events []paxos.Event) {
	w := p.world
	if len(events) > 0 {
		p.quiet = 0
	}
	for _, e := range events {
		if e.Kind != paxos.EventFinish || p.proposer == nil {
			continue
		}
		p.wishes = slices.DeleteFunc(p.wishes, func(old wished) bool {
			return old.under != e.Ballot || old.first == e.Slot || old.first < p.proposer.Known().Configuration.Lowest()
		})
		for i := range p.wishes {
			left := &p.wishes[i]
			if left.passed++; left.passed == 2*w.scenario.Learners+1 {
				w.object("turn", p.host.id, left.first, "%s waits for slots to be finished from here on, and %d times others had their turn", left.by, left.passed)
			}
		}
	}
}
