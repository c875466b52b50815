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

// This file keeps a learner's packs within its volume, the file system of its data directory. A save is a snapshot,
// which writes new values to packs and frees old ones. The keeper is the part of the node that writes the snapshots. In
// a cluster with few learners, each keeps a second copy of every pack, its twin (see packs.Copies).

const (
	volumeEvery  = time.Second // how often the volume is checked
	unknownBytes = 1 << 50     // the assumed size of a file system that reports none
	// One copy of the state may take 1/volumeDivisor of the volume. Another learner's copy takes as much during a
	// transfer, and the rest is for overwritten values and a machine's journal.
	volumeDivisor = 3
	// A state that exceeds its share of a volume at the start may grow by 1/growthDivisor.
	growthDivisor = 4
	// Some file systems report a size that fluctuates. A new limit is announced only if it differs by 1/jitterDivisor.
	jitterDivisor = 32
	// A learner keeps a reserve of free space. Its size is --snapshot-bytes, which is the log of eight saves, for each
	// copy of the packs, but at most 1/reserveDivisor of the usable space. The learner needs that room to save
	// deletions, and to copy the live values out of a pack.
	reserveDivisor = 8
	// Writes resume when the free room exceeds the reserve by 1/resumeDivisor.
	resumeDivisor = 4
	// Memory is returned to the system whenever saves have written another releaseBytes.
	releaseBytes = 16 << 20
)

