package audit

import (
	"bytes"
	"encoding/binary"
	"maps"
	"slices"

	"paxos/paxos"
)

// These checks cover what learners apply. An objection is a report that a rule was violated. Comments give the name of
// the rule in parentheses. A judge that is not Live reads the traces of the processes one after another, so it may see
// an effect before its cause.

// logPosition is where a command took effect: a slot, and an index among the commands of that slot.
type logPosition struct {
	slot     paxos.Slot
	position uint32
}

// earlyEntry is an entry that a learner applied or reported before the judge saw it chosen.
type earlyEntry struct {
	entry paxos.Entry
	by    *process
}

// Applied tells the judge that a learner's state machine has applied an entry. Call it before you pass Sent the
// messages of that turn. Every process must apply each slot once, in order, and with the chosen value (applied-chosen).
func (j *Judge) Applied(node paxos.NodeID, process uint64, e paxos.Entry, outcomes []paxos.Outcome) {
	j.counts.Applied++
	p := j.process(node, process)
	if e.Slot != p.nextToApply {
		j.addObjection(AppliedChosen, p, e.Slot, "applies slot %d where slot %d is next", e.Slot, p.nextToApply)
	}
	p.nextToApply = e.Slot + 1
	if !j.isTracked(e.Slot) {
		return
	}
	s := j.slots.findOrAdd(e.Slot)
	switch {
	case s.chosen != nil:
		j.judgeAppliedValue(p, s, &e)
	case j.options.Live:
		j.addObjection(AppliedChosen, p, e.Slot, "applies %v, but nothing is chosen", e.Value.Digest())
	case s.early == nil:
		s.early = &earlyEntry{e, p}
	case !equalValues(&s.early.entry.Value, &e.Value):
		j.addObjection(AppliedChosen, p, e.Slot, "applies %v, but %s applied %v",
			e.Value.Digest(), s.early.by.node.id, s.early.entry.Value.Digest())
	}
	j.judgeOutcomes(p, s, &e, outcomes)
}

// judgeAppliedValue checks that an entry has the chosen value of its slot, and a ballot under which a quorum voted for
// that value.
func (j *Judge) judgeAppliedValue(p *process, s *slot, e *paxos.Entry) {
	if !equalValues(&s.chosen.value, &e.Value) {
		j.addObjection(AppliedChosen, p, e.Slot, "has %v as chosen, but %v is chosen", e.Value.Digest(),
			s.chosen.hash())
		return
	}
	for prop := s.proposals; prop != nil; prop = prop.next {
		if prop.ballot == e.Ballot && prop.canonical == s.chosen.canonical &&
			j.isWriteQuorum(prop.ballot, prop.voters) {
			return
		}
	}
	if !j.maybeChosen(e.Slot, e) {
		j.addObjection(AppliedChosen, p, e.Slot, "has %v as chosen under ballot %v, under which no quorum voted for it",
			s.chosen.hash(), e.Ballot)
	}
}

// judgeEarlyEntries checks the entries that were applied before the judge saw them chosen.
func (j *Judge) judgeEarlyEntries() {
	for _, at := range slices.Sorted(maps.Keys(j.slots.chunks)) {
		for i := range j.slots.chunks[at] {
			s := &j.slots.chunks[at][i]
			if s.early == nil {
				continue
			}
			p, e := s.early.by, &s.early.entry
			switch {
			case s.chosen != nil:
				j.judgeAppliedValue(p, s, e)
			case j.maybeChosen(e.Slot, e):
				j.notJudged.Slots++
			default:
				j.addObjection(AppliedChosen, p, e.Slot, "has %v as chosen, but nothing is", e.Value.Digest())
			}
		}
	}
}

// Installed tells the judge that a learner's state machine has loaded a state. The argument applied is the first slot
// that the state does not include. At its start, a learner loads its own snapshot, or an empty state (applied is 1).
// Later it loads the snapshots of other learners.
func (j *Judge) Installed(node paxos.NodeID, process uint64, applied paxos.Slot) {
	p := j.process(node, process)
	j.counts.Installed++
	if applied < p.nextToApply {
		j.addObjection(AppliedChosen, p, 0, "goes back to a state of slot %d from slot %d", applied, p.nextToApply)
	}
	p.nextToApply = applied
	if !j.recordInitialState(p, applied) {
		j.checkClaim(p, installClaim, applied)
	}
}

