package packs

import (
	"cmp"
	"errors"
	"io"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"syscall"

	"paxos/internal/base/failpoint"
	"paxos/internal/disk/snapshot"
	"paxos/internal/disk/wal"
	"paxos/paxos"
)

// This file sends the packs of a snapshot to another learner, and receives them. A root is the snapshot file that lists
// the packs, each with a note on which of its values the state keeps. A pack has its values, and then their heads: the
// keys with the values' sizes and hashes. A stem is a pack's file name without the suffix, and a twin is its second
// copy on the same disk. A hole is a value that no learner has. The Shelf manages all packs of a learner. If its
// opts.Copies is set, it can fetch a damaged value from other learners.

// partSyncBytes is how much of a received pack may be unsynced. A larger sync would delay an acceptor on the same disk.
const partSyncBytes = 4 << 20

// transfer implements snapshot.Transfer. A received pack has the suffix snapshot.PartSuffix until Load renames it. So
// Tidy ignores the file, and Expect can remove it without checking which roots need it.
type transfer struct {
	shelf   *Shelf
	sending map[string]string // by stem, the suffix of the intact copy of a pack that is being sent
	resumed map[string]bool   // the stems of the expected packs that Resume has seen
	// verified holds the packs that are ready for Load, by stem. It is kept when the expected root changes, because a
	// busy sender has a newer root long before a large state is verified.
	verified map[string]verifiedPack
	// lastDamaged is the name of the last received file that was damaged. If that file arrives damaged again, the
	// sender's copy is damaged.
	lastDamaged string
}

type verifiedPack struct {
	suffix     string // of the intact copy
	kept       bitset // the values that were verified
	brokenTwin bool
	hasHoles   bool // some values are lost on all learners
}

// NewTransfer implements snapshot.Shelf.
func (s *Shelf) NewTransfer() snapshot.Transfer {
	return &transfer{shelf: s, sending: map[string]string{}, resumed: map[string]bool{},
		verified: map[string]verifiedPack{}}
}

// withFile calls use with an open file. It returns a *snapshot.DamageError if the file is missing.
func (t *transfer) withFile(name string, use func(packFile) error) error {
	path := t.shelf.path(name)
	file, err := t.shelf.opts.FS.Open(path)
	if err != nil {
		return asDamage(path, 0, err)
	}
	return errors.Join(use(packFile{file, path}), file.Close())
}

// sizeOf returns the size of a file, or 0 if it is missing.
func (t *transfer) sizeOf(name string) (size int64, err error) {
	err = t.withFile(name, func(f packFile) (err error) {
		size, err = f.Size()
		return err
	})
	if isDamage(err) {
		return 0, nil
	}
	return size, err
}

// verify reads one copy of a pack from the disk, and checks its heads and the values that f keeps.
func (t *transfer) verify(f snapshot.File, suffix string, pause snapshot.Pause) error {
	return t.withPack(f, suffix, func(p *pack, file packFile) error {
		return p.verify(file, p.locationOf, func() error { return pause(0) })
	})
}

// withPack calls use with one copy of a pack whose heads are intact. The pack has the changes that f keeps.
func (t *transfer) withPack(f snapshot.File, suffix string, use func(*pack, packFile) error) error {
	return t.withFile(stemOf(f.Name)+suffix, func(file packFile) error {
		layout, kept, err := decodeNote(f)
		if err != nil {
			return asDamage(file.path, 0, err)
		}
		p := &pack{layout: layout}
		heads, err := io.ReadAll(io.NewSectionReader(file, p.headsAt, p.size-p.headsAt))
		if err = cmp.Or(err, checkHash(heads, p.headsHash)); err == nil {
			err = p.decodeHeads(heads, kept)
		}
		if err != nil {
			return asDamage(file.path, p.headsAt, err)
		}
		return use(p, file)
	})
}

// ReadAt implements snapshot.Transfer. It verifies a pack before it sends the first part, because the receiver cannot
// report damage to this learner.
func (t *transfer) ReadAt(f snapshot.File, b []byte, offset int64) (err error) {
	stem := stemOf(f.Name)
	suffix := t.sending[stem]
	if delete(t.sending, stem); suffix == "" || offset == 0 {
		if suffix, err = t.bestCopy(f); err != nil {
			return err
		}
	}
	return t.withFile(stem+suffix, func(file packFile) error {
		if n, err := file.ReadAt(b, offset); errors.Is(err, syscall.EIO) && t.shelf.opts.Copies != nil {
			wal.ReadSectors(file, b, offset) // the receiver repairs the values in bad sectors
		} else if n < len(b) {
			return asDamage(file.path, offset, err)
		}
		if offset+int64(len(b)) < f.Size {
			t.sending[stem] = suffix
		}
		return nil
	})
}

