package paxos

import (
	"crypto/sha256"
	"encoding/binary"
	"slices"
)

// RestoredID returns the id of a restored cluster. The id consists of the Unix time of the restore in microseconds, and
// a hash of all inputs to the cluster's first state. So a repeated restore recognises its cluster, and installs the
// same state. method names how that state is made from the backup, and is "" for releases before 5. With any other
// method, the id ends in a checksum (see Marked).
func RestoredID(unixMicros uint64, backup Digest, method string) (id ClusterID) {
	binary.LittleEndian.PutUint64(id[:8], unixMicros) // little-endian, so that ids differ in their first digits
	sum := sha256.Sum256(slices.Concat(id[:8], backup[:], []byte(method)))
	copy(id[8:], sum[:])
	if method == "" {
		return id
	}
	return id.Marked()
}

// RestoredAt returns the time in a result of RestoredID.
func (id ClusterID) RestoredAt() uint64 { return binary.LittleEndian.Uint64(id[:8]) }