// judgeOutcomes checks that all learners return the same outcomes for a slot, and that a command takes effect only once
// (same-outcome).
func (j *Judge) judgeOutcomes(p *process, s *slot, e *paxos.Entry, outcomes []paxos.Outcome) {
	if len(outcomes) != len(e.Value.Commands) {
		j.addObjection(SameOutcome, p, e.Slot, "returns %d outcomes for %d commands", len(outcomes),
			len(e.Value.Commands))
		return
	}
	if s.hasOutcomes {
		for i := range min(len(outcomes), len(s.outcomes)) {
			if !equalOutcomes(&outcomes[i], &s.outcomes[i]) {
				j.addObjection(SameOutcome, p, e.Slot, "returns %s for position %d, another learner %s",
					describeOutcome(&outcomes[i]), i, describeOutcome(&s.outcomes[i]))
			}
		}
		return
	}
	s.hasOutcomes, s.outcomes = true, outcomes
	for i := range outcomes {
		j.counts.Outcomes++
		j.judgeEffect(p, e, i, &outcomes[i])
	}
}

func equalOutcomes(a, b *paxos.Outcome) bool {
	return a.Session == b.Session && a.Sequence == b.Sequence && a.Verdict == b.Verdict && a.Slot == b.Slot &&
		a.Position == b.Position &&
		bytes.Equal(a.Result, b.Result)
}

// judgeEffect checks the outcome of one command. The learners' own maintenance commands have no session, and may take
// effect any number of times.
func (j *Judge) judgeEffect(p *process, e *paxos.Entry, i int, o *paxos.Outcome) {
	c := &e.Value.Commands[i]
	if o.Session != c.Session || o.Sequence != c.Sequence {
		j.addObjection(SameOutcome, p, e.Slot, "returns another command's outcome for position %d", i)
		return
	}
	if o.Verdict != paxos.Applied || o.Session == 0 {
		return
	}
	at := logPosition{o.Slot, o.Position}
	if first, had := j.appliedAt[c.Name()]; had && first != at {
		j.addObjection(SameOutcome, p, e.Slot, "lets a command take effect twice: %s, and before in slot %d at %d",
			describeOutcome(o), first.slot, first.position)
		return
	}
	j.appliedAt[c.Name()] = at
	if at == (logPosition{e.Slot, uint32(i)}) || !j.isTracked(at.slot) {
		return
	}
	// The outcome points to another position, so this command must be a repetition of the one there.
	first := j.commandAt(at)
	if s := j.slots.find(at.slot); at.slot <= e.Slot && first == nil &&
		(s == nil || s.chosen == nil && s.early == nil) && j.maybeChosen(at.slot, nil) {
		return // the judge has not seen that slot's value
	}
	if at.slot > e.Slot || first == nil || first.Name() != c.Name() && !mayHaveKey(first, c.Key) {
		j.addObjection(SameOutcome, p, e.Slot,
			"says that the command at position %d took effect at another command's position: %s", i, describeOutcome(o))
	}
}

// mayHaveKey reports whether a command may have been recorded under an idempotency key. The key may be the command's
// own, or that of a part of a bundle.
func mayHaveKey(c *paxos.Command, key string) bool {
	return key != "" && (c.Key == key || mayBeBundle(c) && containsWithLength(c.Body, key))
}

// mayBeBundle reports whether a command may be a bundle, whose parts have their own keys and results. This package does
// not decode bundles.
func mayBeBundle(c *paxos.Command) bool { return c.Key == "" }

// containsWithLength reports whether b contains text, preceded by its length as a varint.
func containsWithLength(b []byte, text string) bool {
	return bytes.Contains(b, append(binary.AppendUvarint(nil, uint64(len(text))), text...))
}

// commandAt returns the chosen or applied command at a place, or nil.
func (j *Judge) commandAt(at logPosition) *paxos.Command {
	s := j.slots.find(at.slot)
	var value *paxos.Value
	switch {
	case s == nil:
		return nil
	case s.chosen != nil:
		value = &s.chosen.value
	case s.early != nil:
		value = &s.early.entry.Value
	default:
		return nil
	}
	if uint64(at.position) >= uint64(len(value.Commands)) {
		return nil
	}
	return &value.Commands[at.position]
}
