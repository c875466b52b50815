package session

import "paxos/paxos"

// A command's name is its session id and sequence number. It is admitted when it is first sent, and carries the applied
// watermark of that time. An attempt is one send; it is open until a proposer definitely refuses it. A command's fate
// is the answer to its user: applied with some outcome, not applied, or unknown.

// canRename reports whether o rejects only the command's name, so that it is safe to send the
// command under a new one. No copy with the old name took effect or ever will. There are two cases:
//   - Late: the command was admitted with the low watermark of a learner that had just started.
//   - Burnt: somebody burnt the name before this session assigned it.
//
// A late command is renamed only within FreshTicks of its admission. After that, the cluster may
// have forgotten that its idempotency key took effect, and would apply it twice.
func (s *Session) canRename(o paxos.Outcome, p *pendingCommand) bool {
	switch o.Verdict {
	case paxos.Late:
		return s.applied > p.command.Admitted && (s.cfg.FreshTicks == 0 || s.tick-p.admittedAt < s.cfg.FreshTicks)
	case paxos.Burnt:
		return p.command.Key == "" && !p.renamed
	}
	return false
}

// rename queues a command under a new name, and reports whether it did. It refuses if no user is waiting.
func (s *Session) rename(p *pendingCommand) bool {
	if p.user == "" {
		return false
	}
	delete(s.pending, p.command.Sequence)
	p.renamed = true // only once: if the new name is burnt too, that is deliberate
	s.lastSequence++
	p.command.Session, p.command.Sequence, p.command.Admitted = s.session, s.lastSequence, 0
	p.openAttempts, p.copies, p.reports = p.openAttempts[:0], 0, nil
	s.pending[s.lastSequence] = p
	s.due.add(p.deadline, s.lastSequence)
	s.unsent = append(s.unsent, s.lastSequence)
	return true
}

// keepOutcome makes the cluster keep a command's outcome for AbandonTicks, so that a user who did not get the outcome
// can still ask for it. It does so for at most MaxPending commands.
func (s *Session) keepOutcome(sequence paxos.Sequence) {
	if len(s.abandoned) < s.cfg.MaxPending {
		s.abandoned[sequence] = s.tick + s.cfg.AbandonTicks
	}
}

// largeResult is the size in bytes from which a result counts towards Config.KeptBytes, the limit on the results that
// the cluster keeps for this session.
const largeResult = 1 << 10

// settle ends a pending command, and sends the answer to its user, if a user is waiting.
func (s *Session) settle(sequence paxos.Sequence, p *pendingCommand, answer paxos.Settled) {
	delete(s.pending, sequence)
	s.bytes -= len(p.command.Body)
	if n := len(answer.Outcome.Result); n >= largeResult {
		s.largeResults[sequence] = n
		s.largeBytes += n
	}
	s.outcomeCounts.count(answer, s.cfg.Counting.Of(p.command))
	if p.user == "" {
		s.keepOutcome(sequence) // a user who did not wait may ask for it later
	} else {
		if answer.Name = p.command.Name(); p.chosenAt != 0 {
			answer.LearnerTicks = max(s.tick-p.chosenAt-1, 0) // the first tick may have come at once
		}
		s.send(p.user, answer)
	}
	s.recycle(p)
}

// maxSparePending bounds the pendingCommands that are kept for reuse.
const maxSparePending = 4096

func (s *Session) recycle(p *pendingCommand) {
	if len(s.spare) < maxSparePending {
		*p = pendingCommand{openAttempts: p.openAttempts[:0]}
		s.spare = append(s.spare, p)
	}
}

// giveUp answers the user at the deadline. The answer is "not applied" only if every attempt was
// definitely refused, and otherwise "unknown" (docs/design/protocol.md, Exactly once).
func (s *Session) giveUp(sequence paxos.Sequence, p *pendingCommand) {
	refusal := p.refusal
	if opening := s.pending[s.opening]; opening != nil && p.command.Admitted == 0 {
		// The command was never sent because the session is not open. Report why: the opening
		// command was refused, or no learner reported its outcome.
		refusal = opening.refusal
		if sent := len(opening.openAttempts) > 0; sent &&
			(refusal.Reason == paxos.NoReason || refusal.Reason == paxos.NotLeading) {
			refusal = paxos.Refused{Reason: paxos.NoLearner}
		}
	}
	answer := paxos.Settled{Fate: paxos.FateNotApplied, Reason: refusal.Reason,
		Answering: int(refusal.Answering), Needed: s.quorumSize(refusal)}
	switch {
	case !s.adoption.Done():
		answer.Reason, answer.Answering = paxos.NoCluster, s.countAnswering()
	case s.applied == 0:
		answer.Reason = paxos.NoLearner
	}
	if len(p.openAttempts) > 0 {
		answer.Fate = paxos.FateUnknown
		s.keepOutcome(sequence)
	}
	s.settle(sequence, p, answer)
}

// countAnswering returns the number of acceptors that have answered one of the last three surveys.
func (s *Session) countAnswering() int {
	n := 0
	for _, at := range s.surveyedAt {
		if s.tick-at <= 3*s.cfg.SurveyTicks {
			n++
		}
	}
	return n
}

// quorumSize returns the size of a write quorum, from the refusal if it has one, or from the configuration.
func (s *Session) quorumSize(refusal paxos.Refused) int {
	switch {
	case refusal.Needed > 0:
		return int(refusal.Needed)
	case s.adoption.Done():
		return int(s.adoption.Configuration.Write)
	}
	return s.cfg.Seeds.Quorum()
}
