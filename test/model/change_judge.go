package model

import (
	"fmt"
	"slices"

	"paxos/learner"
	"paxos/paxos"
)

// ledger holds the facts that follow from a state's acceptors: from all votes that were ever durable, and from their
// messages to learners.
type ledger struct {
	votes  []*vote // by slot and ballot
	voters map[*vote][]paxos.StoreOf
	chosen map[paxos.Slot]*vote
	// configurations are those of the chosen prefix, the oldest first.
	configurations []*paxos.Configuration
	// tellings are the steps that announce one of these configurations. proposals are the steps that deliver a
	// learner's command.
	tellings, proposals []uint32
	wrong               []*wrong
}

func (l *ledger) object(checker, format string, args ...any) {
	l.wrong = append(l.wrong, &wrong{checker, fmt.Sprintf(format, args...)})
}

// numbered returns the newest record of a configuration, or nil if the chosen prefix has none.
func (l *ledger) numbered(number paxos.Number) *paxos.Configuration {
	for _, c := range slices.Backward(l.configurations) {
		if c.Number == number {
			return c
		}
	}
	return l.configurations[0].Of(number)
}

// isChosen reports whether Write disks of the ballot's configuration have cast a vote.
func (l *ledger) isChosen(v *vote) bool {
	c := l.numbered(v.ballot.Config)
	return c != nil && c.Count(func(d paxos.StoreOf) bool { return slices.Contains(l.voters[v], d) }) >= int(c.Write)
}

func (s *changeSearch) ledgerOf(st *changeState) *ledger {
	var k key
	for place := firstAcceptor; place < len(st); place++ {
		if st[place] != 0 {
			k = k.plus(s.nodes.get(st[place]).facts.scattered(uint64(place)))
		}
	}
	if l := s.ledgers[k]; l != nil {
		return l
	}
	l := &ledger{voters: map[*vote][]paxos.StoreOf{}, chosen: map[paxos.Slot]*vote{}}
	s.ledgers[k] = l
	var told, highest []uint32
	for place := firstAcceptor; place < len(st); place++ {
		if st[place] == 0 {
			continue
		}
		n := s.nodes.get(st[place])
		for _, id := range n.votes {
			v := s.votes.get(id)
			l.votes, l.voters[v] = append(l.votes, v), append(l.voters[v], diskAt(place))
		}
		for _, id := range n.said {
			if s.words.get(id).envelope.To == theLearner {
				told = append(told, id)
			}
		}
		if answer := s.rooms.get(n.room).highest; answer != 0 {
			highest = append(highest, answer)
		}
	}
	slices.SortStableFunc(l.votes, compareVotes)
	s.applyPrefix(l)
	l.judgeVotes()
	s.judgeLearner(l, told)
	s.judgeReads(l, highest)
	l.votes, l.voters = nil, nil
	return l
}

// applyPrefix finds the configurations: it applies what is chosen up to the first gap.
func (s *changeSearch) applyPrefix(l *ledger) {
	m := s.newMachine()
	l.configurations, l.proposals = []*paxos.Configuration{m.members.Configuration}, s.proposals(m.members)
	for _, v := range l.votes {
		if v.slot != m.Applied() || !l.isChosen(v) {
			continue
		}
		_, _ = m.Apply(paxos.Entry{Slot: v.slot, Value: v.value}) // it knows no error
		if c := m.members.Configuration; c.At == v.slot {
			l.configurations, l.proposals = append(l.configurations, c), append(l.proposals, s.proposals(m.members)...)
			l.tellings = append(l.tellings, stepMessage|s.word(theLearner, "", paxos.Configured{Configuration: c}))
		}
	}
}

// judgeVotes checks that a slot has one value per ballot, and one chosen value over all configurations. No value may be
// chosen under a configuration in a slot where the next one has begun.
func (l *ledger) judgeVotes() {
	for i, v := range l.votes {
		if i > 0 && compareVotes(l.votes[i-1], v) == 0 && l.votes[i-1] != v {
			l.object("one-value-per-ballot", "slot %d holds %s and %s under ballot %v",
				v.slot, shown(v.value), shown(l.votes[i-1].value), v.ballot)
		}
		if c := l.numbered(v.ballot.Config); c == nil || !c.Has(l.voters[v][0]) {
			l.object("configuration", "%s votes under ballot %v, and no configuration in the log lets it",
				l.voters[v][0].Acceptor, v.ballot)
		}
		if !l.isChosen(v) {
			continue
		}
		if first := l.chosen[v.slot]; first == nil {
			l.chosen[v.slot] = v
		} else if first.digest != v.digest {
			l.object("one-value-per-slot", "in slot %d %s is chosen under ballot %v, and %s under %v",
				v.slot, shown(first.value), first.ballot, shown(v.value), v.ballot)
		}
		if next := l.numbered(v.ballot.Config + 1); next != nil && next.BegunBy(v.slot) {
			l.object("configuration", "slot %d is chosen under ballot %v, and configuration %d began in slot %d",
				v.slot, v.ballot, next.Number, next.Since)
		}
	}
}

