package session

import (
	"slices"

	"paxos/paxos"
)

// nextHop returns the proposer to send commands to. forward is true if the leader is reachable only through that
// proposer.
func (s *Session) nextHop() (to paxos.NodeID, forward bool) {
	if best := s.routes.Best(); best.Hops > 0 {
		return best.From, true
	}
	return s.target(), false
}

// target returns the presumed leader, or else a random proposer, if possible one that answers probes.
func (s *Session) target() paxos.NodeID {
	s.takeHint(s.directory.Leader)
	if s.leader != "" {
		return s.leader
	}
	proposers := slices.DeleteFunc(slices.Clone(s.directory.Proposers), s.isAvoided)
	// Gossip lists a dead proposer for seconds. It would never refuse its copy, whose outcome would then be unknown.
	if slices.ContainsFunc(proposers, s.routes.HasAnswered) {
		proposers = slices.DeleteFunc(proposers, func(id paxos.NodeID) bool { return !s.routes.HasAnswered(id) })
	}
	if n := len(proposers); n > 0 {
		return proposers[s.rng.Below(n)]
	}
	return s.avoided
}

// takeHint adopts a leader hint if no leader is known. It ignores a hint that names the avoided
// proposer, because the hint is probably older than that proposer's failure.
func (s *Session) takeHint(hint paxos.NodeID) {
	if s.leader == "" && !s.isAvoided(hint) {
		s.leader = hint
	}
}

// avoid stops using a proposer for ResendTicks, because it did not answer or is stopping.
func (s *Session) avoid(id paxos.NodeID) {
	s.avoided, s.avoidUntil = id, s.tick+s.cfg.ResendTicks
	if s.leader == id {
		s.leader = ""
	}
}

func (s *Session) isAvoided(id paxos.NodeID) bool { return id == s.avoided && s.tick < s.avoidUntil }
