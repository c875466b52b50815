package snapshot

import (
	"fmt"

	"paxos/paxos"
)

// DamageError reports that a file is not as it was written. No state from such a file is ever used.
type DamageError struct {
	File   string
	Offset int64 // of the first defect, in bytes
	Reason string
	Cut    bool   // the file is truncated
	Begins []byte // the file's first bytes, if it is not a snapshot at all
}

func (e *DamageError) Error() string {
	return fmt.Sprintf("%s is damaged at byte %d: %s", e.File, e.Offset, e.Reason)
}

// UnknownError reports that a file is intact but this release cannot read it. A learner that gets this error must stop:
// if it continued from an older snapshot, it would skip data that it does not understand.
type UnknownError struct {
	File   string
	Reason string
}

func (e *UnknownError) Error() string {
	return fmt.Sprintf("%s is intact but cannot be read: %s: written by a newer version?", e.File, e.Reason)
}

// ForeignError reports that a file is intact but belongs to another cluster.
type ForeignError struct {
	File       string
	Have, Want string
}

func (e *ForeignError) Error() string {
	return fmt.Sprintf("%s belongs to cluster %s, this learner to %s", e.File, e.Have, e.Want)
}

// checkHeader returns a *ForeignError unless h names cluster. A zero cluster is not yet known and matches any header.
// The configuration is not checked, because a snapshot may have any of the cluster's past configurations.
func checkHeader(file string, h Header, cluster paxos.ClusterID) error {
	if !cluster.IsZero() && h.Cluster != cluster {
		return &ForeignError{file, h.Cluster.String(), cluster.String()}
	}
	return nil
}
