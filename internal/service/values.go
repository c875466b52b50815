package service

import (
	"iter"

	"github.com/sirupsen/logrus"

	"paxos/internal/base/random"
	"paxos/internal/disk/packs"
	"paxos/internal/disk/snapshot"
	"paxos/internal/kv"
	"paxos/internal/store/storeconfig"
	"paxos/paxos"
)

// A pack, a file of values, holds 1/packsPerSnapshot of --snapshot-bytes. With values on disk, a learner saves after
// every eighth of --snapshot-bytes, so a pack has room for the log of two saves.
const packsPerSnapshot = 4

// NewShelf returns the manager of a learner's packs, which package snapshot calls a shelf. keeper holds the options of
// the snapshot writer, whose directory the packs share. NewShelf implements assembly.Shelver.
func (p *process) NewShelf(keeper snapshot.Options, log *logrus.Entry) snapshot.Shelf {
	return packs.New(packs.Options{
		FS:        keeper.FS,
		Dir:       keeper.Dir,
		ID:        random.ID(),
		PackBytes: int64(p.settingsOf(paxos.LearnerRole).SnapshotBytes / packsPerSnapshot),
		Room:      keeper.Room,
		Warn:      func(err error) { log.Warnf("a pack has a flaw: %v", err) },
		// Copies yields the candidates with which a damaged value may be repaired.
		Copies: func(h kv.Head) iter.Seq[string] {
			return func(yield func(string) bool) {
				if c := p.copier.Load(); c != nil {
					c.eachCopy(h, yield)
				}
			}
		},
	})
}

// wantsDisk reports whether this learner should propose to move the values from memory to disk. With --values auto it
// does so only if that frees much memory, and the state would take at most half of its limit on disk.
func (m *storeMachine) wantsDisk() bool {
	switch m.values {
	case storeconfig.ValuesOnDisk:
		return !m.OnDisk() && m.mayMoveValues()
	case storeconfig.ValuesAuto:
		// The move cannot be undone, so if the disk has no room for growth, the operator must decide. The same holds in
		// a cluster that an earlier release created, which is recognised by an id without a mark (see paxos/mark.go).
		return m.disk.Cluster().IsMarked() && m.ShouldMoveValues() && m.DiskRoom().Used <= m.limit.own.DiskBytes/2 &&
			m.mayMoveValues()
	}
	return false
}

// mayMoveValues reports whether the cluster and this learner's disk are ready for packs, and logs why not.
func (m *storeMachine) mayMoveValues() bool {
	obstacle, size := "", m.DiskRoom().Used
	switch {
	case m.Version() < paxos.OldestVersion:
		return false // the version is about to be raised
	case size > m.limit.own.DiskBytes:
		obstacle = "they exceed --stored-limit-bytes: raise it, or enlarge the disk"
	case int64(packs.Copies(m.Members())*size+m.limit.reserve) > m.free:
		obstacle = "the disk has no room for them beside the snapshots: remove other files, or enlarge it"
	}
	if obstacle != "" && obstacle != m.obstacle && !m.Empty() {
		m.obstacle = obstacle
		m.log.Warnf("the values stay in memory, because %s", obstacle)
	}
	return obstacle == ""
}
