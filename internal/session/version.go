package session

import (
	"slices"

	"paxos/paxos"
)

// isClusterOld reports whether the cluster may be below paxos.OldestVersion. That lasts for the first slots of a new
// cluster, and until a quorum runs on the directories of an old release.
func (s *Session) isClusterOld() bool {
	return s.cfg.Version != nil && s.cfg.Version() < paxos.OldestVersion
}

// holdWhileClusterIsOld removes from s.unsent the commands that add data, while the cluster is old, and returns them.
// So no data is stored under the rules of an old version, and no front end needs its own check.
func (s *Session) holdWhileClusterIsOld() (held []paxos.Sequence) {
	if !s.isClusterOld() {
		return nil
	}
	s.unsent = slices.DeleteFunc(s.unsent, func(sequence paxos.Sequence) bool {
		p := s.pending[sequence]
		if p == nil || s.cfg.AddsNoData(p.command.Body) {
			return false
		}
		held, p.refusal = append(held, sequence), paxos.Refused{Reason: paxos.OldVersion}
		return true
	})
	return held
}
