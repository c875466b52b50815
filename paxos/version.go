package paxos

import "fmt"

// A cluster has a version: that of the forms and rules which all of its nodes can read. It is in the log, where Raise
// of package kv changes it, and only rises. Nothing of a newer form is written or sent before it is raised, so until
// then a node can go back to the release before.
const (
	// FirstVersion is the version of a cluster until it is raised, and what a node reads that does not say.
	FirstVersion Number = 1
	// MembersVersion is the version from which on the configuration is in the log, and can change.
	MembersVersion Number = 2
	// OwnersVersion is the first version in which a lease can have an owner, a change of users can be refused because
	// it would lock root out, and compaction can free the last revision.
	OwnersVersion Number = 3
	// Reads is the newest version that this program reads. Releases are numbered by it.
	Reads Number = 3
)

// NewerError says that something was written by a newer release than this one. It is whole: nothing is damaged.
type NewerError struct {
	What    string // the data in /var/lib/paxos, say
	Version Number // that it needs, 0 if that cannot be told
}

// Error names the release to take.
func (e *NewerError) Error() string {
	if e.Version == 0 {
		return fmt.Sprintf("%s is of a newer release than this one, which is release %d: take the one that wrote it, "+
			"or a later one",
			e.What, Reads)
	}
	return fmt.Sprintf("%s is of cluster version %d, and this release reads up to version %d: take release %d or a "+
		"later one",
		e.What, e.Version, Reads, e.Version)
}