// watchVolume keeps a learner's packs within its volume, until ctx ends. Every volumeEvery it updates the learner's
// limit and its lost keys, and asks for an extra save if that would repair the packs, or free space.
func (n *storeNode) watchVolume(ctx context.Context) {
	m, files := n.stateMachine, &budget.Hold{Account: n.Budget.Files, Caller: "packs"}
	defer files.Release()
	var saves extraSaves
	var releaser memoryReleaser
	for held := int64(0); ; {
		stats, keeper := m.packs.Stats(), m.disk.Keeper.Stats()
		// Charge the open packs to the process's budget of files. Force adds the increase, and Return the decrease.
		files.Force(stats.Files - held)
		files.Return(held - stats.Files)
		held = stats.Files
		releaser.update(stats)
		lost := m.packs.Lost()
		space, err := n.process.Disk.SpaceOf(n.Settings.Data)
		if err != nil {
			n.Log.WithError(err).Debug("the size of the volume is unknown") // the next save ends the node
		} else if n.Loop.Inspect(ctx, func() {
			n.fitVolume(space, keeper.NoRoom)
			n.updateLostKeys(lost)
			now := packsState{stats, m.DiskRoom().Used, m.isDiskLow}
			now.NeedsSave = needsCleanup(stats, keeper) || now.Copies > packs.Copies(m.Members())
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

// fitVolume derives the learner's limit from its volume, and records whether space is low. noRoom says that the last
// snapshot did not fit. It runs in the loop.
//
// Unless the settings name a limit, the learners on one volume get equal shares. Space is low if less than the reserve
// is free. That stops the cluster's writes only if the acceptors need this learner's snapshots to truncate their logs.
func (n *storeNode) fitVolume(space wal.Space, noRoom bool) {
	m, s := n.stateMachine, n.Settings
	space = cmp.Or(space, wal.Space{Free: unknownBytes})
	members := m.Members()
	members.Configuration = cmp.Or(members.Configuration, s.Seeds().Unformed()) // a restored state has none at first
	size, copies := space.Used+space.Free, int64(packs.Copies(members))
	m.volume.Store(&space.Volume)
	unshared := size / volumeDivisor / copies // the limit if no other learner uses the volume
	// A store may have grown while it had the volume to itself, and a restart must not make it refuse writes.
	m.storedAtStart = cmp.Or(m.storedAtStart, 1+int64(m.DiskRoom().Used))
	share := max(unshared/(1+m.learnersOnVolume.Load()), min(unshared, m.storedAtStart+m.storedAtStart/growthDivisor))
	limit, own := int(cmp.Or(s.StoredLimit, share)), &m.limit.own
	if max(limit-own.DiskBytes, own.DiskBytes-limit) > limit/jitterDivisor {
		own.DiskBytes = limit
	}
	own.Bytes = int(s.StateBytes()) // the process's memory may change
	m.limit.ownMemory.Store(int64(own.Bytes))
	m.limit.ownDisk.Store(int64(own.DiskBytes))
	if m.OnDisk() {
		m.limit.diskUsed.Store(int64(m.DiskRoom().Used)) // recovery needs this even if no quorum was found
	}
	usable := space.Free + m.disk.Keeper.Stats().DiskBytes // other files may take the rest
	needed := min(copies*int64(s.SnapshotBytes), min(size, usable)/reserveDivisor)
	m.limit.reserve = int(needed)
	if m.isDiskLow {
		needed += needed / resumeDivisor
	}
	m.free, m.isDiskLow, m.limit.shortage = space.Free, m.OnDisk() && (noRoom || space.Free < needed), ""
	l := n.Role.Learner
	// A learner that needs another learner's snapshot could not apply the deletions that end a shortage, so it must not
	// stop writes.
	if l.NoteShortage(m.isDiskLow); m.isDiskLow && l.IsNeeded() && l.Behind() == 0 {
		m.limit.shortage = fmt.Sprintf("the disk of %s has too little room to save values: %s has %d of %d bytes "+
			"free; delete keys and compact, remove other files, or enlarge the disk", s.ID, s.Data, space.Free, size)
	}
}

// LogRevision returns the revision, which GET /chosen reports to archives.
func (m *storeMachine) LogRevision() uint64 { return uint64(m.Revision()) }

// MostUnsaved returns how many bytes of log the learner may apply while its snapshots do not fit on the disk. With
// values on disk, it can use the memory that is reserved for snapshots of the whole state.
func (m *storeMachine) MostUnsaved() int { return m.limit.own.Bytes / 2 }

// CheckLearners refuses a change that leaves so few learners that each must keep twins of its packs, unless the twins
// fit.
func (m *storeMachine) CheckLearners(wanted []paxos.NodeID) error {
	if !m.OnDisk() || len(wanted) >= packs.LearnersWithoutTwins || packs.Copies(m.Members()) > 1 {
		return nil
	}
	room := m.DiskRoomAt(wanted)
	fitsHere := m.packs.DiskBytes()+int64(m.limit.reserve) <= m.free || !slices.Contains(wanted, m.limit.own.Learner)
	if room.Limit /= 2; fitsHere && !room.Exceeded(false) {
		return nil
	}
	return fmt.Errorf("fewer than %d learners keep each value twice, and a second copy of %d bytes does not fit: "+
		"%s allows %d for each at %s, and %s has %d free", packs.LearnersWithoutTwins, room.Used, room.Flag, room.Limit,
		room.Learner, m.limit.own.Learner, m.free)
}

// CheckNewLearner refuses a learner whose limits would stop all writes as soon as it is a member.
func (m *storeMachine) CheckNewLearner(id paxos.NodeID, limits api.Limits) error {
	check := func(room kv.Room, own paxos.Number) error {
		// Only a limit below the cluster's is a reason to refuse, so that a full store can still replace a machine.
		lowers := room.Limit == 0 || int(own) < room.Limit-room.Limit/jitterDivisor
		if room.Limit, room.Used = int(own), room.Used-room.History; lowers && room.Exceeded(false) {
			return fmt.Errorf("the state has %d bytes, and %s allows %d at %s", room.Used, room.Flag, room.Limit, id)
		}
		return nil
	}
	err := check(m.MemoryRoom(), cmp.Or(limits.OwnStateBytes, limits.StateBytes))
	if err == nil && m.OnDisk() {
		return check(m.DiskRoom(), limits.OwnDiskBytes)
	}
	return err
}

// packsState holds the inputs that decide what a save can free or repair.
type packsState struct {
	packs.Stats
	stored    int // bytes of the state
	isDiskLow bool
}

// needsCleanup reports whether an extra snapshot should repair the packs or remove their garbage (NeedsSave). An extra
// snapshot counts as a regular snapshot, and lets the acceptors truncate. So if the newest snapshot is an interim one
// (keeper.Newest is not keeper.Last), a little garbage waits for the next save.
func needsCleanup(stats packs.Stats, keeper snapshot.Stats) bool {
	garbage := stats.DiskBytes - stats.KeptBytes*int64(stats.Copies)
	return stats.NeedsRepair || stats.NeedsSave && (keeper.Newest == keeper.Last || garbage > packs.DefaultPackBytes)
}

// maxFutileSaves is how many extra saves in a row may change nothing. Removing a pack takes three saves: the first
// stops using the pack, the second replaces the older snapshot that lists it, and the third checks and deletes it. The
// rest allow for retries on a full disk.
const maxFutileSaves = 8

// extraSaves paces the snapshots that a learner takes only to clean up its packs.
type extraSaves struct {
	last   packsState
	futile int       // saves since last has changed
	saved  int64     // the keeper's count at the last call
	next   time.Time // no save is due before this time
}

// isDue reports whether the learner should save now. After any save it waits as long as that save took, so a busy
// learner has only its regular saves.
func (e *extraSaves) isDue(state packsState, keeper snapshot.Stats, now time.Time) bool {
	if keeper.Saved != e.saved || keeper.NoRoom {
		e.futile++
	}
	if keeper.Saved != e.saved {
		e.saved, e.next = keeper.Saved, now.Add(keeper.LastTook)
	}
	if state != e.last {
		e.last, e.futile = state, 0
	}
	return (state.NeedsSave || state.isDiskLow) && e.futile < maxFutileSaves && now.After(e.next)
}

// memoryReleaser returns the memory and disk space that saves have freed. A removed pack keeps its disk blocks until
// the garbage collector has closed its file.
type memoryReleaser struct {
	last        packs.Stats // at the last release
	collections int         // forced collections that remain
}

func (r *memoryReleaser) update(stats packs.Stats) {
	tuning.NoteStored(stats.KeptBytes)
	removed := stats.Removed != r.last.Removed
	if removed || stats.DiskBytes-r.last.DiskBytes >= releaseBytes {
		tuning.NoteRelease()
		r.last = stats
	}
	if removed && stats.LowOnSpace {
		r.collections = 2 // a reader's view may survive the first collection
	}
	if r.collections > 0 {
		r.collections--
		runtime.GC()
	}
}
