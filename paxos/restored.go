package paxos

import (
	"crypto/sha256"
	"encoding/binary"
	"slices"
)

// RestoredID returns the id of a cluster that is restored at a Unix time in microseconds: the time, then a hash of all
// that its first state depends on. So a repeated restore recognises its cluster, and installs the same state. way says
// how that state is made from the backup, and is "" for releases before 5.
func RestoredID(at uint64, backup Digest, way string) (id ClusterID) {
	binary.LittleEndian.PutUint64(id[:8], at) // ids that people compare differ in their first digits
	sum := sha256.Sum256(slices.Concat(id[:8], backup[:], []byte(way)))
	copy(id[8:], sum[:])
	if way == "" {
		return id
	}
	return id.Marked()
}

// RestoredAt returns the time in a result of RestoredID.
func (id ClusterID) RestoredAt() uint64 { return binary.LittleEndian.Uint64(id[:8]) }
