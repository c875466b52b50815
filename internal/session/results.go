package session

import (
	"bytes"
	"slices"

	"paxos/paxos"
)

// acceptsOutcome reports whether the user may get the outcome that a learner reports. Without Config.OwnLearner (the
// learner in this process), the first report is enough. With it, the learners run a user's state machine, and the
// fastest may be faulty. So the user gets
//   - the outcome from the own learner, or
//   - the outcome from a majority of learners, if the own learner does not apply commands or is long overdue, or
//   - the outcome on which all reachable learners agree, if the own learner does not apply commands.
//
// Until then the command stays pending and is resent. Learners report the first outcome again for each copy, so even a
// learner that skipped the command by a snapshot reports it.
//
// The first report is also enough if no user waits for the command, or if the user only waits until it is chosen.
func (s *Session) acceptsOutcome(p *pendingCommand, from paxos.NodeID, o paxos.Outcome) bool {
	own, members := s.cfg.OwnLearner, s.adoption.Configuration
	if own == "" || from == own || p.user == "" || p.untilChosen {
		return true
	}
	p.proposer = "" // this proposer got the command chosen, so the next resend need not avoid it
	if !slices.ContainsFunc(p.reports, func(r Report) bool { return r.Learner == from }) {
		p.reports = append(p.reports, Report{from, o})
	}
	applying := members.ListsLearner(own) && !s.cfg.OwnLearnerStopped()
	if applying && s.isRecent(min(s.learners[own].tick, p.admittedAt)) {
		return false
	}
	learners, agreeing, unanimous := members.ListedLearners(), 0, true
	for _, id := range learners {
		if p.hasReport(id, o) {
			agreeing++
		} else if id != own && s.isRecent(s.learners[id].tick) {
			unanimous = false
		}
	}
	return 2*agreeing > len(learners) || unanimous && !applying
}

// hasReport reports whether a learner has reported the verdict and the result of o.
func (p *pendingCommand) hasReport(learner paxos.NodeID, o paxos.Outcome) bool {
	return slices.ContainsFunc(p.reports, func(r Report) bool {
		return r.Learner == learner && r.Outcome.Verdict == o.Verdict && bytes.Equal(r.Outcome.Result, o.Result)
	})
}
