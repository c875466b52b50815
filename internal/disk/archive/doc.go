// Package archive writes and reads a continuous backup. The state machine is deterministic, so a backup and the log
// after it give every later state.
//
// An archive is a set of files that never change, in a place of package backups. A base is an ordinary backup. A
// segment has the entries of consecutive slots, and their times. A mark is a segment without entries, and says up to
// when the log has none. There is no index to lock or to repair:
//
//	paxos-archive-CLUSTER-TIMELINE-FIRST-LAST-TIME-WRITER.ERA.base
//	paxos-archive-CLUSTER-TIMELINE-FIRST-LAST-TIME-WRITER.ERA.log
//
// All files of one timeline are of one history, and have one set of keys. ERA identifies the log up to slot LAST, which
// shows whether two timelines are of one history. Release 6 has left it out.
//
// Catalog.Survey says from the names what can be restored, and everybody asks it. Whoever finds a damaged file leaves a
// note beside it, which later surveys heed.
//
// The package does not restore: a Log is one more source for package salvage.
package archive
