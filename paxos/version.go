package paxos

import "fmt"

// A cluster's version names the formats and rules that all its nodes understand. It is stored in
// the log, and only rsm.Raise increases it. No node writes or sends a format that is newer than the cluster's version.
// So an upgraded node can be downgraded until the version is raised. The versions below OldestVersion matter only to
// what is stored: a log must replay under the rules with which it was written.
const (
	// FirstVersion is the version at which every log begins.
	FirstVersion Number = 1
	// MembersVersion is the first version in which the configuration is in the log and can change.
	MembersVersion Number = 2
	// OwnersVersion adds three rules. A lease can have an owner. A change of users that would lock root out can be
	// refused. Compaction can free the history of the latest revision too.
	OwnersVersion Number = 3
	// MachinesVersion lets machines join (see NodeOf and Set.Copies). It also adds conditional puts in bundles, the
	// limit on the state's size, and snapshots that become rarer as the state grows.
	MachinesVersion Number = 3
	// LimitVersion puts the learners' limits on the state's size into the log (kv.Limit), so that the state machine
	// enforces them. It also frees compacted history as fast as new history is made.
	LimitVersion Number = 4
	// HistoryVersion adds Value.Author, and the History in messages, journals and snapshots.
	HistoryVersion Number = 5
	// CompactionVersion lets the state machine compact history to make room for a write (kv.Limit.Compacts).
	CompactionVersion Number = 5
	// PacksVersion lets a state keep its values on disk (kv.MoveValues), and learners save and send snapshots that
	// consist of a root file and packs.
	PacksVersion Number = 5
	// LeadVersion lets the replicas of a user's state machine elect one of themselves (replica.Replica.Lead), and makes
	// the lifetime of idempotency keys configurable (package custom).
	LeadVersion Number = 5
	// TasksVersion adds such an election for each named task (replica.Replica.LeadTask, package custom).
	TasksVersion Number = 6
	// ChecksumsVersion adds Value.Checksums.
	ChecksumsVersion Number = 6
	// TokensVersion binds the tokens of users to their cluster and its gossip key. Earlier tokens become invalid.
	TokensVersion Number = 7
	// UndoVersion adds kv.Skip, and conditions on the last deletion of a key (kv.TargetDeletion).
	UndoVersion Number = 7
	// QuotaVersion adds kv.Quota, and gives idempotency keys and leases to the users who made them.
	QuotaVersion Number = 7
	// CredentialsVersion lets a single token or certificate be ended, and a user keep an old password for a while.
	CredentialsVersion Number = 8
	// AncestorsVersion lists, in the state of a restored or recovered cluster, the clusters from which it descends.
	AncestorsVersion Number = 8
	// OldestVersion is the version of the previous release. A node talks only to nodes that can read this version, and
	// a cluster below it accepts no new data until it is raised. Stored data of every lower version still opens.
	OldestVersion Number = 7
	// Reads is the newest version that this program can read. It is also the number of this release.
	Reads Number = 8
)

// NewerError reports data that a newer release wrote. The data is not damaged.
type NewerError struct {
	What    string // such as "the data in /var/lib/paxos"
	Version Number // the version needed, or 0 if unknown
}

func (e *NewerError) Error() string {
	if e.Version == 0 {
		return fmt.Sprintf("%s needs a newer release than %d: use the release that wrote it, or a later one",
			e.What, Reads)
	}
	return fmt.Sprintf("%s has cluster version %d, but this release reads up to version %d: "+
		"use release %d or a later one", e.What, e.Version, Reads, e.Version)
}
