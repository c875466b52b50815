package audit

import (
	"fmt"

	"paxos/paxos"
)

// These checks compare what clients are told with what was chosen and applied. An objection is a report that a rule was
// violated. Comments give the name of the rule in parentheses. A judge that is not Live reads the traces of the
// processes one after another, so it may see an effect before its cause. It defers such a check until the end.

func describeOutcome(o *paxos.Outcome) string {
	return fmt.Sprintf("%v of %v.%d in slot %d at %d with %d bytes of result",
		o.Verdict, o.Session, o.Sequence, o.Slot, o.Position, len(o.Result))
}

// deferredAck is a leader's acknowledgement that is checked at the end, because the judge had not yet seen its slot
// chosen.
type deferredAck struct {
	by     *process
	placed paxos.Placed
}

// deferredOutcome is an outcome that is checked at the end, because the learner did not apply its slot, but installed a
// snapshot that contains it.
type deferredOutcome struct {
	by      *process
	outcome paxos.Outcome
}

// checkAck checks a leader's acknowledgement (paxos.Placed): the command must be chosen at exactly that slot and
// position (acknowledged).
func (j *Judge) checkAck(p *process, m paxos.Placed) {
	if !j.isTracked(m.Slot) {
		return
	}
	j.counts.Placements++
	if _, chosen := j.Chosen(m.Slot); !chosen && !j.options.Live {
		j.deferredAcks = append(j.deferredAcks, deferredAck{p, m})
		return
	}
	j.judgeAck(p, m)
}

// judgeAck is the part of checkAck that may be deferred.
func (j *Judge) judgeAck(p *process, m paxos.Placed) {
	c := j.commandAt(logPosition{m.Slot, m.Position})
	if _, chosen := j.Chosen(m.Slot); !chosen {
		switch {
		case !j.maybeChosen(m.Slot, nil):
			j.addObjection(Acknowledged, p, m.Slot, "says that %v.%d is chosen, but nothing is", m.Session, m.Sequence)
			return
		case c == nil:
			j.notJudged.Answers++
			return
		}
	}
	if c == nil || c.Session != m.Session || c.Sequence != m.Sequence {
		j.addObjection(Acknowledged, p, m.Slot, "says that %v.%d is chosen at %d, but it is not there",
			m.Session, m.Sequence, m.Position)
	}
}

// checkNotify checks the outcomes that a learner sends to a client service. They must be the outcomes that a state
// machine returned (acknowledged).
func (j *Judge) checkNotify(p *process, m paxos.Notify) {
	j.checkClaim(p, learnerClaim, m.Applied)
	for i := range m.Outcomes {
		o := &m.Outcomes[i]
		if o.Verdict != paxos.Applied || o.Session == 0 {
			continue
		}
		j.counts.Placements++
		_, had := j.appliedAt[paxos.CommandName{Session: o.Session, Sequence: o.Sequence}]
		if !had && !j.options.Live && o.Slot < p.nextToApply {
			j.deferredOutcomes = append(j.deferredOutcomes, deferredOutcome{p, *o})
			continue
		}
		j.judgeNotifiedOutcome(p, o)
	}
}

// judgeNotifiedOutcome compares one outcome of a Notify with the outcome that a state machine first returned.
func (j *Judge) judgeNotifiedOutcome(p *process, o *paxos.Outcome) {
	at, had := j.appliedAt[paxos.CommandName{Session: o.Session, Sequence: o.Sequence}]
	s := j.slots.find(o.Slot)
	if !had && !j.options.Live && o.Slot < p.nextToApply && (s == nil || !s.hasOutcomes) {
		j.notJudged.Answers++ // no trace shows that slot being applied
		return
	}
	if !had || at != (logPosition{o.Slot, o.Position}) {
		j.addObjection(Acknowledged, p, o.Slot, "reports an effect that no state machine had: %s", describeOutcome(o))
		return
	}
	if s == nil || !s.hasOutcomes || uint64(o.Position) >= uint64(len(s.outcomes)) {
		return // the slot precedes the traces
	}
	first := s.outcomes[o.Position]
	first.Session, first.Sequence = o.Session, o.Sequence
	if c := j.commandAt(at); c != nil && mayBeBundle(c) &&
		c.Name() != (paxos.CommandName{Session: o.Session, Sequence: o.Sequence}) &&
		containsWithLength(first.Result, string(o.Result)) {
		first.Result = o.Result // a part of a bundle was sent again on its own
	}
	if !equalOutcomes(&first, o) {
		j.addObjection(Acknowledged, p, o.Slot, "reports %s, but a state machine returned %s", describeOutcome(o),
			describeOutcome(&first))
	}
}

// checkChosenPage checks a page of entries that a learner reports as chosen. The entries must be consecutive, lie below
// the page's watermark, and hold the chosen values. If the judge has not yet seen a slot chosen and is not Live, it
// keeps the entry for a later check.
func (j *Judge) checkChosenPage(p *process, m paxos.Chosen) {
	j.checkClaim(p, learnerClaim, m.Watermark)
	for i := range m.Entries {
		e := &m.Entries[i]
		if !j.isTracked(e.Slot) {
			continue
		}
		if e.Slot != max(m.First, 1)+paxos.Slot(i) || e.Slot >= m.Watermark {
			j.addObjection(AppliedChosen, p, e.Slot, "reports a misplaced entry in the page from slot %d", m.First)
			return
		}
		switch s := j.slots.findOrAdd(e.Slot); {
		case s.chosen != nil:
			j.judgeAppliedValue(p, s, e)
		case j.options.Live:
			j.addObjection(AppliedChosen, p, e.Slot, "reports %v as chosen, but nothing is", e.Value.Digest())
		case s.early == nil:
			s.early = &earlyEntry{*e, p}
		case !equalValues(&s.early.entry.Value, &e.Value):
			j.addObjection(AppliedChosen, p, e.Slot, "reports %v as chosen, but %s applied %v",
				e.Value.Digest(), s.early.by.node.id, s.early.entry.Value.Digest())
		}
	}
}

// stateDigest is the digest of the state after a slot, with the process that first reported it.
type stateDigest struct {
	digest paxos.Digest
	by     *process
}

// checkStateDigest checks that all learners have the same state after a slot (state-digests).
func (j *Judge) checkStateDigest(p *process, at paxos.Slot, d paxos.Digest) {
	if at == 0 {
		return
	}
	j.counts.States++
	j.checkClaim(p, learnerClaim, at+1)
	first, had := j.states[at]
	if !had {
		j.states[at] = stateDigest{d, p}
		return
	}
	if first.digest != d {
		j.addObjection(StateDigests, p, at, "has the state %v, but %s has %v", d, first.by.node.id, first.digest)
	}
}
