package memfs

import (
	"bytes"
	"io"
	"io/fs"
	"maps"
	"slices"

	"paxos/internal/disk/wal"
)

const sector = wal.SectorBytes

// content is a file's bytes: as programs see them, and as they would be after
// a crash that lost every write since the last sync.
type content struct {
	visible, durable []byte
	// Shared bytes are copied before a write. They may be shared with a cloned disk, or between visible and durable.
	visibleShared, durableShared bool
	// pending holds, by sector number, the versions that were written since the sector was last durable, oldest first.
	// A crash leaves one of them, or the durable version. Cloned disks share the lists, so they are never changed in
	// place.
	pending map[int][][]byte
	// dirty sectors are those that the next sync writes. After a failed sync
	// a sector can be pending and not dirty.
	dirty map[int]bool
	// cached counts the bytes that were read and written since the last Forget.
	cached int
}

// unshare copies *b if it is shared.
func unshare(b *[]byte, shared *bool) {
	if *shared {
		*b, *shared = slices.Clone(*b), false
	}
}

func (c *content) write(p []byte, offset int) {
	unshare(&c.visible, &c.visibleShared)
	if grown := offset + len(p); grown > len(c.visible) {
		c.visible = append(c.visible, make([]byte, grown-len(c.visible))...)
	}
	copy(c.visible[offset:], p)
	if c.pending == nil {
		c.pending, c.dirty = map[int][][]byte{}, map[int]bool{}
	}
	for n := offset / sector; n*sector < offset+len(p); n++ {
		// A write of the same bytes adds no outcome to a crash. It still marks the sector dirty, so that the next sync
		// writes it after a failed one.
		if versions := c.pending[n]; !equalPadded(sectorOf(c.visible, n),
			lastVersion(versions, sectorOf(c.durable, n))) {
			c.pending[n] = append(versions[:len(versions):len(versions)], slices.Clone(sectorOf(c.visible, n)))
		}
		c.dirty[n] = true
	}
	c.cached += len(p)
}

func lastVersion(versions [][]byte, old []byte) []byte {
	if len(versions) == 0 {
		return old
	}
	return versions[len(versions)-1]
}

// equalPadded compares a written sector with an older version. If the file has grown since, the older version counts as
// padded with zeros.
func equalPadded(written, old []byte) bool {
	n := min(len(old), len(written))
	return bytes.Equal(written[:n], old[:n]) && bytes.Equal(written[n:], zeros[:len(written)-n])
}

var zeros [sector]byte

// sectorOf returns sector n of a file. The last sector may be short.
func sectorOf(b []byte, n int) []byte { return b[min(n*sector, len(b)):min((n+1)*sector, len(b))] }

func (c *content) sync() {
	unshare(&c.durable, &c.durableShared)
	if len(c.durable) < len(c.visible) {
		c.durable = append(c.durable, make([]byte, len(c.visible)-len(c.durable))...)
	}
	for n := range c.dirty {
		copy(sectorOf(c.durable, n), sectorOf(c.visible, n))
		delete(c.pending, n)
	}
	clear(c.dirty)
}

// evictClean evicts the clean sectors. A sector that a failed sync has marked clean never reached the disk, so reads
// return its old content from now on.
func (c *content) evictClean() {
	for n := range c.pending {
		if !c.dirty[n] {
			unshare(&c.visible, &c.visibleShared)
			clear(sectorOf(c.visible, n))
			copy(sectorOf(c.visible, n), sectorOf(c.durable, n))
			delete(c.pending, n)
		}
	}
}

// crash leaves the content as it would be after a power failure. pick chooses whether unsynced growth of the file
// survives, and which version of each pending sector does; 0 is the durable one.
func (c *content) crash(dir, name string, pick func(UnsyncedChange) int) {
	grown := len(c.visible) - len(c.durable)
	if grown > 0 && pick(UnsyncedChange{Kind: GrowthChange, N: 2, Dir: dir, Name: name, At: len(c.visible)}) == 1 {
		unshare(&c.durable, &c.durableShared)
		c.durable = append(c.durable, make([]byte, grown)...)
	}
	for _, n := range slices.Sorted(maps.Keys(c.pending)) {
		versions := c.pending[n]
		if i := pick(UnsyncedChange{Kind: SectorChange, N: len(versions) + 1, Dir: dir, Name: name, At: n}); i > 0 {
			unshare(&c.durable, &c.durableShared)
			copy(sectorOf(c.durable, n), versions[i-1])
		}
	}
	*c = content{visible: c.durable, durable: c.durable, visibleShared: true, durableShared: true}
}

