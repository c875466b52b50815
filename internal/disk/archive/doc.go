// Package archive writes and reads a continuous backup. The state machine is deterministic, so a backup and the log
// after it give every later state.
//
// An archive is a set of files that never change, in a place of package backups. A base is an ordinary backup. A
// segment has the entries of consecutive slots, and their times. The names alone say what can be restored (Catalog), so
// there is no index to lock or to repair:
//
//	paxos-archive-CLUSTER-TIMELINE-FIRST-LAST-TIME-WRITER.base
//	paxos-archive-CLUSTER-TIMELINE-FIRST-LAST-TIME-WRITER.log
//
// All files of one timeline are of one history of one cluster. So two followers may write overlapping segments, and
// either will do. A follower begins a new timeline when the cluster's log contradicts its own, or its keys change.
//
// The package does not restore: a Log is one more source for package salvage.
package archive
