package learner

import (
	"cmp"

	"paxos/paxos"
)

// Status is a learner's inner state, for /view-logs.
type Status struct {
	Cluster paxos.ClusterID `json:"cluster"`
	Applied paxos.Slot      `json:"applied_watermark"`
	Horizon paxos.Slot      `json:"highest_slot_heard"`
	Open    int             `json:"slots_open"`
	Stalled int             `json:"ticks_without_progress"`
	// Floor is the first slot whose entry is kept for others.
	Floor paxos.Slot `json:"log_floor"`
	// Snapshot and Previous are the slots of the snapshots on disk, 0 for none.
	Snapshot paxos.Slot `json:"snapshot"`
	Previous paxos.Slot `json:"previous_snapshot"`
	Reading  int        `json:"reads_waiting"`
	// Behind is the slot below which the log is truncated, if what this learner
	// lacks is below it: only another learner's snapshot can help. Else 0.
	Behind paxos.Slot `json:"behind_truncated_log"`
	// Clones are the acceptors whose votes are refused for good.
	Clones []paxos.Clone `json:"clones"`
	// Configuration is the newest that it knows, nil if it knows none.
	Configuration *paxos.Configuration `json:"configuration,omitempty"`
	// CaughtUp says that, since its start, it has once applied all that was chosen.
	CaughtUp bool `json:"caught_up,omitempty"`
	// Left says that it has left its cluster for a recovery.
	Left bool `json:"left,omitempty"`
	// Fetched is how much it has of a snapshot on its way here, in percent.
	Fetched int `json:"fetched_percent,omitempty"`
}

// Status gives the inner state.
func (l *Learner) Status() Status {
	s := Status{
		Cluster: l.adopt.Cluster, Applied: l.next, Horizon: l.horizon, Open: len(l.open), Stalled: l.stalled,
		Floor: l.log.floor, Snapshot: l.snapshots.kept.Slot, Previous: l.snapshots.kept.Previous,
		Reading: l.reads.waitingNow(), Behind: l.Behind(), Clones: []paxos.Clone{}, Left: l.members.left,
		CaughtUp: l.reads.since > 0, Configuration: cmp.Or(l.adopt.Configuration, l.own().Configuration),
	}
	if l.adopt.Done() {
		s.Clones = l.lives.Clones(l.adopt.Configuration.ListedDisks())
	}
	if f := l.snapshots.fetch; f != nil && f.size > 0 {
		s.Fetched = int(100 * float64(f.next) / float64(f.size))
	}
	return s
}

// Behind is the slot below which the acceptors have truncated the log, if this
// learner lacks something below it, and else 0. Its state is then so old that it
// is no answer to anybody; only another learner's snapshot can help.
func (l *Learner) Behind() paxos.Slot {
	if l.truncated > l.next {
		return l.truncated
	}
	return 0
}

// Applied is the applied watermark: every slot below it is applied.
func (l *Learner) Applied() paxos.Slot { return l.next }

// Known is what the learner knows of its cluster.
func (l *Learner) Known() *paxos.Adoption { return &l.adopt }

// Outside reports whether the learner is no member of the cluster that it knows: not yet, or not any more. It is told
// no votes then.
func (l *Learner) Outside() bool { return l.members.left || l.adopt.Done() && !l.listed() }

// Left reports whether the learner has left its cluster for a recovery.
func (l *Learner) Left() bool { return l.members.left }

// Running are the learners that discovery shows. Nobody may change the list.
func (l *Learner) Running() []paxos.NodeID { return l.peers.Learners }
