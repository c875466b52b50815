package paxos

// These messages report, compare and transfer snapshots.

// Kept tells an acceptor the slots of a learner's last two snapshots, or 0 for none. Both were synced and read back.
// Store identifies the learner's disk. A snapshot of slot S includes S.
type Kept struct {
	Store    StoreID `json:"store"`
	Last     Slot    `json:"last"`
	Previous Slot    `json:"previous"`
	// Full means that the learner's state is over its limit, so only commands that free space should be admitted.
	Full bool `json:"full,omitempty"`
	// Spare asks the acceptor to keep up to this many bytes of log for the slowest learner, because the state is costly
	// to fetch.
	Spare Number `json:"spare,omitempty"`
}

// StateIs sends the digest of a snapshot to the other learners. They all take snapshots at the same
// slots, and equal logs must produce equal digests.
type StateIs struct {
	Slot   Slot   `json:"slot"`
	Digest Digest `json:"digest"`
	// Short means that the sender is short of disk space, and may be unable to save the next snapshot.
	Short bool `json:"short,omitempty"`
	// Era identifies the sender's log up to Slot (see Era.Sum), so that digests of diverged logs are not compared.
	Era Number `json:"era,omitempty"`
}

// SnapshotAsk asks a learner for its snapshot of Slot, from byte Offset on. Slot 0 asks for the latest.
type SnapshotAsk struct {
	Slot   Slot   `json:"slot"`
	Offset Number `json:"offset"`
}

// SnapshotPart answers SnapshotAsk. Size and Digest describe the whole snapshot, so that any learner that has it can
// send the rest. Slot 0 means that there is no snapshot. From PacksVersion on, the snapshot may be a root file that
// names further files. Offsets from Size on then refer to those files.
type SnapshotPart struct {
	Slot   Slot   `json:"slot"`
	Size   Number `json:"size"`
	Digest Digest `json:"digest"`
	Offset Number `json:"offset"`
	Bytes  []byte `json:"bytes"`
	// History is the sender's history, which includes the history of the snapshot.
	History *History `json:"history,omitempty"`
}
