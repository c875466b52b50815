package proposer

import (
	"slices"

	"paxos/paxos"
)

const (
	maxFinishRequests = 64  // learners whose Finish may be queued
	maxFinishSlots    = 256 // slots served per Finish; a learner that needs more asks again
	// maxFinishBytes is about how many bytes of values are served per Finish. The leader holds them all in memory.
	maxFinishBytes = maxInflightBytes
)

// finisher queues the learners' requests to finish chosen slots: to propose their values again, so that a learner which
// has missed the votes gets new ones. If requests were not served in order, a learner that asks forever could starve
// another that asks at the same interval (sim, seed 47167).
type finisher struct {
	requests []finishRequest // oldest first
	nextTick int             // the earliest at which to serve another request
}

type finishRequest struct {
	from paxos.NodeID
	paxos.Finish
}

// add queues a request, or replaces the same learner's.
func (f *finisher) add(from paxos.NodeID, m paxos.Finish) {
	if i := slices.IndexFunc(f.requests, func(r finishRequest) bool { return r.from == from }); i >= 0 {
		f.requests[i].Finish = m
	} else if len(f.requests) < maxFinishRequests {
		f.requests = append(f.requests, finishRequest{from, m})
	}
}

// take removes the oldest request, if one is due, and returns the part of it to serve from the slots in available. It
// then pauses, because a learner that reaches too few acceptors asks forever, and would delay new commands.
func (f *finisher) take(available paxos.Finish, now, pause int) (_ paxos.Finish, ok bool) {
	if len(f.requests) == 0 || now < f.nextTick {
		return paxos.Finish{}, false
	}
	m := f.requests[0].Finish
	f.requests = slices.Delete(f.requests, 0, 1)
	m.First = max(m.First, available.First)
	if m.Next = min(m.Next, available.Next, m.First+maxFinishSlots); m.First >= m.Next {
		return paxos.Finish{}, false
	}
	f.nextTick = now + pause
	return m, true
}

// handleFinish helps a learner that cannot tell from the votes it receives which value was chosen
// (Paxos Made Simple, section 2.3). There are three kinds of slots:
//
//   - A slot in flight needs no help: it is resent until it is chosen.
//   - An unused slot gets a no-op, so that the learner need not wait for the next command. An
//     acceptor outside our phase 1 quorum may have accepted a value in that slot, but the
//     value was not chosen.
//   - For a chosen slot we repeat both phases in our ballot. The remaining acceptors then vote too,
//     and the learner may be able to reach them.
func (p *Proposer) handleFinish(from paxos.NodeID, m paxos.Finish) {
	if p.phase != Leading {
		return
	}
	for p.proposals.Next < m.Next && p.hasRoomInWindow() {
		p.proposals.Append(p.newValue(nil))
	}
	if m.First < 1 || m.First >= min(m.Next, p.proposals.Chosen) {
		return
	}
	p.lead.finisher.add(from, m)
	p.serveFinish()
}

// serveFinish starts phase 1 for the oldest request, if one is due.
func (p *Proposer) serveFinish() {
	if p.phase1 != nil || p.proposals.HasUnsent() {
		return
	}
	// Lower slots predate the current acceptors' disks, and only learners' snapshots have them.
	available := paxos.Finish{First: p.adoption.Configuration.Lowest(), Next: p.proposals.Chosen}
	if m, ok := p.lead.finisher.take(available, p.tick, p.cfg.ElectionTicks/2); ok {
		p.emit(paxos.Event{Kind: paxos.EventFinish, Ballot: p.ballot, Slot: m.First})
		p.beginPhase1(m.First, m.Next)
	}
}

// tickFinish runs the timers of the phase 1 that serves a Finish.
func (p *Proposer) tickFinish() {
	if prep := p.phase1; prep != nil {
		switch p.awaitPages(); {
		case p.tick-prep.lastProgress >= p.cfg.ElectionTicks:
			p.phase1 = nil // dead disks must not block other requests; the learner will ask again
		case p.tick-prep.lastSent >= p.cfg.ResendTicks:
			p.sendPrepares()
		}
	}
	p.serveFinish()
}

// repeatChosen ends the phase 1 that serves a Finish, and proposes the reported values again. It does nothing while the
// phase must wait for more promises (see awaitsValue).
func (p *Proposer) repeatChosen() {
	if p.phase1.awaitsValue(p.lead.first) {
		return
	}
	chosen, lost := p.phase1.chosenValues(p.ballot, p.lead.first)
	if p.phase1 = nil; lost != 0 {
		p.failInvariant("slot %d is below the chosen watermark %d, but a quorum has no value for it", lost,
			p.proposals.Chosen)
		return
	}
	p.proposals.Repeat(chosen)
}

// addBelowLimit adds the part of a page of promises that a Finish needs: the slots below prep.limit. It lowers the
// limit if the values so far reach maxFinishBytes. A disk's report that has reached the limit needs no further pages,
// so an empty page is added to complete it.
func (prep *preparation) addBelowLimit(disk paxos.StoreOf, m paxos.Promise) {
	if m.Floor > prep.first {
		prep.limit = prep.first // the learner needs a snapshot first, so later slots are useless to it
	}
	m.Entries = slices.DeleteFunc(slices.Clone(m.Entries), func(e paxos.Entry) bool { return e.Slot >= prep.limit })
	prep.promises.Add(disk, m)
	size := 0
	for slot := prep.first; slot < min(m.Next, prep.limit); slot++ {
		size += prep.promises.highest[slot].Value.Size()
	}
	if size >= maxFinishBytes {
		prep.limit = min(prep.limit, m.Next)
	}
	if m.Next >= prep.limit {
		prep.promises.Add(disk, paxos.Promise{Ballot: m.Ballot})
	}
}

// awaitsValue reports whether a phase 1 for a Finish should wait for more than a quorum, because a slot that was chosen
// before our election (below firstLed) has no value yet. Only old copies of disks cause that, and a newer disk may
// still have the value.
func (prep *preparation) awaitsValue(firstLed paxos.Slot) bool {
	for slot := max(prep.first, prep.floor); slot < min(prep.limit, firstLed); slot++ {
		if _, ok := prep.promises.highest[slot]; !ok {
			return len(prep.promises.promised) < len(prep.disks)
		}
	}
	return false
}

// chosenValues returns the values to propose again for a Finish. The requested slots are chosen, so every quorum has
// their values or has truncated them. If not, it returns the first slot that is lost. There are two cases:
//
//   - The slot was chosen before our election (below firstLed). The value with the highest ballot is the chosen value.
//   - We have already proposed a value for the slot. One ballot must not propose two values for a slot, so we repeat
//     the reported value only if it was accepted in our ballot.
//
// This phase 1 ignores late promises that answer the Prepare of the election
// (internal/sim/testdata/late-page-of-an-election.json). Without Finish, the learner of
// chosen-where-no-learner-hears.json would wait for ever.
func (prep *preparation) chosenValues(own paxos.Ballot,
	firstLed paxos.Slot) (chosen []paxos.Proposal, lost paxos.Slot) {
	for slot := max(prep.first, prep.floor); slot < prep.limit; slot++ {
		e, ok := prep.promises.highest[slot]
		if slot >= firstLed && (!ok || e.Ballot != own) {
			// The Promise was sent before we proposed this slot. The learner will ask again.
			continue
		}
		if !ok {
			return nil, slot
		}
		chosen = append(chosen, paxos.Proposal{Slot: slot, Value: e.Value})
	}
	return chosen, 0
}
