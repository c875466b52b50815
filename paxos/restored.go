package paxos

import (
	"crypto/sha256"
	"encoding/binary"
	"slices"
)

// RestoredID returns the id of a restored cluster. The id consists of at, the Unix time of the restore in microseconds,
// and a hash of all inputs to the cluster's first state. So a repeated restore recognises its cluster, and installs the
// same state. way names the method by which that state is made from the backup, and is "" for releases before 5.
func RestoredID(at uint64, backup Digest, way string) (id ClusterID) {
	binary.LittleEndian.PutUint64(id[:8], at) // little-endian, so that ids differ in their first digits
	sum := sha256.Sum256(slices.Concat(id[:8], backup[:], []byte(way)))
	copy(id[8:], sum[:])
	if way == "" {
		return id
	}
	return id.Marked()
}

// RestoredAt returns the time in a result of RestoredID.
func (id ClusterID) RestoredAt() uint64 { return binary.LittleEndian.Uint64(id[:8]) }
