package node

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"sync/atomic"

	"paxos/internal/disk/snapshot"
	"paxos/internal/disk/wal"
	"paxos/paxos"
)

// LearnerDisk is the data directory of a learner: the identity file, and the snapshots that Keeper manages.
type LearnerDisk struct {
	Keeper *snapshot.Keeper
	Shelf  snapshot.Shelf // manages the files of values that are kept on disk; may be nil

	fs      wal.FS
	dir     string
	opts    LearnerOptions
	stored  atomic.Pointer[wal.StoredIdentity] // the durable identity; its readers never wait for the disk
	writing chan struct{}                      // capacity 1; held while the identity changes
}

// LearnerOptions names the expected owner of the disk, and configures how its snapshots are read.
type LearnerOptions struct {
	Node  paxos.NodeID
	Seeds paxos.Seeds
	// FreshStore is a random id, new at each start. It becomes the disk's id if the directory has none yet.
	FreshStore paxos.StoreID
	// NewShelf, if not nil, creates LearnerDisk.Shelf for a keeper that has these options.
	NewShelf func(snapshot.Options) snapshot.Shelf
	// Decode, Skims, Room and Sizes are passed on to snapshot.Options.
	Decode func(io.Reader) (paxos.State, error)
	Skims  bool
	Room   func() (int64, error)
	Sizes  snapshot.Sizes
}

func (o LearnerOptions) keeperOptions(fsys wal.FS, dir string) snapshot.Options {
	options := snapshot.Options{FS: fsys, Dir: dir, Decode: o.Decode, Skims: o.Skims, Room: o.Room, Sizes: o.Sizes}
	if o.NewShelf != nil {
		options.Shelf = o.NewShelf(options)
	}
	return options
}

// damagedDiskAdvice is the advice to the operator of a learner whose identity is damaged.
const damagedDiskAdvice = "start the learner with a new data directory, and keep the old one until the learner has " +
	"caught up: the old snapshots may be the only copy, and paxosctl restore takes their directory"

// OpenLearnerDisk reads the data directory of a learner. It refuses a disk that is damaged, belongs to another node, or
// was made for other acceptors. The error then explains the problem, and the process must exit.
func OpenLearnerDisk(fsys wal.FS, dir string, opts LearnerOptions) (*LearnerDisk, snapshot.Found, error) {
	d := &LearnerDisk{fs: fsys, dir: dir, opts: opts, writing: make(chan struct{}, 1)}
	if err := wal.Switch(fsys, dir, snapshot.FileSuffixes()...); err != nil {
		return nil, snapshot.Found{}, fmt.Errorf("switching to the recovered state in %s: %w", dir, err)
	}
	if err := d.identify(opts); err != nil {
		return nil, snapshot.Found{}, err
	}
	options := opts.keeperOptions(fsys, dir)
	options.Cluster, options.Bind, options.Raise = d.Cluster(), d.Adopt, d.Raise
	keeper, found, err := snapshot.Open(options)
	if err != nil {
		return nil, found, err
	}
	d.Keeper, d.Shelf = keeper, options.Shelf
	return d, found, nil
}

// identify reads and checks the disk's identity, or creates one for a blank disk. It also counts this start.
func (d *LearnerDisk) identify(opts LearnerOptions) error {
	stored, found, err := wal.ReadIdentity(d.fs, d.dir)
	var damage *wal.DamageError
	switch {
	case errors.As(err, &damage):
		return fmt.Errorf("%s is damaged at byte %d: %s; %s",
			damage.File, damage.Offset, damage.Reason, damagedDiskAdvice)
	case err != nil:
		return err
	case found && stored.Node != opts.Node:
		return fmt.Errorf("the disk in %s belongs to %s, this is %s", d.dir, stored.Node, opts.Node)
	case found && stored.Cluster.IsZero():
		stored.Config = opts.Seeds // the learner has learned nothing, so its lists of members may still be corrected
	case found && stored.Version < paxos.MembersVersion && stored.Config.Stamp() != opts.Seeds.Stamp():
		return fmt.Errorf("the disk in %s was made for the acceptors %v, the configuration says %v",
			d.dir, stored.Config.Acceptors, opts.Seeds.Acceptors)
	}
	if !found {
		if err := d.checkBlank(); err != nil {
			return err
		}
		stored.Identity = paxos.Identity{Node: opts.Node, Store: opts.FreshStore, Config: opts.Seeds}
	}
	stored.Starts++
	return d.write(wal.WriteIdentityAtStart, stored)
}

