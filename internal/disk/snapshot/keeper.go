package snapshot

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"paxos/internal/disk/wal"
	"paxos/paxos"
)

// Options configures Open.
type Options struct {
	FS  wal.FS
	Dir string // must exist, and may hold other files too
	// Cluster is the cluster whose snapshots belong in Dir, or zero if the disk has never been used. If it is zero, the
	// keeper calls Bind, if not nil, before it keeps the first snapshot. Bind must make the cluster id durable.
	Cluster paxos.ClusterID
	Bind    func(paxos.ClusterID) error
	// Raise, if not nil, must make the cluster's version durable. The keeper calls it before it keeps a snapshot of a
	// state that has a Version method.
	Raise func(paxos.Number) error
	// Decode must read exactly the bytes that State.WriteTo wrote. An error means that it does not understand them.
	Decode func(io.Reader) (paxos.State, error)
	// Skims says that Decode skips most of a state's data, which is read from the file again later (see Skimmed).
	Skims bool
	// Shelf, if not nil, may keep a state in data files of its own. The snapshot file is then a root, which lists them.
	Shelf Shelf
	// Room, if not nil, returns how many more bytes the keeper may write to the disk.
	Room func() (int64, error)
	// Sizes controls how snapshots are written. Learners use the zero value.
	Sizes Sizes
}

// Sizes are in bytes; 0 selects the default. Snapshots of any chunk size can be read. Other sizes are only for tests:
// learners with different chunk sizes would write different files even for identical state bytes.
type Sizes struct {
	Chunk    int // the payload of a full chunk, at most ChunkBytes
	Sync     int // the bytes written between two syncs
	Previous int // the size of the largest previous snapshot that Open verifies
}

// Verifying a previous snapshot above maxVerifiedPreviousBytes would double the time of a start. Such a file stays on
// the disk in case the newest one is damaged, but it is not reported, so the acceptors do not count it for truncation.
const maxVerifiedPreviousBytes = 128 << 20

func (s Sizes) withDefaults() Sizes {
	return Sizes{cmp.Or(s.Chunk, ChunkBytes), cmp.Or(s.Sync, syncBytes), cmp.Or(s.Previous, maxVerifiedPreviousBytes)}
}

// Found describes the snapshots that Open found.
type Found struct {
	// State is the state in the newest intact snapshot, or nil if there is none.
	State paxos.State
	// Kept describes the intact snapshots. It is zero if there are none.
	Kept paxos.SnapshotSaved
	// Damaged has one message for each snapshot that was rejected.
	Damaged []string
	// Lost is the slot of the newest root, if there are roots but no State. They and their files remain.
	Lost paxos.Slot
}

// Keeper manages the snapshots of one learner in one directory. Only one goroutine may call Do; while Run is running,
// that is Run's goroutine.
//
// At a start, the newest snapshot is verified while it is decoded. An older one is verified too, unless it exceeds 128
// MiB; it is then kept, but does not count for truncation: the acceptors are not told that they may drop its slots.
//
// The keeper keeps the newest two regular snapshots, and perhaps a newer interim one, which was saved only because time
// had passed. An interim snapshot does not count for truncation.
type Keeper struct {
	opts     Options
	kept     []keptFile   // newest first
	unusable []paxos.Slot // roots that are damaged, or name damaged files
	// incoming is the snapshot that is being fetched from another learner, or nil.
	incoming     *incomingSnapshot
	offer        fileID       // a snapshot written only for another learner to fetch, or zero
	betweenSteps func() error // called between the steps of a long task; see Run
	failed       error
	queue        queue
	stats        counters
	ballast      ballast      // disk space that is reserved for a save
	yield        func() error // like betweenSteps, but does not pause
	behind       atomic.Bool  // a newer state waits to be saved; see SetBehind

	interimBegan time.Time // zero unless an interim snapshot is being written

	lastRefusal    offerRefusal
	transfer       Transfer              // of opts.Shelf, or nil
	retriedFile    string                // the last file that arrived damaged, and was requested again
	refusedSources map[paxos.NodeID]bool // learners whose transfers were refused; nil once one is accepted
}

