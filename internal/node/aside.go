package node

import (
	"paxos/internal/disk/snapshot"
	"paxos/internal/disk/wal"
	"paxos/paxos"
)

// BeginAnew sets aside the data files of an acceptor or a learner (see wal.PutAside). The directory must not be in use.
// Afterwards the disk is blank, or has the identity id if id is not nil.
func BeginAnew(fsys wal.FS, dir string, id *paxos.Identity) error {
	if err := wal.PutAside(fsys, dir, snapshot.Endings()...); err != nil || id == nil {
		return err
	}
	return wal.WriteIdentity(fsys, dir, wal.Stored{Version: paxos.MembersVersion, Identity: *id})
}
