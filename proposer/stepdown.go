package proposer

import (
	"maps"
	"slices"

	"paxos/paxos"
)

// shutdown is the state of a proposer after Stop or Hold. Both refuse new commands, and let a leader finish its pending
// ones before it steps down. A Hold ends by itself, and a Stop is final.
type shutdown struct {
	drainTicksLeft int // the ticks left for finishing pending commands
	successor      paxos.NodeID
	done           bool
	holdUntil      int // the tick at which a Hold ends; 0 after Stop
}

// isHold reports whether the shutdown ends by itself. s may be nil.
func (s *shutdown) isHold() bool { return s != nil && s.holdUntil != 0 }

// heldTicks returns how long a Hold still lasts. s may be nil.
func (s *shutdown) heldTicks(now int) int {
	if !s.isHold() {
		return 0
	}
	return max(s.holdUntil-now, 0)
}

// tick counts a leader's tick, and reports whether it is time to step down. s may be nil.
func (s *shutdown) tick(hasWork bool) bool {
	if s == nil || s.done {
		return false
	}
	s.drainTicksLeft--
	s.done = s.drainTicksLeft <= 0 || !hasWork
	return s.done
}

// stepDown returns a candidate or leader to Following. Queued commands are refused as not applied.
// Commands in flight are refused as uncertain, because the next leader may still get them chosen.
func (p *Proposer) stepDown(why paxos.Reason) {
	if p.lead == nil {
		p.election.lose()
	} else {
		p.election.resumeFollowing(p.countAnswering(), p.tick)
	}
	former := p.lead
	p.phase, p.phase1, p.lead = Following, nil, nil
	p.emit(paxos.Event{Kind: paxos.EventSteppedDown, Ballot: p.ballot, Reason: why})
	if former == nil {
		return
	}
	p.abandonInflight(former)
	if why != paxos.NoQuorum {
		why = paxos.NotLeading
	}
	notApplied := refusals{}
	commands, waiters := p.queue.take(p.queue.len(), 1<<62)
	for i := range commands {
		notApplied.take(&p.queue, waiters[i], commands[i].Name())
	}
	p.refuseAll(notApplied, why, false)
}

// abandonInflight drops the work of our ballot, and refuses the commands in flight as uncertain.
func (p *Proposer) abandonInflight(l *leadership) {
	uncertain := refusals{}
	for _, slot := range sortedKeys(l.inflight) {
		inflight := l.removeInflight(slot)
		for i, w := range inflight.waiters {
			uncertain.take(&p.queue, w, inflight.value.Commands[i].Name())
		}
	}
	p.refuseAll(uncertain, paxos.SteppedDown, true)
	p.proposals.End()
}

// refusals groups refused commands by waiter.
type refusals map[waiter][]paxos.CommandName

// take removes a pending command from q, and adds it for its first waiter and for its retries.
func (r refusals) take(q *queue, first waiter, name paxos.CommandName) {
	for _, w := range append([]waiter{first}, q.retriesOf(name)...) {
		r[w] = append(r[w], name)
	}
	q.forget(name)
}

func (p *Proposer) refuseAll(r refusals, why paxos.Reason, uncertain bool) {
	for _, w := range slices.SortedFunc(maps.Keys(r), compareWaiters) {
		p.refuse(w, r[w], why, uncertain)
	}
}

// Stop begins a graceful shutdown. The proposer refuses new commands. A leader has up to the given ticks to finish
// its pending commands. It then asks successor, if not "", to campaign at once.
func (p *Proposer) Stop(successor paxos.NodeID, ticks int) paxos.Effects {
	if p.stopping == nil {
		p.stopping = &shutdown{drainTicksLeft: ticks, successor: successor}
	}
	p.stopping.holdUntil = 0
	return p.effects()
}

// Hold keeps the proposer from leading for the given ticks, so that a person can run a round of Paxos by hand without
// competition. As after Stop, the proposer refuses new commands, and a leader has up to drainTicks to finish its
// pending commands. Calling Hold during a hold sets a new end for the hold. Hold does not undo a Stop.
func (p *Proposer) Hold(ticks, drainTicks int) {
	switch {
	case p.stopping == nil:
		p.stopping = &shutdown{drainTicksLeft: drainTicks, holdUntil: p.tick + max(ticks, 1)}
	case p.stopping.isHold():
		p.stopping.holdUntil = p.tick + max(ticks, 1)
	}
	if p.phase == Preparing && p.lead == nil {
		p.stepDown(paxos.Stopping)
	}
	p.election.cancel()
}

// SetSuccessor names the proposer that a leader asks to campaign when it steps down for a Hold.
func (p *Proposer) SetSuccessor(id paxos.NodeID) {
	if p.stopping.isHold() {
		p.stopping.successor = id
	}
}

// Release ends a Hold.
func (p *Proposer) Release() {
	if p.stopping.isHold() {
		p.stopping = nil
	}
}

// Stopped reports whether the proposer has ceased to lead after Stop or Hold.
func (p *Proposer) Stopped() bool {
	return p.stopping != nil && (p.stopping.done || p.lead == nil)
}

// tickStopping makes a stopping leader step down once its pending commands are chosen, or its time for them is over. It
// first asks the successor, if there is one, to campaign.
func (p *Proposer) tickStopping() {
	if !p.stopping.tick(p.queue.len() > 0 || len(p.lead.inflight) > 0) {
		return
	}
	if p.stopping.successor != "" {
		p.send(p.stopping.successor, paxos.Handover{Ballot: p.ballot})
	}
	p.stepDown(paxos.Stopping)
}