// Open returns a Keeper for opts.Dir. It decodes the newest intact snapshot, verifies the previous one unless it is
// large, sets damaged snapshots aside, and removes unfinished saves. It returns a file system error, an *UnknownError
// or a *ForeignError. After any error the node must exit.
func Open(opts Options) (*Keeper, Found, error) {
	opts.Sizes = opts.Sizes.withDefaults()
	k := &Keeper{opts: opts, betweenSteps: func() error { return nil }}
	k.queue.wake = make(chan struct{}, 1)
	if k.yield = k.betweenSteps; opts.Shelf != nil {
		k.transfer, k.refusedSources = opts.Shelf.NewTransfer(), map[paxos.NodeID]bool{}
	}
	var found Found
	// An earlier process may have died before it synced the directory.
	if err := opts.FS.SyncDir(opts.Dir); err != nil {
		return nil, found, fmt.Errorf("snapshots: %w", err)
	}
	names, err := opts.FS.ReadDir(opts.Dir)
	if err == nil {
		err = k.removeUnfinished(names)
	}
	if err == nil {
		err = k.findSnapshots(names, &found)
	}
	if err == nil {
		err = cmp.Or(k.removeStaleMarkers(names), k.undoFirstSave())
	}
	// A transfer that was nearly complete may have put its files on the shelf, where no root names them yet.
	if err == nil && (k.incoming == nil || k.incoming.slot <= k.newest()) {
		err = k.prune()
	}
	if err != nil {
		return nil, found, fmt.Errorf("snapshots: %w", err)
	}
	k.updateStats()
	k.findBallast(found.State)
	if found.Kept = k.describeKept(); found.State == nil && len(k.unusable) > 0 {
		found.Lost = slices.Max(k.unusable)
	}
	return k, found, nil
}

func (k *Keeper) path(name string) string { return filepath.Join(k.opts.Dir, name) }

// removeUnfinished removes unfinished saves, and all unfinished transfers except the newest, which can be resumed.
func (k *Keeper) removeUnfinished(names []string) error {
	var remove []string
	for _, name := range names {
		switch {
		case strings.HasSuffix(name, tempSuffix):
			remove = append(remove, name)
		case strings.HasSuffix(name, incomingSuffix):
			w, ok := parseIncomingName(name)
			if !ok {
				remove = append(remove, name)
				continue
			}
			// names is sorted, so the last transfer has the highest slot.
			if k.incoming != nil {
				remove = append(remove, k.incoming.name())
			}
			k.incoming = &incomingSnapshot{fileID: w, syncEvery: int64(k.opts.Sizes.Sync)}
		}
	}
	return k.remove(remove)
}

