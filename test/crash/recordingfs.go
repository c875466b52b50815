package crash

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"paxos/internal/disk/wal"
	"paxos/internal/disk/wal/memfs"
)

// recordingFS is a file system that announces every change, as a crash point, before making it. Reads are not
// announced: a crash before a read equals a crash after the previous change.
type recordingFS struct {
	disk      *memfs.Disk
	changes   int
	next      string                        // describes the announced change
	onPoint   func(crashPoint, *memfs.Disk) // called at each crash point; may be nil
	handles   []*recordingFile
	lastBatch extent // the last write into a segment of a journal
}

// crashPoint is a moment between two changes of a disk, or within one.
type crashPoint struct {
	change  int    // number of completed changes
	sectors int    // completed sectors of the next change, which is then a write
	failed  bool   // the next change is a sync, which was tried and failed
	next    string // describes the next change; "" if it is unknown or there is none
}

// equals reports whether two points have the same identifying fields.
func (p crashPoint) equals(q crashPoint) bool {
	return p.change == q.change && p.sectors == q.sectors && p.failed == q.failed
}

// extent is a part of a file, in bytes.
type extent struct {
	name     string
	from, to int64
}

func (e extent) has(name string, at int) bool {
	return name == e.name && int64(at) >= e.from && int64(at) < e.to
}

var errSync = errors.New("a failed sync")

// announce announces the next change.
func (t *recordingFS) announce(format string, args ...any) {
	if t.onPoint != nil {
		t.next = fmt.Sprintf(format, args...)
		t.onPoint(crashPoint{change: t.changes, next: t.next}, t.disk)
	}
	t.changes++
}

// Create implements wal.FS.
func (t *recordingFS) Create(name string) (wal.File, error) {
	t.announce("create %s", name)
	f, err := t.disk.Create(name)
	return t.wrapFile(f, err, name)
}

// Open implements wal.FS.
func (t *recordingFS) Open(name string) (wal.File, error) {
	f, err := t.disk.Open(name)
	return t.wrapFile(f, err, name)
}

func (t *recordingFS) wrapFile(f wal.File, err error, name string) (wal.File, error) {
	if err != nil {
		return nil, err
	}
	h := &recordingFile{File: f, fs: t, name: filepath.Clean(name)}
	t.handles = append(t.handles, h)
	return h, nil
}

// Rename implements wal.FS. Open files go by their new name from then on.
func (t *recordingFS) Rename(from, to string) error {
	t.announce("rename %s to %s", from, to)
	for _, h := range t.handles {
		if h.name == filepath.Clean(from) {
			h.name = filepath.Clean(to)
		}
	}
	return t.disk.Rename(from, to)
}

// Remove implements wal.FS.
func (t *recordingFS) Remove(name string) error {
	t.announce("remove %s", name)
	return t.disk.Remove(name)
}

// Mkdir implements wal.FS.
func (t *recordingFS) Mkdir(name string) error {
	t.announce("make directory %s", name)
	return t.disk.Mkdir(name)
}

// ReadDir implements wal.FS.
func (t *recordingFS) ReadDir(dir string) ([]string, error) { return t.disk.ReadDir(dir) }

// SyncDir implements wal.FS.
func (t *recordingFS) SyncDir(dir string) error {
	t.announce("sync directory %s", dir)
	return t.disk.SyncDir(dir)
}

// recordingFile is an open file of a recordingFS.
type recordingFile struct {
	wal.File
	fs   *recordingFS
	name string
}

// WriteAt implements wal.File. The power may be cut after each sector.
func (h *recordingFile) WriteAt(p []byte, offset int64) (int, error) {
	t := h.fs
	t.announce("write %d bytes into %s from byte %d on", len(p), h.name, offset)
	end := offset + int64(len(p))
	for n, at := 1, offset-offset%wal.SectorBytes+wal.SectorBytes; at < end &&
		t.onPoint != nil; n, at = n+1, at+wal.SectorBytes {
		part := t.disk.Clone()
		f, err := part.Open(h.name)
		if err != nil {
			return 0, fmt.Errorf("a write to a file without a name: %w", err)
		}
		if _, err := f.WriteAt(p[:at-offset], offset); err != nil {
			return 0, err
		}
		t.onPoint(crashPoint{change: t.changes - 1, sectors: n, next: t.next}, part)
	}
	if strings.HasSuffix(h.name, ".wal") {
		t.lastBatch = extent{h.name, offset, end}
	}
	return h.File.WriteAt(p, offset)
}

// Sync implements wal.File.
func (h *recordingFile) Sync() error { return h.sync("sync", wal.File.Sync) }

// SyncData implements wal.File.
func (h *recordingFile) SyncData() error { return h.sync("sync the data of", wal.File.SyncData) }

// sync announces a sync, with the disk that its failure would leave, and then performs it.
func (h *recordingFile) sync(what string, do func(wal.File) error) error {
	t := h.fs
	t.announce("%s %s", what, h.name)
	if t.onPoint == nil {
		return do(h.File)
	}
	failed := t.disk.Clone()
	f, err := failed.Open(h.name)
	if err != nil {
		return fmt.Errorf("a sync of a file without a name: %w", err)
	}
	failed.Inject(func(memfs.Op) *memfs.Fault { return &memfs.Fault{Err: errSync} })
	if err := do(f); !errors.Is(err, errSync) {
		return fmt.Errorf("a sync that was to fail gave %w", err)
	}
	failed.Inject(nil)
	t.onPoint(crashPoint{change: t.changes - 1, failed: true, next: t.next}, failed)
	return do(h.File)
}

// Close implements wal.File.
func (h *recordingFile) Close() error {
	h.fs.handles = slices.DeleteFunc(h.fs.handles, func(o *recordingFile) bool { return o == h })
	return h.File.Close()
}
