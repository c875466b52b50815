// Package backups keeps files in a place: a directory, or a bucket of an S3-compatible store. It streams a file there,
// repeats requests that fail, and verifies the file by reading it back. It names backups by cluster and time, and
// removes old ones.
//
// It does not make backups: their bytes are a snapshot's (internal/disk/snapshot), which internal/ctl gets from a
// learner. Package archive keeps its files in the same places.
package backups
