package service

import (
	"cmp"
	"context"
	"fmt"
	"runtime"
	"slices"
	"time"

	"paxos/client/api"
	"paxos/internal/base/budget"
	"paxos/internal/base/sleep"
	"paxos/internal/base/tuning"
	"paxos/internal/disk/packs"
	"paxos/internal/disk/snapshot"
	"paxos/internal/disk/wal"
	"paxos/internal/kv"
	"paxos/paxos"
)

const (
	volumeEvery  = time.Second
	unknownBytes = 1 << 50 // of a file system that reports no size
	// One copy of the state may take 1/volumePart of the volume. Another learner's copy takes as much in a transfer,
	// and the rest is for dead values and a machine's journal.
	volumePart = 3
	// A state that exceeds its share of a volume at the start may grow by 1/growthPart.
	growthPart = 4
	// Some file systems report a size that wavers. A limit is stated anew only if it differs by 1/waverPart.
	waverPart = 32
	// A learner keeps room for the log of eight saves, which is --snapshot-bytes, but at most 1/reservePart of what
	// it can use. It needs that room to save deletions, and to copy the survivors of a pack.
	reservePart = 8
	// Writes resume when the free room exceeds the reserve by 1/resumePart.
	resumePart = 4
	// After saves of releaseBytes, their memory is worth returning.
	releaseBytes = 16 << 20
)

// watchVolume keeps a learner's packs within its volume, until ctx ends.
func (n *storeNode) watchVolume(ctx context.Context) {
	m, files := n.machine, &budget.Hold{Account: n.Budget.Files, Caller: "packs"}
	defer files.Release()
	var saves extraSaves
	var garbage releases
	for held := int64(0); ; {
		stats, keeper := m.shelf.Stats(), m.disk.Keeper.Stats()
		files.Force(stats.Files - held)
		files.Return(held - stats.Files)
		held = stats.Files
		garbage.note(stats)
		lost := m.shelf.Lost()
		space, err := n.process.Disk.SpaceOf(n.Settings.Data)
		if err != nil {
			n.Log.WithError(err).Debug("the size of the volume is unknown") // the next save ends the node
		} else if n.Loop.Inspect(ctx, func() {
			n.fitVolume(space, keeper.NoRoom)
			n.noteLostKeys(lost)
			now := packsOutlook{stats, m.DiskRoom().Used, m.short}
			now.Untidy = needsTidying(stats, keeper) || now.Copies > packs.Copies(m.Members())
			if m.OnDisk() && saves.isDue(now, keeper, time.Now()) {
				n.Role.Learner.SaveAgain()
			}
		}) != nil {
			return // the node is stopping
		}
		if !sleep.For(ctx, tuning.UntilNext(volumeEvery)) {
			return
		}
	}
}

// fitVolume derives the learner's limit from its volume, and notes whether room is short. It runs in the loop.
func (n *storeNode) fitVolume(space wal.Space, noRoom bool) {
	m, s := n.machine, n.Settings
	space = cmp.Or(space, wal.Space{Free: unknownBytes})
	members := m.Members()
	members.Configuration = cmp.Or(members.Configuration, s.Seeds().Unformed()) // a restored state has none at first
	size, copies := space.Used+space.Free, int64(packs.Copies(members))
	m.volume.Store(&space.Volume)
	whole := size / volumePart / copies
	// A store may have grown while it had the volume to itself, and a restart must stop no write.
	m.storedAtStart = cmp.Or(m.storedAtStart, 1+int64(m.DiskRoom().Used))
	share := max(whole/(1+m.sharers.Load()), min(whole, m.storedAtStart+m.storedAtStart/growthPart))
	most, own := int(cmp.Or(s.StoredLimit, share)), &m.limit.own
	if max(most-own.DiskBytes, own.DiskBytes-most) > most/waverPart {
		own.DiskBytes = most
	}
	own.Bytes = int(s.StateBytes()) // the process's memory may change
	m.limit.ownMemory.Store(int64(own.Bytes))
	m.limit.ownDisk.Store(int64(own.DiskBytes))
	if m.OnDisk() {
		m.limit.diskUsed.Store(int64(m.DiskRoom().Used)) // recover needs it of a learner that has found no quorum
	}
	usable := space.Free + m.disk.Keeper.Stats().DiskBytes // other files may take the rest
	needed := min(copies*int64(s.SnapshotBytes), min(size, usable)/reservePart)
	m.limit.reserve = int(needed)
	if m.short {
		needed += needed / resumePart
	}
	m.free, m.short, m.limit.shortage = space.Free, m.OnDisk() && (noRoom || space.Free < needed), ""
	l := n.Role.Learner
	// A learner that needs a transfer could not apply the deletions that end a shortage, so it must not stop writes.
	if l.NoteShortage(m.short); m.short && l.IsNeeded() && l.Behind() == 0 {
		m.limit.shortage = fmt.Sprintf("the disk of %s has too little room to save values: %s has %d of %d bytes "+
			"free; delete keys and compact, remove other files, or enlarge the disk", s.ID, s.Data, space.Free, size)
	}
}

