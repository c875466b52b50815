package session

import (
	"slices"

	"paxos/paxos"
)

// maxBackoff bounds the factor by which RetryTicks grows while a proposer is overloaded. Backing
// off helps because each copy adds to the load.
const maxBackoff = 8

// retryLater schedules commands to be resent after a random delay, which grows with the number of copies sent.
func (s *Session) retryLater(sequences []paxos.Sequence) {
	for _, sequence := range sequences {
		if p := s.pending[sequence]; p != nil {
			wait := s.cfg.RetryTicks * min(max(1, p.copies), maxBackoff)
			s.scheduleRetry(p, s.tick+1+wait/2+s.rng.Below(wait))
		}
	}
}

// handleRefused handles a proposer's refusal of one attempt, which is one Propose message. Unless the refusal is marked
// Uncertain, the copies in that message never take effect, and the attempt leaves the commands' openAttempts.
func (s *Session) handleRefused(from paxos.NodeID, m paxos.Refused) {
	if from == s.directory.Leader && m.Leader != from {
		s.directory.Leader = "" // gossip may take seconds to withdraw the claim
	}
	switch {
	case m.Reason == paxos.Stopping:
		s.avoid(from)
	case m.Leader == from && (m.Reason == paxos.Overloaded || m.Reason == paxos.DiskFull):
		s.leader = from
	case from == s.leader || m.Leader != "":
		s.leader = ""
		if m.Leader != from {
			s.takeHint(m.Leader)
		}
	}
	var resend []paxos.Sequence
	for _, name := range m.Commands {
		p := s.pending[name.Sequence]
		if p == nil || name != p.command.Name() || !p.isOpen(m.Attempt) {
			continue
		}
		p.refusal = m
		if !m.Uncertain {
			p.openAttempts = slices.DeleteFunc(p.openAttempts, func(a paxos.Number) bool { return a == m.Attempt })
		}
		if m.Attempt != p.lastAttempt {
			continue // a later copy is in flight, with its own timer
		}
		if m.Reason != paxos.Overloaded {
			p.copies = 0
		}
		p.proposer = "" // it answered, so do not avoid it
		resend = append(resend, name.Sequence)
	}
	if len(resend) == 0 {
		return
	}
	if s.leader != "" && m.Reason == paxos.NotLeading && s.redirectedAt != s.tick {
		// Redirect to the leader at once, but only once per tick: two proposers that name each
		// other must not bounce a command forever.
		s.redirectedAt = s.tick
		s.unsent = append(s.unsent, resend...)
		return
	}
	s.retryLater(resend)
}
