package proposer

import (
	"maps"
	"slices"

	"paxos/paxos"
)

// stopping counts down while a leader drains before it ends.
type stopping struct {
	ticks     int
	successor paxos.NodeID
	done      bool
}

// stepDown ends an attempt or a lead. What waits is refused for certain; what
// is in the air may still be chosen by whoever leads next.
func (p *Proposer) stepDown(why paxos.Reason) {
	led := p.phase == Leading || p.moving != nil
	if led {
		p.lastAnswering, p.since = p.answering(), p.tick
	}
	p.phase, p.asking, p.moving, p.wait, p.asked = Following, nil, nil, -1, 0
	if !led {
		p.failures++
	}
	p.event(paxos.Event{Kind: paxos.EventSteppedDown, Ballot: p.ballot, Reason: why})
	if !led {
		return
	}
	p.surveys = map[paxos.StoreOf]surveyed{}
	p.abandonFlight()
	if why != paxos.NoQuorum {
		why = paxos.NotLeading
	}
	certain := refusals{}
	commands, waiters := p.queue.take(p.queue.len(), 1<<62)
	for i := range commands {
		certain.add(&p.queue, waiters[i], commands[i].Name())
		p.queue.forget(commands[i].Name())
	}
	p.refuseAll(certain, why, false)
}

// abandonFlight gives up all that belongs to the ballot. What is in the air is told to be uncertain.
func (p *Proposer) abandonFlight() {
	uncertain := refusals{}
	for _, slot := range sortedKeys(p.flight) {
		f := p.flight[slot]
		for i, w := range f.waiters {
			uncertain.add(&p.queue, w, f.value.Commands[i].Name())
		}
		p.land(slot, f)
	}
	p.refuseAll(uncertain, paxos.SteppedDown, true)
	p.again, p.wishes = nil, nil
}

// refusals are the commands that each waiter is to be refused.
type refusals map[waiter][]paxos.CommandName

// add adds a command for its first waiter, and for those who asked for it again.
func (r refusals) add(q *queue, first waiter, name paxos.CommandName) {
	for _, w := range append([]waiter{first}, q.resent(name)...) {
		r[w] = append(r[w], name)
	}
}

func (p *Proposer) refuseAll(r refusals, why paxos.Reason, uncertain bool) {
	for _, w := range slices.SortedFunc(maps.Keys(r), compareWaiters) {
		p.refuse(w, r[w], why, uncertain)
	}
}

// Stop begins to hand over: no more commands are admitted, what is under way
// is finished for at most the given ticks, then the successor ("" for none) is
// asked to stand without waiting.
func (p *Proposer) Stop(successor paxos.NodeID, ticks int) paxos.Effects {
	if p.stopping == nil {
		p.stopping = &stopping{ticks: ticks, successor: successor}
	}
	return p.effects()
}

// Stopped reports whether nothing is left to do after Stop.
func (p *Proposer) Stopped() bool {
	return p.stopping != nil && (p.stopping.done || p.phase != Leading && p.moving == nil)
}

func (p *Proposer) tickStopping() {
	if p.stopping == nil || p.stopping.done {
		return
	}
	p.stopping.ticks--
	if p.stopping.ticks > 0 && (p.queue.len() > 0 || len(p.flight) > 0) {
		return
	}
	p.stopping.done = true
	if p.stopping.successor != "" {
		p.send(p.stopping.successor, paxos.Handover{Ballot: p.ballot})
	}
	p.stepDown(paxos.Stopping)
}
