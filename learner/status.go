package learner

import (
	"cmp"

	"paxos/paxos"
)

// Status describes a learner for /view-logs.
//
// A history identifies a log by which leader wrote which run of slots (see paxos.History). Two histories can conflict
// only after old copies of disks were put back.
type Status struct {
	Cluster paxos.ClusterID `json:"cluster"`                // zero until the learner has joined a cluster
	Applied paxos.Slot      `json:"applied_watermark"`      // all slots below it are applied
	Horizon paxos.Slot      `json:"highest_slot_heard"`     // the highest slot known to exist
	Open    int             `json:"slots_open"`             // how many slots have votes, but are not applied yet
	Stalled int             `json:"ticks_without_progress"` // ticks since the last slot was applied
	Floor   paxos.Slot      `json:"log_floor"`              // the first applied slot whose entry is still in memory
	// Snapshot and Previous are the slots of the regular snapshots on disk, and Interim is that of a newer one, or 0.
	Snapshot paxos.Slot `json:"snapshot"`
	Previous paxos.Slot `json:"previous_snapshot"`
	Interim  paxos.Slot `json:"interim_snapshot,omitempty"`
	// Reading is how many requests to read are waiting, for the acceptors' replies or for a slot to be applied.
	Reading int `json:"reads_waiting"`
	// Behind is 0 unless the acceptors have truncated slots that the learner needs. Then it is their first slot.
	Behind paxos.Slot `json:"behind_truncated_log"`
	// Clones lists the acceptors whose disks were rolled back or copied. Their votes never count again.
	Clones []paxos.Clone `json:"clones"`
	// Configuration is the newest known configuration, or nil.
	Configuration *paxos.Configuration `json:"configuration,omitempty"`
	// CaughtUp is true if the learner has applied all chosen slots at least once since it started.
	CaughtUp bool `json:"caught_up,omitempty"`
	// Left is true if the learner has left its cluster for good, so that paxosctl recover can take its state.
	Left bool `json:"left,omitempty"`
	// Doubt says why the learner's history may differ from the acceptors', while too few of them answer to decide that.
	// Otherwise it is "".
	Doubt string `json:"history_in_doubt,omitempty"`
	// Fetched is the progress of a snapshot download, in percent.
	Fetched int `json:"fetched_percent,omitempty"`
	// Lost is the slot of a snapshot on the learner's disk that was too damaged to load. It is 0 again once the learner
	// has fetched a state, or has applied that slot anew. Until then the learner serves no reads.
	Lost paxos.Slot `json:"damaged_state,omitempty"`
	// LacksValue is true if the learner is stuck, because the next slot needs a value that is damaged on its disk.
	LacksValue bool `json:"lacks_value,omitempty"`
	// Braked is true while the learner applies slowly, or not at all, because it has applied slots faster than its disk
	// can save snapshots of them.
	Braked bool `json:"braked,omitempty"`
	// History is the history of the applied slots, shortened to the most recent leaders. It is nil if none is recorded.
	History *paxos.History `json:"history,omitempty"`
}

// Status returns the current status.
func (l *Learner) Status() Status {
	kept := l.saver.Kept()
	s := Status{
		Cluster: l.known.Cluster, Applied: l.next, Horizon: l.highestSeen, Open: len(l.open),
		Stalled: l.catchUp.stalledTicks, Floor: l.log.floor, Snapshot: kept.Slot, Previous: kept.Previous,
		Reading: l.reads.waiting(), Behind: l.Behind(), Clones: []paxos.Clone{}, Left: l.members.left,
		Configuration: cmp.Or(l.known.Configuration, l.cfg.appliedMembers().Configuration),
		CaughtUp:      l.reads.freshAt > 0, Fetched: l.download.Percent(), Lost: l.Lost(), LacksValue: l.LacksValue(),
		Braked: l.saver.IsThrottled(), History: l.history().Recent(), Interim: kept.Interim,
	}
	if l.hasJoined() {
		c := l.known.Configuration
		s.Doubt, s.Clones = l.Doubt(), l.lives.Clones(c.ListedDisks())
		for _, disk := range c.ListedDisks() {
			// If the learner's own history is not in doubt, a disk that contradicts it must be an old copy, and is
			// listed as a clone too. A disk for which lives.Why has evidence is in the list already.
			if l.historyConflictsWith(disk) && s.Doubt == "" && l.lives.Why(disk.Acceptor, disk.Store) == "" {
				s.Clones = append(s.Clones, paxos.Clone{Node: disk.Acceptor, Why: paxos.OtherHistory})
			}
		}
	}
	return s
}

// Behind returns 0 unless the learner needs slots that the acceptors have truncated. In that case it returns the
// acceptors' floor, the slot below which their log is truncated. The learner is then too far behind to serve reads,
// and needs another learner's snapshot.
func (l *Learner) Behind() paxos.Slot {
	if l.catchUp.acceptorFloor > l.next {
		return l.catchUp.acceptorFloor
	}
	return 0
}

// Applied returns the applied watermark: all slots below it are applied.
func (l *Learner) Applied() paxos.Slot { return l.next }

// Known returns the cluster that the learner has joined, and the newest configuration that it knows.
func (l *Learner) Known() *paxos.Adoption { return &l.known }

// Outside reports whether the learner is not yet, or no longer, a member of its cluster. It then receives no votes.
func (l *Learner) Outside() bool { return l.members.left || l.hasJoined() && !l.isMember() }

// Left reports whether the learner has left its cluster for good. It does so when a recovery (paxosctl recover) makes a
// new cluster from the surviving nodes.
func (l *Learner) Left() bool { return l.members.left }

// Running returns the learners that gossip has found, whether they are members or not. The caller must not modify the
// slice.
func (l *Learner) Running() []paxos.NodeID { return l.peers.Learners }

// Peek returns the entry that is known to be chosen for a slot.
// If the slot is not applied yet, the entry may lack its value.
func (l *Learner) Peek(slot paxos.Slot) (entry paxos.Entry, chosen bool) {
	if _, kept := l.log.digest(slot); kept {
		return l.log.entries[slot-l.log.floor].entry, true
	}
	t := l.open.chosenAt(slot)
	if t == nil {
		return entry, false
	}
	value, _ := t.Chosen()
	return paxos.Entry{Slot: slot, Ballot: t.chosen.ballot, Value: value}, true
}
