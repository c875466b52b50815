// Package archive writes and reads a continuous backup. The state machine is deterministic, so a backup and the log
// after it give every later state.
//
// An archive is a set of immutable files in a backups.Place: a directory or a bucket. A base is an ordinary backup. A
// segment has the entries of consecutive slots, and their times. A mark is a segment without entries, which records
// that the log was idle until its time. The file names are the only index, so there is nothing to lock or to repair:
//
//	paxos-archive-CLUSTER-TIMELINE-FIRST-LAST-TIME-WRITER.ERA.base
//	paxos-archive-CLUSTER-TIMELINE-FIRST-LAST-TIME-WRITER.ERA.log
//
// All files of one timeline belong to one history of the log, and are encrypted to the same keys. ERA identifies the
// log up to slot LAST, which shows whether two timelines belong to one history. Files of release 6 have no ERA.
//
// Catalog.Survey computes from the names what can be restored, and all other code relies on it. A reader that finds a
// damaged file stores a note beside it, and later surveys skip that file.
//
// Every writer of backups, continuous or not, opens its place with OpenDestination.
//
// The package does not restore: a Log is one more source for package salvage.
package archive