// LogRevision returns the revision, which GET /chosen reports to archives.
func (m *storeMachine) LogRevision() uint64 { return uint64(m.Revision()) }

// MostUnsaved returns how many bytes of log the learner may apply while its snapshots do not fit on the disk. With
// values on disk, it can use the memory that is reserved for snapshots of the whole state.
func (m *storeMachine) MostUnsaved() int { return m.limit.own.Bytes / 2 }

// CheckLearners refuses a change to so few learners that each would need twins, unless these fit.
func (m *storeMachine) CheckLearners(wanted []paxos.NodeID) error {
	if !m.OnDisk() || len(wanted) >= packs.LearnersWithoutTwins || packs.Copies(m.Members()) > 1 {
		return nil
	}
	room := m.DiskRoomAt(wanted)
	fitsHere := m.shelf.DiskBytes()+int64(m.limit.reserve) <= m.free || !slices.Contains(wanted, m.limit.own.Learner)
	if room.Most /= 2; fitsHere && !room.Exceeded(false) {
		return nil
	}
	return fmt.Errorf("fewer than %d learners keep each value twice, and a second copy of %d bytes does not fit: "+
		"%s allows %d for each at %s, and %s has %d free", packs.LearnersWithoutTwins, room.Used, room.Flag, room.Most,
		room.Learner, m.limit.own.Learner, m.free)
}

// CheckNewLearner refuses a learner whose limits would stop all writes as soon as it is a member.
func (m *storeMachine) CheckNewLearner(id paxos.NodeID, limits api.Limits) error {
	check := func(room kv.Room, own paxos.Number) error {
		lowers := room.Most == 0 || int(own) < room.Most-room.Most/waverPart // a full store may replace a machine
		if room.Most, room.Used = int(own), room.Used-room.History; lowers && room.Exceeded(false) {
			return fmt.Errorf("the state has %d bytes, and %s allows %d at %s", room.Used, room.Flag, room.Most, id)
		}
		return nil
	}
	err := check(m.MemoryRoom(), cmp.Or(limits.OwnStateBytes, limits.StateBytes))
	if err == nil && m.OnDisk() {
		return check(m.DiskRoom(), limits.OwnDiskBytes)
	}
	return err
}

// packsOutlook has the inputs that decide what a save can free or repair.
type packsOutlook struct {
	packs.Stats
	stored int // bytes of the state
	short  bool
}

// needsTidying reports whether the packs call for an extra snapshot. That is a regular one, which lets the acceptors
// truncate. So a little garbage that an interim snapshot has left waits for the next save.
func needsTidying(shelf packs.Stats, keeper snapshot.Stats) bool {
	garbage := shelf.DiskBytes - shelf.KeptBytes*int64(shelf.Copies)
	return shelf.NeedsRepair || shelf.Untidy && (keeper.Newest == keeper.Last || garbage > packs.DefaultPackBytes)
}

// futileSaves is how many extra saves in a row may change nothing. Three remove a pack: one retires it, one displaces
// the older root, and one audits. The others are for retries on a full disk.
const futileSaves = 8

// extraSaves paces the snapshots that a learner takes only to tidy its packs.
type extraSaves struct {
	outlook packsOutlook
	futile  int       // saves since the outlook changed
	saved   int64     // the keeper's count at the last call
	next    time.Time // no save is due before
}

// isDue reports whether the learner should save now. After any save it waits as long as that save took, so a busy
// learner has only its regular saves.
func (e *extraSaves) isDue(outlook packsOutlook, keeper snapshot.Stats, now time.Time) bool {
	if keeper.Saved != e.saved || keeper.NoRoom {
		e.futile++
	}
	if keeper.Saved != e.saved {
		e.saved, e.next = keeper.Saved, now.Add(keeper.LastTook)
	}
	if outlook != e.outlook {
		e.outlook, e.futile = outlook, 0
	}
	return (outlook.Untidy || outlook.short) && e.futile < futileSaves && now.After(e.next)
}

// releases tells Go's collector what saves have freed. A removed pack keeps its blocks until its file is collected.
type releases struct {
	last        packs.Stats // at the last release
	collections int         // forced collections that remain
}

func (r *releases) note(stats packs.Stats) {
	tuning.NoteStored(stats.KeptBytes)
	removed := stats.Removed != r.last.Removed
	if removed || stats.DiskBytes-r.last.DiskBytes >= releaseBytes {
		tuning.NoteRelease()
		r.last = stats
	}
	if removed && stats.Short {
		r.collections = 2 // a reader's view may outlast the first
	}
	if r.collections > 0 {
		r.collections--
		runtime.GC()
	}
}
