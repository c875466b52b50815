package node

import (
	"paxos/internal/disk/snapshot"
	"paxos/internal/disk/wal"
	"paxos/paxos"
)

// BeginAnew puts aside all that an acceptor or a learner has in its directory, which nobody may have open. The disk is
// blank then, or has the given identity if that is not nil.
func BeginAnew(fsys wal.FS, dir string, id *paxos.Identity) error {
	if err := wal.PutAside(fsys, dir, snapshot.Endings()...); err != nil || id == nil {
		return err
	}
	return wal.WriteIdentity(fsys, dir, wal.Stored{Version: paxos.MembersVersion, Identity: *id})
}
