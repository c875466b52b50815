package snapshot

import (
	"fmt"

	"paxos/paxos"
)

// DamageError says that a file is not as it was written. Nothing of it is ever
// loaded.
type DamageError struct {
	File   string
	Offset int64 // in bytes, where the first thing that is wrong begins
	Reason string
	Cut    bool   // the file ends before the snapshot does
	Begins []byte // with what a file begins that is no snapshot at all
}

// Error implements error.
func (e *DamageError) Error() string {
	return fmt.Sprintf("%s is damaged at byte %d: %s", e.File, e.Offset, e.Reason)
}

// UnknownError says that a file is intact but cannot be read by this version.
// A learner that finds one must stop: to go on from an older one would be to
// skip what it does not understand.
type UnknownError struct {
	File   string
	Reason string
}

// Error implements error.
func (e *UnknownError) Error() string {
	return fmt.Sprintf("%s is intact but cannot be read: %s: written by a newer version?", e.File, e.Reason)
}

// ForeignError says that a file is whole and belongs to another cluster.
type ForeignError struct {
	File       string
	Have, Want string
}

// Error implements error.
func (e *ForeignError) Error() string {
	return fmt.Sprintf("%s belongs to cluster %s, this learner to %s", e.File, e.Have, e.Want)
}

// checkHeader compares the cluster of a file with the one it should be of; one that is not known yet may be any. The
// configuration may be any that the cluster has had.
func checkHeader(file string, h Header, cluster paxos.ClusterID) error {
	if !cluster.IsZero() && h.Cluster != cluster {
		return &ForeignError{file, h.Cluster.String(), cluster.String()}
	}
	return nil
}
