package model

import (
	"fmt"
	"slices"

	"paxos/learner"
	"paxos/paxos"
)

// logFacts is what the checks need to know about the log, in one state of the search with changing members (change.go).
// It follows from the acceptors alone: from all votes that were ever durable, and from their messages to learners.
type logFacts struct {
	votes  []*vote // by slot and ballot
	voters map[*vote][]paxos.StoreOf
	chosen map[paxos.Slot]*vote
	// configurations are the configurations of the chosen prefix, the oldest first.
	configurations []*paxos.Configuration
	// announcements are the search's steps that tell a node one of these configurations. proposals are the steps that
	// deliver a learner's command (Configure or Hold) to a leader.
	announcements, proposals []uint32
	failures                 []*failure
}

func (l *logFacts) addFailure(checker, format string, args ...any) {
	l.failures = append(l.failures, &failure{checker, fmt.Sprintf(format, args...)})
}

// configuration returns the newest record of a configuration, or nil if the chosen prefix has none.
func (l *logFacts) configuration(number paxos.Number) *paxos.Configuration {
	for _, c := range slices.Backward(l.configurations) {
		if c.Number == number {
			return c
		}
	}
	return l.configurations[0].Of(number)
}

// isChosen reports whether a write quorum of the ballot's configuration has cast the vote.
func (l *logFacts) isChosen(v *vote) bool {
	c := l.configuration(v.ballot.Config)
	return c != nil && c.Count(func(d paxos.StoreOf) bool { return slices.Contains(l.voters[v], d) }) >= int(c.Write)
}

// factsOf computes and checks the facts of a state. The result is cached by the states of the acceptors.
func (s *changeSearch) factsOf(st *changeState) *logFacts {
	var k key
	for index := firstAcceptor; index < len(st); index++ {
		if st[index] != 0 {
			k = k.plus(s.nodes.get(st[index]).factsKey.mixWith(uint64(index)))
		}
	}
	if l := s.factsCache[k]; l != nil {
		return l
	}
	l := &logFacts{voters: map[*vote][]paxos.StoreOf{}, chosen: map[paxos.Slot]*vote{}}
	s.factsCache[k] = l
	var learnMessages, highest []uint32
	for index := firstAcceptor; index < len(st); index++ {
		if st[index] == 0 {
			continue
		}
		n := s.nodes.get(st[index])
		for _, id := range n.votes {
			v := s.votes.get(id)
			l.votes, l.voters[v] = append(l.votes, v), append(l.voters[v], diskAt(index))
		}
		for _, id := range n.sent {
			if s.messages.get(id).envelope.To == learnerID {
				learnMessages = append(learnMessages, id)
			}
		}
		if answer := s.roleStates.get(n.roleID).readReply; answer != 0 {
			highest = append(highest, answer)
		}
	}
	slices.SortStableFunc(l.votes, compareVotes)
	s.applyPrefix(l)
	l.checkVotes()
	s.checkLearner(l, learnMessages)
	s.checkReads(l, highest)
	l.votes, l.voters = nil, nil
	return l
}

// applyPrefix finds the configurations by applying the chosen slots up to the first gap.
func (s *changeSearch) applyPrefix(l *logFacts) {
	m := s.newMachine()
	l.configurations, l.proposals = []*paxos.Configuration{m.members.Configuration}, s.proposals(m.members)
	for _, v := range l.votes {
		if v.slot != m.Applied() || !l.isChosen(v) {
			continue
		}
		_, _ = m.Apply(paxos.Entry{Slot: v.slot, Value: v.value}) // never fails
		if c := m.members.Configuration; c.At == v.slot {
			l.configurations, l.proposals = append(l.configurations, c), append(l.proposals, s.proposals(m.members)...)
			l.announcements = append(l.announcements,
				stepMessage|s.internMessage(learnerID, "", paxos.Configured{Configuration: c}))
		}
	}
}

// checkVotes checks that a slot has one value per ballot, and one chosen value over all configurations. No value may be
// chosen under a configuration in a slot where the next one has begun.
func (l *logFacts) checkVotes() {
	for i, v := range l.votes {
		if i > 0 && compareVotes(l.votes[i-1], v) == 0 && l.votes[i-1] != v {
			l.addFailure("one-value-per-ballot", "slot %d holds %s and %s under ballot %v",
				v.slot, formatValue(v.value), formatValue(l.votes[i-1].value), v.ballot)
		}
		if c := l.configuration(v.ballot.Config); c == nil || !c.Has(l.voters[v][0]) {
			l.addFailure("configuration", "%s votes under ballot %v, but no configuration in the log allows that",
				l.voters[v][0].Acceptor, v.ballot)
		}
		if !l.isChosen(v) {
			continue
		}
		if first := l.chosen[v.slot]; first == nil {
			l.chosen[v.slot] = v
		} else if first.digest != v.digest {
			l.addFailure("one-value-per-slot", "in slot %d %s is chosen under ballot %v, and %s under %v",
				v.slot, formatValue(first.value), first.ballot, formatValue(v.value), v.ballot)
		}
		if next := l.configuration(v.ballot.Config + 1); next != nil && next.BegunBy(v.slot) {
			l.addFailure("configuration", "slot %d is chosen under ballot %v, and configuration %d began in slot %d",
				v.slot, v.ballot, next.Number, next.Since)
		}
	}
}

