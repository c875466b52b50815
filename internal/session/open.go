package session

import (
	"math"

	"paxos/paxos"
)

// A session begins with an opening command. The learners end it with another command after a day
// without use (docs/design/protocol.md, Exactly once). Users' commands wait until the session is
// open, because a command chosen earlier would be refused.

// ensureOpen reports whether the session is open. If not, it submits the opening command, unless
// that is already pending.
func (s *Session) ensureOpen() bool {
	if s.cfg.Open == nil || s.open {
		return true
	}
	if s.pending[s.opening] == nil {
		s.opening = s.submitOwn(s.cfg.Open)
	}
	return false
}

// submitOwn submits a command of the session itself, with no user and no deadline.
func (s *Session) submitOwn(body []byte) paxos.Sequence {
	s.enqueue(paxos.Command{Body: body}).deadline = math.MaxInt
	return s.lastSequence
}

// touch keeps an idle session alive.
func (s *Session) touch() {
	if s.cfg.Touch != nil && s.open && s.tick-s.lastUsed >= s.cfg.TouchTicks {
		s.lastUsed = s.tick
		s.submitOwn(s.cfg.Touch)
	}
}

// settleOpening reports whether o is the outcome of the opening command, and if so records it. If
// the command had no effect, ensureOpen submits another.
func (s *Session) settleOpening(o paxos.Outcome) bool {
	if s.cfg.Open == nil || o.Sequence != s.opening {
		return false
	}
	s.bytes -= len(s.cfg.Open)
	delete(s.pending, s.opening)
	s.open, s.opening = o.Verdict == paxos.Applied, 0
	return true
}

// reopen starts a new session after the learners expired this one. Commands that were already sent, and so have
// Admitted set, keep their names. The other commands for which a user waits move to the new session.
func (s *Session) reopen() {
	if s.cfg.Open == nil || !s.open {
		return
	}
	s.open, s.opening = false, 0
	s.session = paxos.SessionID(1 + s.rng.Below(1<<62))
	for _, p := range s.pending {
		if p.command.Admitted == 0 && p.user != "" {
			p.command.Session = s.session
		}
	}
}