func (c *content) clone() content {
	c.visibleShared, c.durableShared = true, true
	out := content{visible: c.visible, durable: c.durable, visibleShared: true, durableShared: true,
		dirty: maps.Clone(c.dirty)}
	out.pending = maps.Clone(c.pending)
	return out
}

// file is an open file. It implements wal.File.
type file struct {
	disk   *Disk
	node   *node
	name   string
	boot   int // Disk.boot at the time of opening; a crash or kill since then invalidates the file
	closed bool
}

// begin counts an operation of size bytes, and returns its injected fault, if any. short is how many of the bytes a
// write must still write: all of them if there is no fault. The disk must be locked.
func (f *file) begin(kind Kind, size int) (short int, err error) {
	if f.closed || f.boot != f.disk.boot {
		return 0, pathError(string(kind), f.name, fs.ErrClosed)
	}
	if fault := f.disk.countOp(kind, f.name, size); fault != nil {
		return fault.Short, pathError(string(kind), f.name, fault.Err)
	}
	return size, nil
}

// ReadAt implements wal.File.
func (f *file) ReadAt(p []byte, offset int64) (int, error) {
	f.disk.mu.Lock()
	defer f.disk.mu.Unlock()
	if _, err := f.begin(ReadOp, len(p)); err != nil {
		return 0, err
	}
	view := f.node.content.visible
	n := copy(p, view[min(offset, int64(len(view))):])
	f.node.content.cached += n
	if n < len(p) {
		return n, io.EOF
	}
	return n, nil
}

// WriteAt implements wal.File.
func (f *file) WriteAt(p []byte, offset int64) (int, error) {
	f.disk.mu.Lock()
	defer f.disk.mu.Unlock()
	n, err := f.begin(WriteOp, len(p))
	n = min(n, len(p))
	if n > 0 {
		f.node.content.write(p[:n], int(offset))
	}
	return n, err
}

// Size implements wal.File.
func (f *file) Size() (int64, error) {
	f.disk.mu.Lock()
	defer f.disk.mu.Unlock()
	if f.closed || f.boot != f.disk.boot {
		return 0, pathError("size", f.name, fs.ErrClosed)
	}
	return int64(len(f.node.content.visible)), nil
}

// Sync implements wal.File.
func (f *file) Sync() error { return f.sync(SyncOp) }

// SyncData implements wal.File.
func (f *file) SyncData() error { return f.sync(SyncDataOp) }

// sync makes the dirty sectors durable. If it fails, they count as clean although they were not written, as on Linux.
func (f *file) sync(kind Kind) error {
	f.disk.mu.Lock()
	defer f.disk.mu.Unlock()
	_, err := f.begin(kind, 0)
	switch {
	case err == nil:
		f.node.content.sync()
	case !f.closed && f.boot == f.disk.boot:
		clear(f.node.content.dirty)
	}
	return err
}

// Forget implements wal.Forget. It drops the file's pages from the cache, except the dirty ones. That affects reads
// only after EnableEviction.
func (f *file) Forget() error {
	f.disk.mu.Lock()
	defer f.disk.mu.Unlock()
	if f.closed || f.boot != f.disk.boot {
		return pathError("forget", f.name, fs.ErrClosed)
	}
	f.node.content.cached = len(f.node.content.dirty) * sector
	if f.disk.evicts {
		f.node.content.evictClean()
	}
	return nil
}

// Close implements wal.File.
func (f *file) Close() error {
	f.disk.mu.Lock()
	defer f.disk.mu.Unlock()
	if f.closed {
		return pathError("close", f.name, fs.ErrClosed)
	}
	f.closed = true
	return nil
}