func (k *Keeper) remove(names []string) error {
	for _, name := range names {
		if err := k.opts.FS.Remove(k.path(name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	if len(names) == 0 {
		return nil
	}
	return k.opts.FS.SyncDir(k.opts.Dir)
}

// findSnapshots verifies the complete snapshots, newest first, until it has found two regular ones that are intact.
func (k *Keeper) findSnapshots(names []string, found *Found) error {
	var older []string // not verified, because two newer snapshots are intact
	for i := len(names) - 1; i >= 0; i-- {
		slot := slotOfName(names[i])
		if slot == 0 {
			continue
		}
		if len(k.regular()) == 2 {
			older = append(older, names[i])
			continue
		}
		w, state, err := k.verifyFile(names[i], slot, len(k.kept) == 0)
		if damage, ok := errors.AsType[*DamageError](err); ok {
			found.Damaged = append(found.Damaged, damage.Error())
			err = k.setAside(names[i], names)
		} else if err == nil {
			w.incomparable = isIncomparable(state)
			w.interim = len(k.regular()) == 0 && slices.Contains(names, interimMarkerName(slot))
			k.kept = append(k.kept, w)
			if state != nil {
				found.State = state
			}
		}
		if err != nil {
			return err
		}
	}
	return k.remove(older)
}

// verifyFile verifies one file, and also returns its state if decode is set.
func (k *Keeper) verifyFile(name string, slot paxos.Slot, decode bool) (w keptFile, state paxos.State, err error) {
	path := k.path(name)
	file, err := k.opts.FS.Open(path)
	if err != nil {
		return w, nil, err
	}
	defer func() { _ = file.Close() }()
	if w.size, err = file.Size(); err != nil {
		return w, nil, err
	}
	w.saved = wal.Modified(file)
	if err := wal.Forget(file); err != nil { // verify the disk, not the page cache
		return w, nil, err
	}
	h, digest, err := ReadEnds(file, w.size, path)
	switch {
	case err != nil:
		return w, nil, cmp.Or(firstDamage(file, path), err)
	case h.Slot != slot:
		return w, nil, &DamageError{File: path,
			Reason: fmt.Sprintf("it holds slot %d, but its name says otherwise", h.Slot)}
	case k.opts.Cluster.IsZero():
		return w, nil, &ForeignError{path, h.Cluster.String(), "none yet"}
	}
	w.slot, w.digest = slot, digest
	switch err = checkHeader(path, h, k.opts.Cluster); {
	case err != nil:
	case name == rootName(slot):
		state, err = k.verifyRoot(&uncachedFile{file: file, size: w.size}, &w, decode)
	case decode:
		_, state, _, err = Load(&uncachedFile{file: file, size: w.size}, path, k.opts.Decode)
		k.setSource(state, name)
	case w.size <= int64(k.opts.Sizes.Previous):
		_, _, err = verify(file, path, k.betweenSteps)
	default:
		w.unverified = true
	}
	return w, state, err
}

// firstDamage returns the error of reading a file from its beginning, which locates the damage better than ReadEnds
// does.
func firstDamage(file wal.File, path string) error {
	_, err := readAll(file, path, nil, func() error { return nil })
	return err
}

// setAside renames a damaged snapshot so that an operator can inspect it, and removes older files that were set aside.
// A root keeps its name, so the next start can use it if a lost pack was put back.
func (k *Keeper) setAside(name string, names []string) error {
	if slot := slotOfName(name); name == rootName(slot) {
		k.unusable = append(k.unusable, slot)
		return nil
	}
	to := strings.TrimSuffix(name, snapshotSuffix) + damagedSuffix
	var remove []string
	for _, other := range names {
		if strings.HasSuffix(other, damagedSuffix) && other < to {
			remove = append(remove, other)
		}
	}
	if err := k.opts.FS.Rename(k.path(name), k.path(to)); err != nil {
		return err
	}
	if err := k.opts.FS.SyncDir(k.opts.Dir); err != nil {
		return err
	}
	return k.remove(remove)
}

// install durably renames a complete, synced and verified file to its final name, and records it as the newest
// snapshot. It calls renamed, a hook for failpoints, between the rename and the sync of the directory.
func (k *Keeper) install(from string, w keptFile, cluster paxos.ClusterID, renamed func()) error {
	if k.opts.Cluster.IsZero() {
		if k.opts.Bind != nil {
			if err := k.opts.Bind(cluster); err != nil {
				return err
			}
		}
		k.opts.Cluster = cluster
	}
	if err := k.opts.FS.Rename(k.path(from), k.path(w.name())); err != nil {
		return err
	}
	renamed()
	if err := k.opts.FS.SyncDir(k.opts.Dir); err != nil {
		return err
	}
	w.saved = time.Now()
	k.kept = append([]keptFile{w}, k.kept...)
	k.unusable = slices.DeleteFunc(k.unusable, func(slot paxos.Slot) bool { return rootName(slot) == w.name() })
	return nil
}

// Do runs one task and returns its replies, in order. The first error is final: after a failed write or sync the state
// of the disk is unknown, so the process must exit. Every later call returns the same error.
func (k *Keeper) Do(m paxos.Message) (answers []paxos.Message, err error) {
	if k.failed != nil {
		return nil, k.failed
	}
	switch m := m.(type) {
	case paxos.SaveSnapshot:
		answers, err = k.save(m)
		paxos.Release(m.State)
	case paxos.SaveOffer:
		answers, err = k.saveOffer(m)
		paxos.Release(m.State)
	case paxos.ReadPart:
		answers, err = k.readPart(m)
	case paxos.WritePart:
		answers, err = k.writePart(m)
	default:
		err = fmt.Errorf("snapshot keeper: unexpected %T", m)
	}
	if err != nil {
		k.failed = fmt.Errorf("snapshots: %w", err)
		return nil, k.failed
	}
	k.updateStats()
	return answers, nil
}

// Close closes the file of an unfinished transfer. Saved snapshots are already durable.
func (k *Keeper) Close() error {
	if k.incoming == nil || k.incoming.file == nil {
		return nil
	}
	err := k.incoming.file.Close()
	k.incoming.file = nil
	return err
}

// Exists reports whether dir holds any complete snapshot.
func Exists(fsys wal.FS, dir string) (bool, error) {
	names, err := fsys.ReadDir(dir)
	return slices.ContainsFunc(names, func(name string) bool { return slotOfName(name) != 0 }), err
}

// FileSuffixes returns the suffixes of the files that Open loads or resumes.
func FileSuffixes() []string {
	return []string{snapshotSuffix, rootSuffix, FileSuffix, TwinSuffix, PartSuffix, incomingSuffix}
}
