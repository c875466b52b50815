package testcluster

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"path"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"paxos/internal/base/sleep"
	"paxos/internal/disk/wal"
	"paxos/internal/disk/wal/memfs"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

const (
	dataDir          = "/data"
	defaultDiskBytes = 100 << 30
)

// diskLimits are the properties of a host's disk that a test may change at any time.
type diskLimits struct {
	size  atomic.Int64 // 0 stands for defaultDiskBytes
	delay atomic.Int64 // of a sync, as a time.Duration

	otherFileBytes atomic.Int64           // bytes of other programs' files
	volume         atomic.Pointer[string] // nil for no name
}

// SetDiskSize sets the size of the host's disk in bytes. A write that needs more fails with ENOSPC.
func (h *Host) SetDiskSize(bytes int64) { h.limits.size.Store(bytes) }

// FillDisk sets the disk's size, and fills it with other programs' files until only free bytes are left.
func (h *Host) FillDisk(size, free int64) {
	h.SetDiskSize(size)
	h.limits.otherFileBytes.Store(size - free - h.Disk.Used())
}

// RemoveOtherFiles removes the files of FillDisk.
func (h *Host) RemoveOtherFiles() { h.limits.otherFileBytes.Store(0) }

// SetVolume sets the name that the disk reports for its volume, in wal.Space.Volume.
func (h *Host) SetVolume(name string) { h.limits.volume.Store(&name) }

// SetDiskDelay sets how long each sync takes.
func (h *Host) SetDiskDelay(d time.Duration) { h.limits.delay.Store(int64(d)) }

// Dir returns the data directory of the host's acceptor or learner.
func (h *Host) Dir(role paxos.RoleName) string {
	if h.Role != "" {
		return dataDir
	}
	return path.Join(dataDir, string(role))
}

// CopyDisk returns a copy of the host's disk as it is now. The host may be running.
func (h *Host) CopyDisk() *memfs.Disk { return h.Disk.Clone() }

// ReplaceDisk replaces the directories of these roles, or else the whole disk, with those of a copy. The host must be
// down.
func (h *Host) ReplaceDisk(copied *memfs.Disk, roles ...paxos.RoleName) {
	h.cluster.Logf("put another disk into %s %v", h, roles)
	if h.Running() {
		h.cluster.t.Fatalf("%s is running", h)
	}
	if len(roles) == 0 {
		h.Disk = copied.Clone()
	}
	for _, role := range roles {
		testutil.Must(h.cluster.t, h.Disk.CopyDirFrom(h.Dir(role), copied))
	}
}

// Wipe empties the directories of these roles, or else the whole disk. The host must be down.
func (h *Host) Wipe(roles ...paxos.RoleName) { h.ReplaceDisk(memfs.New(), roles...) }

// volume is a disk as one run of a process sees it. It implements wal.Volume.
type volume struct {
	*memfs.Disk
	limits *diskLimits
	alive  context.Context // ends when the process is killed
	locks  sync.Map        // the holder of each locked directory
}

func (v *volume) Create(name string) (wal.File, error) { return v.wrapFile(v.Disk.Create(name)) }
func (v *volume) Open(name string) (wal.File, error)   { return v.wrapFile(v.Disk.Open(name)) }
func (v *volume) CheckFileSystem(string) error         { return nil }
func (v *volume) MountOf(string) string                { return "/" }

func (v *volume) SyncDir(dir string) error {
	return v.sync(func() error { return v.Disk.SyncDir(dir) })
}

// sync waits for the disk's delay and calls do. It fails once the process is killed, because the next run uses a copy
// of the disk that may lack the synced data.
func (v *volume) sync(do func() error) error {
	if delay := v.limits.delay.Load(); delay > 0 {
		sleep.For(v.alive, time.Duration(delay))
	}
	if err := do(); v.alive.Err() == nil {
		return err
	}
	return syscall.EIO
}

func (v *volume) SpaceOf(string) (wal.Space, error) {
	used := v.Used() + v.limits.otherFileBytes.Load()
	return wal.Space{Used: used, Free: max(0, cmp.Or(v.limits.size.Load(), defaultDiskBytes)-used),
		Volume: *cmp.Or(v.limits.volume.Load(), new(string))}, nil
}

type unlocker func()

func (f unlocker) Unlock() error { f(); return nil }

func (v *volume) Lock(dir, who string) (wal.Unlocker, error) {
	if err := v.Mkdir(dir); err != nil && !errors.Is(err, fs.ErrExist) {
		return nil, err
	}
	if err := v.SyncDir(path.Dir(dir)); err != nil {
		return nil, err
	}
	if holder, held := v.locks.LoadOrStore(dir, who); held {
		return nil, &wal.HeldError{Dir: dir, Holder: holder.(string)}
	}
	return unlocker(func() { v.locks.Delete(dir) }), nil
}

type file struct {
	wal.File
	volume *volume
}

func (v *volume) wrapFile(f wal.File, err error) (wal.File, error) {
	if err != nil {
		return nil, err
	}
	return file{f, v}, nil
}

func (f file) Sync() error     { return f.volume.sync(f.File.Sync) }
func (f file) SyncData() error { return f.volume.sync(f.File.SyncData) }

func (f file) WriteAt(b []byte, offset int64) (int, error) {
	size, err := f.Size()
	if growth := offset + int64(len(b)) - size; err == nil && growth > 0 {
		if space, _ := f.volume.SpaceOf("/"); growth > space.Free {
			return 0, syscall.ENOSPC
		}
	}
	return f.File.WriteAt(b, offset)
}
