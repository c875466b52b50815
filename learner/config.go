package learner

import "paxos/paxos"

// Machine is the replicated state machine.
type Machine interface {
	// Apply must be deterministic. It returns one outcome per command, in order. An error means that this release
	// does not know a command. The node must then stop, because skipping the command would make its state diverge.
	// The exception is paxos.ErrMissingValue: see damaged.go.
	Apply(paxos.Entry) ([]paxos.Outcome, error)
	// Applied returns the first slot that is not applied yet, and Time the current log time.
	Applied() paxos.Slot
	Time() paxos.LogTime
	// SnapshotDue reports whether to take a snapshot after the last Apply. All learners get the same answer.
	SnapshotDue() bool
	// Freeze returns an immutable view of the state. Restore replaces the state with such a view.
	Freeze() paxos.State
	Restore(paxos.State) error
}

// Config holds a learner's settings, grouped by the part that uses them.
type Config struct {
	Node      paxos.NodeID   // this learner's id
	Seeds     paxos.Seeds    // the initial acceptors and learners, from the settings
	BeatTicks int            // interval for telling client services how far the log is applied
	PageBytes int            // size limit for the values in a Chosen message, and for the results in a Notify message
	Links     paxos.Links    // tells how busy the connection to each node is; may be nil
	Counting  paxos.Counting // counts the commands in a bundle, for metrics; may be nil

	// Catching up.

	PullTicks   int // time without progress before asking other nodes for missing slots
	FollowTicks int // how long to keep asking another learner for a new slot; 0 for never
	FinishTicks int // time without progress before asking the proposers to finish open slots
	// LogBytes roughly limits the memory of the entries kept for other learners; 0 means no limit.
	LogBytes int

	// Reads, and the check that the learner has the same log as the acceptors.

	// Question is 63 random bits. It is the starting number for read queries, so that the learner ignores replies
	// meant for another process with the same node id.
	Question paxos.Number
	// Eras, if set, returns the eras of the applied slots. An era is a run of slots whose values come from one leader.
	// The list of eras, the history, identifies a log (see paxos.History).
	Eras func() []paxos.Era

	// Snapshots.

	// Store identifies the learner's disk; 0 disables snapshots. Kept describes the snapshots on that disk.
	Store paxos.StoreID
	Kept  paxos.SnapshotSaved
	// Lost is the slot of a state on that disk that is too damaged to load, or 0.
	Lost        paxos.Slot
	ReportTicks int // interval for reporting snapshots and the configuration
	// InterimTicks, if set, returns how long an applied slot may stay unsaved before an interim snapshot is taken.
	InterimTicks func() int
	// Checkpoint, if set, returns a slot and a digest of the state after it, or zero. Learners then compare these, and
	// not the digests of their snapshots. It is for a state machine whose equal states may write different bytes.
	Checkpoint func() paxos.StateIs
	// FreezePartial, if set, replaces Machine.Freeze for this learner's own snapshots. It omits the data that the state
	// machine keeps on a disk of its own, so other learners get a separate, complete copy (see snapshots.Offer). It
	// needs Checkpoint and Replaying. Replaying reports whether that disk is ahead of the applied slots.
	FreezePartial func() paxos.State
	Replaying     func() bool

	// Disk space.

	// OnDisk, if set, reports whether the state lives in files, so that a snapshot writes only what has changed. Such a
	// state is costly to fetch, so the learner asks the acceptors to keep SpareBytes of extra log for slow learners.
	OnDisk     func() bool
	SpareBytes paxos.Number
	// MostUnsaved is how many bytes of log a state on disk may apply while its snapshot does not fit; 0 means no limit.
	// A limit also implies that there is spare memory, so the learner slows down more gradually when its disk is slow.
	MostUnsaved int
	// Sweeping, if set, reports whether a compaction is still freeing old revisions. While it is, every applied slot
	// makes the state smaller.
	Sweeping func() bool
	// Full, if set, reports whether the state is over its limit. The acceptors then report a full disk to the leader.
	Full func() bool

	// Chores: housekeeping commands that the learner proposes.

	ChoreTicks int    // interval for calling Chores
	TickMillis uint64 // log time per tick
	// Chores, if set, returns the housekeeping commands that are due at log time now, such as lease expiries.
	Chores func(now paxos.LogTime) [][]byte
	// NoOp, if set, is a no-op command. It needs no session, and is admitted even when disks are full.
	NoOp []byte

	// Members.

	// Cluster is the cluster recorded on the disk, if any. Left is true if the learner has left it.
	Cluster paxos.ClusterID
	Left    bool
	// Members returns the members in the applied state. Encode encodes a paxos.Configure or paxos.Hold. Both are nil if
	// the members never change.
	Members func() paxos.Members
	Encode  func(command any) []byte
	// WantsMembers reports whether the first configuration should be written to the log.
	WantsMembers func() bool
	// HealTicks is how long a disk must be silent before a waiting disk replaces it; 0 means never.
	HealTicks int
}

func (c *Config) isOnDisk() bool { return c.OnDisk != nil && c.OnDisk() }

// spareBytes returns how many bytes of extra log the acceptors should keep for slow learners. Only a state that is
// costly to fetch needs any.
func (c *Config) spareBytes() paxos.Number {
	if c.isOnDisk() || c.FreezePartial != nil {
		return c.SpareBytes
	}
	return 0
}

// appliedMembers returns the members in the applied state, which may be older than those that the learner knows.
func (c *Config) appliedMembers() paxos.Members {
	if c.Members == nil {
		return paxos.Members{}
	}
	return c.Members()
}
