package wal

import (
	"errors"
	"fmt"
	"path/filepath"

	"paxos/paxos"
)

// ErrClosed is the error that a journal's methods wrap after Close.
var ErrClosed = errors.New("the journal is closed")

// DamageError reports that a file is not as this package wrote it, so a promise or vote may be lost. An acceptor that
// gets this error must not vote.
type DamageError struct {
	File   string
	Offset int64 // of the first defect, in bytes
	Reason string
}

func (e *DamageError) Error() string {
	return fmt.Sprintf("%s is damaged at byte %d: %s: this acceptor may have forgotten what it promised and must not vote",
		e.File, e.Offset, e.Reason)
}

// ForeignError reports that a segment is intact but was written for another store. A segment is a file of the journal,
// and a store is one acceptor's disk, which has a random id.
type ForeignError struct {
	File string
	Want Binding // the store that was opened
	Have Binding // the store named in the segment's header
}

func (e *ForeignError) Error() string {
	return fmt.Sprintf("%s belongs to store %s of cluster %s, not to store %s of cluster %s: "+
		"this acceptor must not vote with a foreign journal",
		e.File, e.Have.Store, e.Have.Cluster, e.Want.Store, e.Want.Cluster)
}

// HeldError reports that another process has locked the data directory.
type HeldError struct {
	Dir    string
	Holder string // as written by the holder: node id, process id, host
}

func (e *HeldError) Error() string {
	return fmt.Sprintf("data directory %s is held by %s: two processes must never share one", e.Dir, e.Holder)
}

// UnsafeFileSystemError reports that a directory would lose its files when the machine or the container stops.
type UnsafeFileSystemError struct {
	Dir  string
	Kind string // "tmpfs", "ramfs", "overlayfs"
}

func (e *UnsafeFileSystemError) Error() string {
	return fmt.Sprintf("data directory %s is on %s, which loses its data when the pod or the host stops: "+
		"mount a volume there, or accept the loss with --allow-unsafe-filesystem", e.Dir, e.Kind)
}

// ReplayError wraps the error that Open's replay callback returned for an intact record.
type ReplayError struct {
	File   string
	Offset int64 // of the record, in bytes
	Err    error
}

func (e *ReplayError) Error() string {
	return fmt.Sprintf("%s: record at byte %d: %v", e.File, e.Offset, e.Err)
}

func (e *ReplayError) Unwrap() error { return e.Err }

// Binding ties a journal to its store. Every segment header contains the binding, and every checksum depends on it.
type Binding struct {
	Cluster paxos.ClusterID
	Store   paxos.StoreID
}

func damage(file string, offset int64, format string, args ...any) error {
	return &DamageError{File: filepath.Clean(file), Offset: offset, Reason: fmt.Sprintf(format, args...)}
}
