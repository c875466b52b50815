package session

import (
	"slices"

	"paxos/paxos"
)

// keptReports is how many of the latest reports the session keeps at least, for Reports.
const keptReports = 1000

// Report is an outcome, and the learner that reported it.
type Report struct {
	Learner paxos.NodeID
	Outcome paxos.Outcome
}

// Reports returns the last limit reports, oldest first.
func (s *Session) Reports(limit int) []Report {
	return slices.Clone(s.reports[max(0, len(s.reports)-limit):])
}

// Status is the session's state, as /view-logs shows it. Pending counts the commands without an outcome, and Unknown
// the commands whose outcome no user has received.
type Status struct {
	Cluster  paxos.ClusterID `json:"cluster"`
	Session  paxos.SessionID `json:"session"`
	Open     bool            `json:"open"`
	Sequence paxos.Sequence  `json:"last_sequence"`
	Pending  int             `json:"pending"`
	Unknown  int             `json:"unknown"`
	Applied  paxos.Slot      `json:"applied_watermark"`
	Leader   paxos.NodeID    `json:"leader"`
	Contact  Contact         `json:"contact"`
}

// Applied returns the highest watermark that a learner has reported. It is above the slot of every command whose
// outcome the session has passed on.
func (s *Session) Applied() paxos.Slot { return s.applied }

func (s *Session) Status() Status {
	return Status{s.adoption.Cluster, s.session, s.open ||
		s.cfg.Open == nil, s.lastSequence, len(s.pending), len(s.abandoned),
		s.applied, s.leader, s.contact()}
}

// OutcomeCounts counts commands by outcome, except those that open a session.
type OutcomeCounts struct {
	Applied    uint64 // took effect
	NotApplied uint64 // every attempt was definitely refused
	Unknown    uint64 // may have taken effect, or may do so later
	// NoEffect counts commands that were chosen but changed nothing: the idempotency key was burnt
	// or reused, or the session had expired.
	NoEffect uint64
}

func (f *OutcomeCounts) count(answer paxos.Settled, n int) {
	switch {
	case answer.Fate == paxos.FateNotApplied:
		f.NotApplied += uint64(n)
	case answer.Fate == paxos.FateUnknown:
		f.Unknown += uint64(n)
	case answer.Outcome.Verdict == paxos.Applied:
		f.Applied += uint64(n)
	default:
		f.NoEffect += uint64(n)
	}
}

// OutcomeCounts returns the counts since New.
func (s *Session) OutcomeCounts() OutcomeCounts { return s.outcomeCounts }

// learnerReport is a learner's last applied watermark and the tick at which it arrived.
type learnerReport struct {
	applied paxos.Slot
	tick    int
}

// LearnerStatus is what the session knows of a learner.
type LearnerStatus struct {
	Learner paxos.NodeID
	Applied paxos.Slot // the watermark that it reported last
	Silent  int        // ticks since its last message
}

// Learners returns the learners that have reported, in the order of the configuration.
func (s *Session) Learners() []LearnerStatus {
	if !s.adoption.Done() {
		return nil
	}
	var list []LearnerStatus
	for _, id := range s.adoption.Configuration.ListedLearners() {
		if t, heard := s.learners[id]; heard {
			list = append(list, LearnerStatus{id, t.applied, s.tick - t.tick})
		}
	}
	return list
}

// Known returns what the session knows of its cluster.
func (s *Session) Known() *paxos.Adoption { return &s.adoption }
