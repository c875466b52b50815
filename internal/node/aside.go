package node

import (
	"cmp"
	"errors"
	"io"
	"syscall"

	"paxos/internal/disk/snapshot"
	"paxos/internal/disk/wal"
	"paxos/paxos"
)

// BeginAnew sets aside the data files of an acceptor or a learner (see wal.PutAside). The directory must not be in use.
// Afterwards the disk is blank, or has the identity id if id is not nil.
func BeginAnew(fsys wal.FS, dir string, id *paxos.Identity) error {
	if err := wal.PutAside(fsys, dir, snapshot.FileSuffixes()...); err != nil || id == nil {
		return err
	}
	return wal.WriteIdentity(fsys, dir, wal.StoredIdentity{Version: paxos.MembersVersion, Identity: *id})
}

// Stage saves the first state of a recovered cluster beside the learner's own files, and verifies it. Only then does it
// write the identity with which the next start switches to that state (see wal.Switch). After an error the old files
// are still in force, or the new ones are complete. body has the form of a backup, and store becomes the id of the
// learner's disk in the new cluster.
func (d *LearnerDisk) Stage(body io.Reader, store paxos.StoreID) (snapshot.Imported, error) {
	if err := wal.DropNext(d.fs, d.dir); err != nil {
		return snapshot.Imported{}, err
	}
	in, err := d.stage(body, store)
	if err != nil {
		_ = wal.DropNext(d.fs, d.dir) // the next start tries again
	}
	return in, err
}

// stage does the work of Stage. The keeper, which manages snapshot files, here writes to wal.Next: the set of files
// that the next start switches to.
func (d *LearnerDisk) stage(body io.Reader, store paxos.StoreID) (in snapshot.Imported, _ error) {
	next := wal.StoredIdentity{Version: paxos.MembersVersion,
		Identity: paxos.Identity{Standing: paxos.Member, Node: d.opts.Node, Store: store, Config: d.opts.Seeds}}
	options := d.opts.keeperOptions(wal.Next(d.fs), d.dir)
	options.Raise = func(version paxos.Number) error {
		next.Version = max(next.Version, version)
		return nil
	}
	keeper, _, err := snapshot.Open(options)
	if err != nil {
		return in, err
	}
	if in, err = keeper.Import(body, "the body", snapshot.ToSave); err != nil {
		return in, errors.Join(err, keeper.Close())
	}
	answers, err := keeper.Do(paxos.SaveSnapshot{Cluster: in.Cluster, Config: in.Config, State: in.State})
	if err = cmp.Or(err, keeper.Close()); err != nil {
		return in, err
	}
	if saved, _ := answers[0].(paxos.SnapshotSaved); saved.Slot != in.Slot {
		return in, syscall.ENOSPC
	}
	next.Cluster = in.Cluster
	return in, wal.WriteIdentity(options.FS, d.dir, next)
}
