package sim

import (
	"slices"
	"time"

	"paxos/paxos"
)

// This file checks that a simulated leader treats learners fairly. World.object records a violation, which ends the
// run.

// finishRequest is a learner's pending paxos.Finish, which asks the leader to complete the slots from first on. skipped
// counts how often the leader has served other requests since.
type finishRequest struct {
	learner paxos.NodeID
	ballot  paxos.Ballot
	first   paxos.Slot
	skipped int
}

// recordFinishRequests records the Finish messages in a proposer's inbox that the proposer must serve, because it leads
// and the slots are chosen.
func (p *process) recordFinishRequests() {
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
		at := slices.IndexFunc(p.finishRequests,
			func(w finishRequest) bool { return w.learner == e.From && w.ballot == s.Ballot })
		if at < 0 {
			at = len(p.finishRequests)
			p.finishRequests = append(p.finishRequests, finishRequest{learner: e.From, ballot: s.Ballot})
		}
		p.finishRequests[at].first = m.First
	}
}

// Turned implements node.Meter, and is called with the events of each turn of the loop. It checks that a leader serves
// Finish requests fairly: no request may wait while the leader serves more than two requests per learner. A request is
// dropped when it is served, when the ballot changes, or when its slot lies before the oldest listed configuration.
func (p *process) Turned(_ time.Time, _ int, events []paxos.Event) {
	w := p.world
	if len(events) > 0 {
		p.idleTicks = 0
	}
	for _, e := range events {
		if e.Kind != paxos.EventFinish || p.proposer == nil {
			continue
		}
		p.finishRequests = slices.DeleteFunc(p.finishRequests, func(old finishRequest) bool {
			return old.ballot != e.Ballot || old.first == e.Slot ||
				old.first < p.proposer.Known().Configuration.Lowest()
		})
		for i := range p.finishRequests {
			waiting := &p.finishRequests[i]
			if waiting.skipped++; waiting.skipped == 2*w.scenario.Learners+1 {
				w.object("turn", p.host.id, waiting.first,
					"%s waits for slots to be finished from here on, and %d times others had their turn",
					waiting.learner, waiting.skipped)
			}
		}
	}
}
