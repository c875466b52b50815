package acceptor

import (
	"slices"

	"paxos/paxos"
)

// maxSurveys limits how many nodes' surveys are remembered.
const maxSurveys = 8

// maxLeaderDelay is how long a leader's message may take to arrive, in multiples of paxos.Link.Patience (the normal
// time for an answer). By then the leader has stepped down.
const maxLeaderDelay = 5

// leaderWatch tracks when a leader was last heard from. Proposers ask the acceptors for that time with a survey, and
// campaign if a quorum has heard no leader for a while (docs/design/protocol.md, Elections). It holds only hints, which
// a restart may lose.
type leaderWatch struct {
	ballot      paxos.Ballot // of the last leader or candidate heard from
	silentTicks uint32       // since then
	isGone      bool         // that leader's port is closed
	surveys     []lastSurvey
}

// lastSurvey is a node's latest survey, kept so that handleGone can answer it again.
type lastSurvey struct {
	from   paxos.NodeID
	survey paxos.Survey
}

func (w *leaderWatch) recordContact(ballot paxos.Ballot) {
	w.ballot, w.silentTicks, w.isGone = ballot, 0, false
}

func (w *leaderWatch) tick() { w.silentTicks = min(w.silentTicks+1, 1<<31) }

// silence returns the ticks since the leader was last heard from. On a slow link, the transport may have seen signs
// that a message from the leader is still in transit. Then silence returns the ticks since the last such sign
// (link.Lag).
func (w *leaderWatch) silence(links paxos.Links) uint32 {
	if w.isGone {
		return paxos.NobodyListens
	}
	link, silent := links.To(w.ballot.Proposer), int(w.silentTicks)
	if link.LagsWithin(silent) && silent < maxLeaderDelay*link.Patience {
		return uint32(link.Lag)
	}
	return w.silentTicks
}

func (w *leaderWatch) remember(from paxos.NodeID, m paxos.Survey) {
	if from.IsLocal() {
		return // an HTTP caller cannot get a second reply
	}
	w.surveys = slices.DeleteFunc(w.surveys, func(s lastSurvey) bool { return s.from == from })
	if len(w.surveys) == maxSurveys {
		w.surveys = slices.Delete(w.surveys, 0, 1)
	}
	w.surveys = append(w.surveys, lastSurvey{from, m})
}

// noteGone records the hint that a node's port is closed. If that node is the leader, noteGone returns the recent
// surveys, whose answers are now out of date. The next message from a leader clears the hint.
func (w *leaderWatch) noteGone(id paxos.NodeID) []lastSurvey {
	if w.isGone || w.ballot.IsZero() || w.ballot.Proposer != id {
		return nil
	}
	w.isGone = true
	return w.surveys
}

// handleSurvey answers a survey, and remembers it for handleGone. Learners send surveys too, and an Init at a blank
// disk may be waiting to hear from the sender.
func (a *Acceptor) handleSurvey(from paxos.NodeID, m paxos.Survey) {
	a.answerSurvey(from, m)
	a.leader.remember(from, m)
	if a.search.recordLearner(from, a.tick) && a.identity.Standing == paxos.Blank {
		a.advanceInit()
	}
}

// handleGone answers the recent surveys again at once, if the leader's port is closed.
func (a *Acceptor) handleGone(id paxos.NodeID) {
	for _, s := range a.leader.noteGone(id) {
		a.answerSurvey(s.from, s.survey)
	}
}

func (a *Acceptor) answerSurvey(from paxos.NodeID, m paxos.Survey) {
	stores := a.identity.Stores
	if c := a.identity.Configuration; c != nil && from.IsLocal() {
		stores = c.Disks // a person who asks sees the current disks, not the initial ones
	}
	a.send(from, paxos.Surveyed{
		Question: m.Question, Standing: a.standing(), Why: a.WhyNotVoting(), Store: a.identity.Store, Life: a.life(),
		Stores: stores, Promise: a.voter.Promise, Led: a.leader.ballot, Silent: a.leader.silence(a.cfg.Links),
		Chosen: a.log.chosen, Floor: a.log.floor,
		Configuration: a.identity.Configuration, History: a.history.recentFor(from),
	})
}