// bestCopy returns the suffix of the copy to send. If a copy is damaged, the next save rewrites the pack. If all copies
// are damaged, it picks a copy with intact heads, because the receiver can repair the values.
func (t *transfer) bestCopy(f snapshot.File) (best string, err error) {
	for _, suffix := range []string{snapshot.FileSuffix, snapshot.TwinSuffix} {
		if err = t.verify(f, suffix, func(int64) error { return nil }); !isDamage(err) {
			return suffix, err
		}
		for p := range t.shelf.savedPlan.usage {
			if p.stem == stemOf(f.Name) {
				p.markDamaged(err)
			}
		}
		if t.shelf.opts.Copies != nil && t.withPack(f, suffix, func(*pack, packFile) error { return nil }) == nil {
			best = cmp.Or(best, suffix)
		}
	}
	if best == "" {
		return "", err
	}
	return best, nil
}

func stemsOf(files []snapshot.File) map[string]bool {
	stems := map[string]bool{}
	for _, f := range files {
		stems[stemOf(f.Name)] = true
	}
	return stems
}

// Inventory implements snapshot.Transfer. It counts the bytes of the files that are here already, the bytes still
// needed for them and their twins, and the bytes of partly received packs that files does not list.
func (t *transfer) Inventory(files []snapshot.File, c *paxos.Configuration) (inventory snapshot.Inventory, err error) {
	l, err := t.shelf.newLoader()
	if err != nil {
		return inventory, err
	}
	parts := map[string]int64{}
	for _, name := range l.names {
		if stem, ok := strings.CutSuffix(name, snapshot.PartSuffix); ok {
			if parts[stem], err = t.sizeOf(name); err != nil {
				return inventory, err
			}
			inventory.Unrelated += parts[stem]
		}
	}
	for _, f := range files {
		size, isPart := parts[stemOf(f.Name)]
		if inventory.Unrelated -= size; !isPart && l.exists(f.Name) {
			size = f.Size
		}
		inventory.Present, inventory.Needed = inventory.Present+size, inventory.Needed+f.Size-size
		if Copies(paxos.Members{Configuration: c}) > 1 && !l.exists(stemOf(f.Name)+snapshot.TwinSuffix) {
			inventory.Needed += f.Size
		}
	}
	return inventory, nil
}

// Expect implements snapshot.Transfer. It removes the partly received packs that files does not list, and forgets that
// a pack was verified if the pack is no longer wanted, is gone, or has been found damaged since.
func (t *transfer) Expect(files []snapshot.File) error {
	l, err := t.shelf.newLoader()
	if err != nil {
		return err
	}
	wanted := stemsOf(files)
	maps.DeleteFunc(t.resumed, func(stem string, _ bool) bool { return !wanted[stem] })
	maps.DeleteFunc(t.verified, func(stem string, v verifiedPack) bool {
		return !wanted[stem] || !l.exists(stem+v.suffix)
	})
	for p := range t.shelf.savedPlan.usage {
		if p.damaged.Load() {
			delete(t.verified, p.stem)
		}
	}
	for _, name := range l.names {
		if stem, ok := strings.CutSuffix(name, snapshot.PartSuffix); ok && !wanted[stem] {
			if err := t.shelf.remove(name); err != nil {
				return err
			}
		}
	}
	return nil
}

// covers reports whether b has all bits of other.
func (b bitset) covers(other bitset) bool {
	return slices.EqualFunc(b, other, func(have, want byte) bool { return want&^have == 0 })
}

// Resume implements snapshot.Transfer. It returns the offset from which the pack must be received, or f.Size if the
// pack is ready for Load. A partly received pack continues at its end, and a fully received one is verified and
// repaired. If nothing was received, an intact pack of that name on this disk will do. Resume also notes whether the
// twin is missing or damaged, so that Load replaces it.
func (t *transfer) Resume(f snapshot.File, pause snapshot.Pause) (int64, error) {
	stem := stemOf(f.Name)
	_, kept, err := decodeNote(f)
	if err != nil {
		return 0, asDamage(t.shelf.path(f.Name), 0, err)
	}
	if v, ok := t.verified[stem]; ok && v.kept.covers(kept) {
		return f.Size, nil
	}
	delete(t.verified, stem)
	v := verifiedPack{suffix: snapshot.PartSuffix, kept: kept}
	size, err := t.sizeOf(stem + v.suffix)
	if size > 0 && !t.resumed[stem] {
		err = t.rewriteEnd(stem+v.suffix, size)
	}
	t.resumed[stem] = true
	switch {
	case err != nil:
	case 0 < size && size < f.Size:
		return size, nil
	case size > 0:
		v.hasHoles, err = t.finishPart(f, pause)
	default:
		v.suffix = snapshot.FileSuffix
		if err = t.verify(f, v.suffix, pause); isDamage(err) {
			return 0, nil // a damaged pack stays until Load replaces it
		}
	}
	if err != nil {
		return 0, err
	}
	err = t.verify(f, snapshot.TwinSuffix, pause)
	if v.brokenTwin = isDamage(err); err != nil && !v.brokenTwin {
		return 0, err
	}
	t.verified[stem] = v
	return f.Size, nil
}