// checkBlank refuses a directory that has no identity but holds a journal or snapshots.
func (d *LearnerDisk) checkBlank() error {
	journal, err := wal.Exists(d.fs, d.dir)
	var damage *wal.DamageError
	if err != nil && !errors.As(err, &damage) {
		return err
	}
	if journal || damage != nil {
		return fmt.Errorf("%s holds an acceptor's journal, but this node is a learner", d.dir)
	}
	snapshots, err := snapshot.Exists(d.fs, d.dir)
	if err == nil && snapshots {
		err = fmt.Errorf("%s holds snapshots but no identity: the disk is damaged; %s", d.dir, damagedDiskAdvice)
	}
	return err
}

func (d *LearnerDisk) write(
	writeIdentity func(wal.FS, string, wal.StoredIdentity) error, stored wal.StoredIdentity,
) error {
	if err := writeIdentity(d.fs, d.dir, stored); err != nil {
		return fmt.Errorf("identity in %s: %w", d.dir, err)
	}
	d.stored.Store(&stored)
	return nil
}

// lockIdentity returns a copy of the identity. Nobody else changes the identity until the caller calls done.
func (d *LearnerDisk) lockIdentity() (stored wal.StoredIdentity, done func()) {
	d.writing <- struct{}{}
	return *d.stored.Load(), func() { <-d.writing }
}

// Adopt durably binds an unbound disk to cluster. A bound disk refuses every other cluster. Any goroutine may call it.
func (d *LearnerDisk) Adopt(cluster paxos.ClusterID) error {
	stored, done := d.lockIdentity()
	defer done()
	switch stored.Cluster {
	case cluster:
		return nil
	case paxos.ClusterID{}:
		stored.Cluster, stored.Standing = cluster, paxos.Member
		return d.write(wal.WriteIdentity, stored)
	}
	return fmt.Errorf("the disk in %s belongs to cluster %s, the acceptors to cluster %s. Keep it: it may be the "+
		"only copy of its cluster's state. To get that state back, start all acceptors with new data directories, "+
		"then the learners, and run paxosctl recover. To join the acceptors' cluster, start this learner with a new "+
		"data directory", d.dir, stored.Cluster, cluster)
}

// Raise records the cluster's version durably, so that a release that cannot read this version leaves the disk alone.
// Call it before writing any data of that version. Any goroutine may call it.
func (d *LearnerDisk) Raise(version paxos.Number) error {
	stored, done := d.lockIdentity()
	defer done()
	if version <= max(stored.Version, paxos.FirstVersion) {
		return nil
	}
	stored.Version = version
	return d.write(wal.WriteIdentity, stored)
}

// Leave records durably that the learner has left its cluster for a recovery. Any goroutine may call it.
func (d *LearnerDisk) Leave() error {
	stored, done := d.lockIdentity()
	defer done()
	if stored.Standing == paxos.Left || stored.Cluster.IsZero() {
		return nil
	}
	stored.Standing = paxos.Left
	return d.write(wal.WriteIdentity, stored)
}

// Left reports whether the learner has left its cluster.
func (d *LearnerDisk) Left() bool { return d.stored.Load().Standing == paxos.Left }

// Cluster returns the cluster that the disk is bound to, or zero if it is not yet bound.
func (d *LearnerDisk) Cluster() paxos.ClusterID { return d.stored.Load().Cluster }

// Version returns the cluster's version as the disk has recorded it, or 0.
func (d *LearnerDisk) Version() paxos.Number { return d.stored.Load().Version }

// Store returns the id of the disk itself.
func (d *LearnerDisk) Store() paxos.StoreID { return d.stored.Load().Store }

// Starts returns how often the learner has started with this disk.
func (d *LearnerDisk) Starts() uint64 { return d.stored.Load().Starts }

// File returns a small file in the learner's directory, for the state machine's own use.
func (d *LearnerDisk) File(name string) snapshot.ChecksummedFile {
	return snapshot.NewChecksummedFile(d.fs, filepath.Join(d.dir, name))
}

// Close closes the files. All saved snapshots are already durable.
func (d *LearnerDisk) Close() error { return d.Keeper.Close() }
