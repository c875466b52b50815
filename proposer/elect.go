package proposer

import (
	"slices"

	"paxos/paxos"
)

// These handlers watch for a missing leader, and begin a campaign when the type election (election.go) decides so.

// tickSurveys surveys the acceptors when that is due.
func (p *Proposer) tickSurveys() {
	if p.phase == Leading || !p.election.isSurveyDue(p.tick) {
		return
	}
	if !p.mayCampaign() || !p.election.maySkipSurvey(p.adoption.Configuration, p.tick) {
		p.survey()
	}
}

// survey asks the acceptors when they last received a message from a leader.
func (p *Proposer) survey() {
	m := p.election.nextSurvey(p.tick)
	if p.adoption.Done() {
		p.sendAcceptors(m)
		return
	}
	for _, id := range p.adoption.Candidates(p.cfg.Seeds, p.discovered) {
		p.send(id, m)
	}
}

func (p *Proposer) handleSurveyed(e *paxos.Envelope, m paxos.Surveyed) {
	if p.adoption.Hear(p.cfg.Seeds, e.From, e.Cluster, m) {
		p.configChanged()
	}
	if !p.isAcceptor(e.From) || !p.election.isCurrent(&m) {
		return
	}
	p.stats.noteSurvey(e.From, &m, p.tick)
	if m.Standing != paxos.Member {
		return
	}
	disk := paxos.StoreOf{Acceptor: e.From, Store: m.Store}
	if p.noteHistory(disk, m.History); !p.messageCounts(disk, m.Life) {
		return
	}
	p.election.recordSurvey(disk, &m, p.tick)
	p.readiness.record(disk, e.At, p.adoption.Configuration, p.tick)
	if p.phase != Following {
		return
	}
	// Every slot below an acceptor's floor or chosen watermark is chosen.
	p.proposals.Chosen = max(p.proposals.Chosen, m.Chosen, m.Floor)
	if c := p.activeConfig(); p.election.isConfirmed(c, p.tick) {
		p.campaign(c)
	}
}

// isAcceptor reports whether a node is an acceptor of the cluster. Until the cluster is known, it goes by the node's
// settings.
func (p *Proposer) isAcceptor(id paxos.NodeID) bool {
	if !p.adoption.Done() {
		return slices.Contains(p.cfg.Seeds.Acceptors, id)
	}
	return p.adoption.Configuration.ListsAcceptor(id)
}

// MissesLeader reports whether an election is due. While it is, a late tick would lengthen an outage.
func (p *Proposer) MissesLeader() bool {
	return p.mayCampaign() && p.election.isLeaderMissing(p.activeConfig(), 0, p.tick)
}

func (p *Proposer) mayCampaign() bool {
	return p.phase == Following && p.stopping == nil && p.adoption.Done()
}

// tickFollowing counts down the backoff while the leader is missing, and then surveys again.
func (p *Proposer) tickFollowing() {
	if !p.MissesLeader() {
		p.election.tickWithLeader()
		return
	}
	if ticks, isNew := p.election.drawBackoff(p.activeConfig(), p.tick); isNew {
		p.emit(paxos.Event{Kind: paxos.EventBackoff, Count: ticks * int(p.cfg.TickMillis)})
	}
	if p.election.tickBackoff() {
		p.survey()
	}
}

// handleHandover campaigns at once, at the request of a stopping leader. Phase 1 runs as usual.
func (p *Proposer) handleHandover(m paxos.Handover) {
	p.emit(paxos.Event{Kind: paxos.EventHandover, Ballot: m.Ballot})
	if p.mayCampaign() && p.election.acceptHandover(m.Ballot) {
		p.campaign(p.activeConfig())
	}
}

// countAnswering returns how many voting disks answer us. Just after stepping down we have no survey
// replies yet, so it returns our last count as leader.
func (p *Proposer) countAnswering() int {
	switch {
	case p.phase != Leading && p.election.justBeganFollowing(p.tick):
		return p.election.lastAnswering
	case !p.adoption.Done():
		return 0
	}
	return p.activeConfig().Count(p.isAnswering)
}

// quorumNeeded returns how many disks must answer for us to remain or become the leader.
func (p *Proposer) quorumNeeded() int {
	switch {
	case p.phase == Leading:
		return int(p.voters.Write)
	case !p.adoption.Done():
		return p.cfg.Seeds.Quorum()
	}
	return p.activeConfig().Lead()
}

// isAnswering reports whether a voting disk has answered recently.
func (p *Proposer) isAnswering(disk paxos.StoreOf) bool {
	if p.phase == Leading {
		return p.isAnsweringLeader(disk)
	}
	_, ok := p.election.recentSurvey(disk, p.tick)
	return ok
}

// leader returns the presumed leader, or "". It is only a hint.
func (p *Proposer) leader() paxos.NodeID {
	if p.lead != nil && p.stopping == nil {
		return p.cfg.Node
	}
	live := p.election.liveBallot(p.tick)
	if live.Proposer == p.cfg.Node && live.Start == p.cfg.Start {
		return "" // we no longer lead; compare Start too, because another process with our id might lead
	}
	return live.Proposer
}