// rewriteEnd rewrites and syncs the end of a file, which an earlier process may not have synced. A sync alone is not
// enough: after a failed sync, the kernel marks pages as clean that never reached the disk.
func (t *transfer) rewriteEnd(name string, size int64) error {
	return t.withFile(name, func(f packFile) error {
		b := make([]byte, min(size, partSyncBytes+snapshot.PartBytes))
		if n, err := f.ReadAt(b, size-int64(len(b))); n < len(b) {
			return cmp.Or(t.shelf.remove(name), asDamage(f.path, size, err))
		}
		_, err := f.WriteAt(b, size-int64(len(b)))
		return cmp.Or(err, f.Sync())
	})
}

// finishPart syncs, verifies and repairs a pack whose last byte has arrived. It removes the pack if it is still
// damaged. If the same pack arrives damaged twice in a row, the sender has no better copy, so the values that cannot be
// repaired are accepted as holes.
func (t *transfer) finishPart(f snapshot.File, pause snapshot.Pause) (hasHoles bool, _ error) {
	name := stemOf(f.Name) + snapshot.PartSuffix
	if err := t.withFile(name, packFile.Sync); err != nil {
		return false, err
	}
	err := t.withPack(f, snapshot.PartSuffix, func(p *pack, file packFile) (err error) {
		mayHaveHoles := t.shelf.opts.Copies != nil && t.lastDamaged == name
		hasHoles, err = t.shelf.repairReceivedPack(p, file, mayHaveHoles, func() error { return pause(0) })
		if isDamage(err) {
			t.lastDamaged = name
		}
		return err
	})
	if isDamage(err) {
		return false, cmp.Or(t.shelf.remove(name), err)
	}
	return hasHoles, err
}

// WriteAt implements snapshot.Transfer.
func (t *transfer) WriteAt(f snapshot.File, b []byte, offset int64) error {
	fsys, path := t.shelf.opts.FS, t.shelf.path(stemOf(f.Name)+snapshot.PartSuffix)
	end := offset + int64(len(b))
	if end > f.Size {
		return &snapshot.DamageError{File: path, Offset: offset, Reason: "a part exceeds the size of its pack"}
	}
	file, err := fsys.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		file, err = fsys.Create(path)
	}
	if err != nil {
		return err
	}
	failpoint.Hit("transfer-before-write")
	if _, err = file.WriteAt(b, offset); err == nil && offset/partSyncBytes != end/partSyncBytes {
		err = cmp.Or(file.Sync(), wal.Forget(file), fsys.SyncDir(t.shelf.opts.Dir))
	}
	failpoint.Hit("transfer-after-write")
	return errors.Join(err, file.Close())
}

// fetchedRoot is a root from another learner.
type fetchedRoot struct {
	*loadedRoot // nil until it is loaded
	transfer    *transfer
	added       []string // the stems that were not on the shelf before
}

// Load implements snapshot.Transfer.
func (t *transfer) Load(files []snapshot.File, body io.Reader, pause snapshot.Pause) (snapshot.Root, error) {
	r := &fetchedRoot{transfer: t}
	err := r.rename(files)
	if err == nil {
		r.loadedRoot, err = t.shelf.loadRoot(files, body)
	}
	if err == nil {
		r.batch.pause = pause
		err = r.write() // adds the twins, and syncs the directory
	}
	if err != nil {
		return nil, cmp.Or(r.Abort(), err)
	}
	return r, nil
}

// rename gives the received packs their final names, and removes damaged twins and outdated damage markers.
func (r *fetchedRoot) rename(files []snapshot.File) error {
	s := r.transfer.shelf
	l, err := s.newLoader()
	if err != nil {
		return err
	}
	var obsolete []string
	for _, f := range files {
		stem := stemOf(f.Name)
		v, twin := r.transfer.verified[stem], stem+snapshot.TwinSuffix
		if v.suffix == snapshot.PartSuffix {
			if err := s.opts.FS.Rename(s.path(stem+v.suffix), s.path(f.Name)); err != nil {
				return err
			}
			if !l.exists(f.Name) && !l.exists(twin) {
				r.added = append(r.added, stem)
			}
		}
		if v.brokenTwin {
			obsolete = append(obsolete, twin)
		}
		if !v.hasHoles {
			obsolete = append(obsolete, stem+damageMarkerSuffix)
		} else if err := (&pack{shelf: s, stem: stem}).writeDamageMarker(); err != nil {
			return err
		}
		r.transfer.verified[stem] = verifiedPack{suffix: snapshot.FileSuffix, kept: v.kept, hasHoles: v.hasHoles}
	}
	err = s.opts.FS.SyncDir(s.opts.Dir) // sync first: a damaged twin may hold values that the replaced pack lacked
	for _, name := range obsolete {
		if err == nil && l.exists(name) {
			err = s.remove(name)
		}
	}
	return err
}

// Abort renames the added packs back to partial files, which a later transfer can still use.
func (r *fetchedRoot) Abort() (err error) {
	if r.loadedRoot != nil {
		err = r.loadedRoot.Abort()
	}
	s := r.transfer.shelf
	for _, stem := range r.added {
		err = errors.Join(err, s.remove(stem+snapshot.TwinSuffix),
			s.opts.FS.Rename(s.path(stem+snapshot.FileSuffix), s.path(stem+snapshot.PartSuffix)))
	}
	clear(r.transfer.verified)
	return err
}
