package paxos

import (
	"encoding/binary"
	"hash/crc32"
)

// A mark is a checksum in the last four bytes of a ClusterID. markOffset is where it begins.
const markOffset = 12

// Marked returns c with its last four bytes replaced by a checksum of the others. Releases from PacksVersion on mark
// the clusters that they initialise, so a marked cluster may have newer defaults. The log cannot show which release
// created a cluster: every cluster begins at FirstVersion, and its first write may come before the version is raised.
func (c ClusterID) Marked() ClusterID {
	binary.BigEndian.PutUint32(c[markOffset:], crc32.ChecksumIEEE(c[:markOffset]))
	return c
}

// IsMarked reports whether c comes from Marked or Closed.
func (c ClusterID) IsMarked() bool { return c == c.Marked() || c.IsClosed() }

// Closed is like Marked, but inverts the checksum. It marks a cluster that must not serve a caller without a
// credential. The mark is in the id because the id is older than every state of the cluster, and every node has it.
func (c ClusterID) Closed() ClusterID {
	binary.BigEndian.PutUint32(c[markOffset:], ^crc32.ChecksumIEEE(c[:markOffset]))
	return c
}

// IsClosed reports whether c comes from Closed.
func (c ClusterID) IsClosed() bool { return c == c.Closed() }

// MarkedLike returns c with the same kind of mark as other, or unchanged if other has no mark.
func (c ClusterID) MarkedLike(other ClusterID) ClusterID {
	switch {
	case other.IsClosed():
		return c.Closed()
	case other.IsMarked():
		return c.Marked()
	}
	return c
}