// newLearner makes a real learner that knows a configuration.
func newLearner(m *membersMachine, c *paxos.Configuration) *learner.Learner {
	l := learner.New(learner.Config{Node: theLearner, Seeds: configuration, PageBytes: 1 << 20,
		PullTicks: never, FinishTicks: never, BeatTicks: never, Members: func() paxos.Members { return m.members }}, m)
	adopt(l, c)
	return l
}

// show delivers a message to a learner.
func (s *changeSearch) show(l *learner.Learner, e paxos.Envelope) paxos.Effects {
	if s.opts.plant.hears != nil {
		e = s.opts.plant.hears(learnerPlace, e)
	}
	return hear(l, e.From, 0, e.Message)
}

// judgeLearner shows all votes to a learner that knows one of the configurations, until it applies no more. What it
// applies must be chosen.
func (s *changeSearch) judgeLearner(l *ledger, told []uint32) {
	for _, c := range l.configurations {
		m := s.newMachine()
		room := newLearner(m, c)
		for applied := -1; applied < len(m.entries); slices.Reverse(told) {
			applied = len(m.entries)
			for _, id := range told {
				if err := s.show(room, s.words.get(id).envelope).Broken; err != nil {
					l.object("broken", "%v", err)
				}
			}
		}
		for _, e := range m.entries {
			if v := l.chosen[e.Slot]; v == nil || v.digest != e.Value.Digest() {
				l.object("applied-chosen", "a learner applies %s in slot %d, which is not chosen",
					shown(e.Value), e.Slot)
			}
		}
	}
}

// judgeReads lets any disks answer a read now, at a learner that knows one of the configurations. It must wait for the
// highest slot that is chosen.
func (s *changeSearch) judgeReads(l *ledger, answers []uint32) {
	var last paxos.Slot
	for slot := range l.chosen {
		last = max(last, slot)
	}
	for _, c := range l.configurations {
		k := fmt.Sprint(c.At, c.Since, c.Set, c.ListedDisks(), last, answers)
		early, known := s.reads[k]
		for some := 1; !known && last > 0 && !early && some < 1<<len(answers); some++ {
			room := newLearner(&membersMachine{below: last - 1}, c)
			hear(room, paxos.LocalPrefix, 0, paxos.AskRead{At: 1, Ticks: never})
			for i, id := range answers {
				early = early || some>>i&1 == 1 && s.answersRead(room, s.words.get(id).envelope)
			}
		}
		if s.reads[k] = early; early {
			l.object("read", "a learner that knows the configuration of slot %d reads without slot %d", c.At, last)
		}
	}
}

// answersRead delivers a disk's answer to a learner's first query, and reports whether the read may proceed.
func (s *changeSearch) answersRead(l *learner.Learner, e paxos.Envelope) bool {
	m := e.Message.(paxos.HighestIs)
	m.Question = 1
	e.Message = m
	return slices.ContainsFunc(s.show(l, e).Send, func(e paxos.Envelope) bool {
		answer, _ := e.Message.(paxos.ReadIs)
		return answer.Ready
	})
}

// judge returns the violation, if any, in a state with this ledger after one node's step.
func (s *changeSearch) judge(l *ledger, old, now *changeNode) *wrong {
	found := ledger{wrong: slices.Clip(l.wrong)}
	if now.broken != "" {
		found.object("broken", "%s", now.broken)
	}
	for _, e := range s.saidSince(old, now) {
		switch m := e.Message.(type) {
		case paxos.Accept:
			for slot := s.start.Configuration.At + 1; slot < m.Chosen; slot++ {
				if l.chosen[slot] == nil {
					found.object("watermark", "every slot below %d is said to be chosen, and slot %d is not",
						m.Chosen, slot)
				}
			}
		case paxos.Proposed:
			for _, p := range m.Placed {
				if v := l.chosen[p.Slot]; v == nil || !placedIn(v.value, p) {
					found.object("acknowledged", "a command is said to be chosen in slot %d, and it is not", p.Slot)
				}
			}
		}
	}
	for _, bad := range found.wrong {
		if only := s.opts.plant.only; only == "" || only == bad.checker {
			return bad
		}
	}
	return nil
}