// newLearner makes a real learner that knows a configuration.
func newLearner(m *membersMachine, c *paxos.Configuration) *learner.Learner {
	l := learner.New(learner.Config{Node: learnerID, Seeds: seeds, PageBytes: 1 << 20,
		PullTicks: never, FinishTicks: never, BeatTicks: never, Members: func() paxos.Members { return m.members }}, m)
	adopt(l, c)
	return l
}

// deliverToLearner delivers a message to a learner.
func (s *changeSearch) deliverToLearner(l *learner.Learner, e paxos.Envelope) paxos.Effects {
	if s.opts.bug.rewrite != nil {
		e = s.opts.bug.rewrite(learnerIndex, e)
	}
	return receive(l, e.From, 0, e.Message)
}

// checkLearner delivers all votes to a learner that knows one of the configurations, until the learner applies no more.
// Every value that it applies must be chosen.
func (s *changeSearch) checkLearner(l *logFacts, learnMessages []uint32) {
	for _, c := range l.configurations {
		m := s.newMachine()
		role := newLearner(m, c)
		for applied := -1; applied < len(m.entries); slices.Reverse(learnMessages) {
			applied = len(m.entries)
			for _, id := range learnMessages {
				if err := s.deliverToLearner(role, s.messages.get(id).envelope).Broken; err != nil {
					l.addFailure("broken", "%v", err)
				}
			}
		}
		for _, e := range m.entries {
			if v := l.chosen[e.Slot]; v == nil || v.digest != e.Value.Digest() {
				l.addFailure("applied-chosen", "a learner applies %s in slot %d, which is not chosen",
					formatValue(e.Value), e.Slot)
			}
		}
	}
}

// checkReads looks for a stale read. It takes a learner that knows one of the configurations and has not applied the
// highest chosen slot, and lets every subset of the acceptors answer its query. The learner must not allow the read.
func (s *changeSearch) checkReads(l *logFacts, answers []uint32) {
	var last paxos.Slot
	for slot := range l.chosen {
		last = max(last, slot)
	}
	for _, c := range l.configurations {
		k := fmt.Sprint(c.At, c.Since, c.Set, c.ListedDisks(), last, answers)
		stale, cached := s.staleReadCache[k]
		for subset := 1; !cached && last > 0 && !stale && subset < 1<<len(answers); subset++ {
			role := newLearner(&membersMachine{initialSlots: last - 1}, c)
			receive(role, paxos.LocalPrefix, 0, paxos.AskRead{At: 1, Ticks: never})
			for i, id := range answers {
				stale = stale || subset>>i&1 == 1 && s.answersRead(role, s.messages.get(id).envelope)
			}
		}
		if s.staleReadCache[k] = stale; stale {
			l.addFailure("read", "a learner that knows the configuration of slot %d reads without slot %d", c.At, last)
		}
	}
}

// answersRead delivers a disk's answer to a learner's first query, and reports whether the read may proceed.
func (s *changeSearch) answersRead(l *learner.Learner, e paxos.Envelope) bool {
	m := e.Message.(paxos.HighestIs)
	m.Question = 1
	e.Message = m
	return slices.ContainsFunc(s.deliverToLearner(l, e).Send, func(e paxos.Envelope) bool {
		answer, _ := e.Message.(paxos.ReadIs)
		return answer.Ready
	})
}

// check returns the violation, if any, in a state with these facts after one node's step.
func (s *changeSearch) check(l *logFacts, old, now *changeNode) *failure {
	found := logFacts{failures: slices.Clip(l.failures)}
	if now.broken != "" {
		found.addFailure("broken", "%s", now.broken)
	}
	for _, e := range s.sentSince(old, now) {
		switch m := e.Message.(type) {
		case paxos.Accept:
			for slot := s.initialMembers.Configuration.At + 1; slot < m.Chosen; slot++ {
				if l.chosen[slot] == nil {
					found.addFailure("watermark", "every slot below %d is reported as chosen, but slot %d is not",
						m.Chosen, slot)
				}
			}
		case paxos.Proposed:
			for _, p := range m.Placed {
				if v := l.chosen[p.Slot]; v == nil || !placedIn(v.value, p) {
					found.addFailure("acknowledged", "a command is wrongly reported as chosen in slot %d", p.Slot)
				}
			}
		}
	}
	for _, failed := range found.failures {
		if only := s.opts.bug.onlyChecker; only == "" || only == failed.checker {
			return failed
		}
	}
	return nil
}
