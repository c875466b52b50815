package paxos

import (
	"encoding/binary"
	"hash/crc32"
)

// markAt is where the mark begins in a ClusterID.
const markAt = 12

// Marked returns c with its last four bytes replaced by a checksum of the others. Releases from PacksVersion on mark
// the clusters that they initialise, which may therefore have newer defaults. The log cannot tell that: every cluster
// begins at FirstVersion, and its first write may come before the raises.
func (c ClusterID) Marked() ClusterID {
	binary.BigEndian.PutUint32(c[markAt:], crc32.ChecksumIEEE(c[:markAt]))
	return c
}

// IsMarked reports whether c comes from Marked or Closed.
func (c ClusterID) IsMarked() bool { return c == c.Marked() || c.IsClosed() }

// Closed is like Marked, but inverts the checksum. It marks a cluster that must not serve a caller without a
// credential. That is in the id, because the id is older than every state of the cluster, and every node has it.
func (c ClusterID) Closed() ClusterID {
	binary.BigEndian.PutUint32(c[markAt:], ^crc32.ChecksumIEEE(c[:markAt]))
	return c
}

// IsClosed reports whether c comes from Closed.
func (c ClusterID) IsClosed() bool { return c == c.Closed() }

// MarkedLike returns c with the mark of another id, if that has one.
func (c ClusterID) MarkedLike(other ClusterID) ClusterID {
	switch {
	case other.IsClosed():
		return c.Closed()
	case other.IsMarked():
		return c.Marked()
	}
	return c
}
