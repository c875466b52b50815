package session

import (
	"maps"
	"slices"

	"paxos/paxos"
)

// handleGone handles the hint that a proposer's address no longer accepts connections. It schedules that proposer's
// commands for another proposer, under the same session and sequence numbers. The earlier sends do not count as
// refused, because their copies may still be chosen.
func (s *Session) handleGone(id paxos.NodeID) {
	s.avoid(id)
	s.resendSoon(func(p *pendingCommand) bool { return p.proposer == id })
}

// resendSoon shortens the timeouts of the unanswered commands for which isLost returns true.
func (s *Session) resendSoon(isLost func(*pendingCommand) bool) {
	var resend []paxos.Sequence
	for _, sequence := range slices.Sorted(maps.Keys(s.pending)) {
		if p := s.pending[sequence]; p.proposer != "" && isLost(p) {
			p.proposer = ""
			resend = append(resend, sequence)
		}
	}
	s.retryLater(resend)
}
