// Package backups keeps backups of a cluster in a place: a directory, or a bucket of an
// S3-compatible store. It stores one under a name that tells cluster and time, proves it
// by reading it back, and removes the old ones.
//
// It does not make backups: their bytes are a snapshot's (internal/disk/snapshot), which
// internal/ctl has from a learner. It does not decide when one is due either.
package backups
