package session

import (
	"cmp"
	"slices"

	"paxos/paxos"
)

// smallBacklogBytes is the total size of pending commands up to which needless copies do no harm.
const smallBacklogBytes = 16 << 10

// holdBack removes from s.unsent the large commands for which a congested link has no room, and returns them. In the
// link's queue they would outlive their deadlines, and delay the commands whose users still wait.
func (s *Session) holdBack() (held []paxos.Sequence) {
	if s.bytes <= smallBacklogBytes {
		return nil
	}
	link := s.cfg.Links.To(s.routes.Best().From)
	if !link.IsBusy() {
		return nil
	}
	s.unsent = slices.DeleteFunc(s.unsent, func(sequence paxos.Sequence) bool {
		p := s.pending[sequence]
		if p == nil || len(p.command.Body) <= smallBacklogBytes {
			return false
		}
		if link.Room > 0 {
			link.Room -= len(p.command.Body)
			return false
		}
		held, p.refusal = append(held, sequence), paxos.Refused{Reason: paxos.Overloaded}
		p.proposer, p.lastAttempt = "", 0 // so that no timer or refusal queues it a second time
		return true
	})
	return held
}

// tickRetry queues an overdue command to be sent again, unless it is still on its way. It also avoids the proposer that
// did not answer, for a while.
func (s *Session) tickRetry(p *pendingCommand) {
	if s.isInFlight(p) {
		s.scheduleRetry(p, s.tick+max(1, s.cfg.ResendTicks/3))
		return
	}
	s.unsent = append(s.unsent, p.command.Sequence)
	if p.proposer != "" {
		s.avoid(p.proposer)
	}
}

// isInFlight reports whether another copy of a command would only add to the load. A leader answers every command that
// it gets, however long its queue is. So the session waits while its link to the leader has lost nothing, the leader
// answers probes, and no learner has passed the command's slot.
//
// If the backlog is small, the route leads through another proposer, or the leader has not answered probes lately, the
// session waits only while the link is congested.
func (s *Session) isInFlight(p *pendingCommand) bool {
	if own := s.learners[s.cfg.OwnLearner]; len(p.reports) > 0 {
		// Another learner has applied the command. The own learner would reach a second copy even later than the first.
		return s.bytes > smallBacklogBytes && own.applied <= p.reports[0].Outcome.Slot &&
			s.isRecent(min(own.tick, p.admittedAt))
	}
	route := s.routes.Best()
	if p.proposer == "" || route.From != p.proposer || p.slot != 0 && p.slot < s.applied {
		return false
	}
	if route.Hops > 0 || s.bytes <= smallBacklogBytes || s.tick-route.Tick > 2*s.cfg.ProbeTicks {
		return s.cfg.Links.To(p.proposer).IsBusy() && s.cfg.Links.Expects(p.request, s.tick)
	}
	return s.cfg.Links.HasKept(p.request, s.tick) // the link has lost nothing since the send
}

// recordSlots records the slots in which commands were chosen, and answers the users who wait only for that.
func (s *Session) recordSlots(placed []paxos.Placed) {
	for _, at := range placed {
		if p := s.pending[at.Sequence]; p != nil && p.command.Session == at.Session {
			if p.slot, p.chosenAt = at.Slot, cmp.Or(p.chosenAt, s.tick); p.untilChosen {
				s.settle(at.Sequence, p, paxos.Settled{Fate: paxos.FatePending})
			}
		}
	}
}
