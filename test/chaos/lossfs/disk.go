//go:build linux

package lossfs

import (
	"errors"
	"fmt"
	iofs "io/fs"
	"os"
	"path"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"

	"paxos/internal/disk/wal/memfs"
)

// Disk is a mounted disk: a FUSE file system in memory, which can lose its unsynced writes as in a power cut. A test
// calls Cut, kills the disk's process, and calls Refuse so that the process can exit. Crash then restores the power. A
// Disk may be used from several goroutines.
type Disk struct {
	Dir string // where it is mounted

	mem       *memfs.Disk
	syncDelay atomic.Int64 // in nanoseconds

	mu            sync.Mutex
	fileIDs       map[string]*fileID       // by path
	volatileFiles map[string]*volatileFile // by path; lock files, which no crash preserves
	lastInode     uint64                   // the highest inode number in use
	blocked       chan struct{}            // nil while there is power; after Cut, operations wait until it is closed
	refusing      bool                     // set by Refuse: all operations fail
}

// fileID identifies a file until the next power cut. A renamed file keeps it.
type fileID struct {
	path string // "" if the file was removed
	ino  uint64
}

// Mount mounts an empty disk on a directory, which it creates if necessary. It needs root, or the right to mount.
func Mount(dir string) (*Disk, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	d := &Disk{Dir: dir, mem: memfs.New(), lastInode: 1, fileIDs: map[string]*fileID{},
		volatileFiles: map[string]*volatileFile{}}
	var none time.Duration
	// No process may be started until setCloseOnExec has run.
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	_, err := fs.Mount(dir, &node{disk: d, id: &fileID{path: "/", ino: 1}}, &fs.Options{
		EntryTimeout: &none, AttrTimeout: &none, NegativeTimeout: &none,
		RootStableAttr: &fs.StableAttr{Ino: 1, Mode: syscall.S_IFDIR},
		MountOptions: fuse.MountOptions{DirectMountStrict: true, FsName: fsName, Name: fsName, MaxWrite: 1 << 20,
			DisableXAttrs: true, DisableReadDirPlus: true, DisableSplice: true},
	})
	if err != nil {
		return nil, fmt.Errorf("mounting a disk on %s (it takes root and /dev/fuse): %w", dir, err)
	}
	return d, setCloseOnExec()
}

const fsName = "lossfs"

// setCloseOnExec prevents child processes from inheriting the FUSE devices, which go-fuse opens as inheritable. The
// kernel aborts a disk and its pending calls only when no process has the device open, and a process in such a call
// cannot be killed.
func setCloseOnExec() error {
	open, err := os.ReadDir("/proc/self/fd")
	if err != nil {
		return err
	}
	for _, e := range open {
		fd, err := strconv.Atoi(e.Name())
		if to, _ := os.Readlink("/proc/self/fd/" + e.Name()); err == nil && to == "/dev/fuse" {
			syscall.CloseOnExec(fd)
		}
	}
	return nil
}

// Close unmounts the disk, and fails its pending calls. It does not wait for copies of the mount (each network
// namespace that was entered meanwhile has one): the kernel frees the disk with the last copy.
func (d *Disk) Close() error {
	d.Cut()
	d.Refuse()
	return syscall.Unmount(d.Dir, syscall.MNT_DETACH)
}

// Save copies the disk's contents to a directory of the host, for inspection.
func (d *Disk) Save(dir string) error {
	var errs []error
	for _, name := range d.mem.Files() {
		content, err := d.mem.Content(name)
		at := filepath.Join(dir, filepath.FromSlash(name))
		if err == nil {
			err = os.MkdirAll(filepath.Dir(at), 0o755)
		}
		if err == nil {
			err = os.WriteFile(at, content, 0o600)
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

// Files returns all files, by their paths below the top directory. Like SetFiles it bypasses the mount: a process that
// exits with an open file on a disk that it serves itself would deadlock.
func (d *Disk) Files() (files map[string][]byte, err error) {
	files = map[string][]byte{}
	for _, name := range d.mem.Files() {
		if files[strings.TrimPrefix(name, "/")], err = d.mem.Content(name); err != nil {
			return nil, err
		}
	}
	return files, nil
}

// SetFiles durably replaces all files of the disk. Directories stay. No process may have the disk open.
func (d *Disk) SetFiles(files map[string][]byte) (err error) {
	for _, name := range d.mem.Files() {
		err = errors.Join(err, d.mem.Remove(name), d.mem.SyncDir(filepath.Dir(name)))
		d.updatePath(name, "")
	}
	for name, content := range files {
		err = errors.Join(err, d.mem.Put("/"+name, content))
	}
	return errors.Join(err, d.mem.SyncDir("/"))
}

// Sweep unmounts the disks below a directory whose process died without closing them.
func Sweep(below string) error {
	text, err := os.ReadFile("/proc/self/mounts")
	if err != nil {
		return err
	}
	var errs []error
	for line := range strings.Lines(string(text)) {
		fields := strings.Fields(line)
		if len(fields) < 3 || fields[0] != fsName || !strings.HasPrefix(fields[1], below) {
			continue
		}
		if _, err := os.Stat(fields[1]); errors.Is(err, syscall.ENOTCONN) {
			errs = append(errs, syscall.Unmount(fields[1], syscall.MNT_DETACH))
		}
	}
	return errors.Join(errs...)
}

// Inject sets a function that may fail each operation, as in memfs; nil allows all. The function must not use the disk.
func (d *Disk) Inject(fault func(memfs.Op) *memfs.Fault) { d.mem.Inject(fault) }

// Slow makes each later sync take delay; 0 removes the delay.
func (d *Disk) Slow(delay time.Duration) { d.syncDelay.Store(int64(delay)) }

// Cut cuts the power. From now on every operation blocks.
func (d *Disk) Cut() {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.blocked == nil {
		d.blocked = make(chan struct{})
	}
}

// Refuse fails all operations that have blocked since Cut, and all further ones until Crash. A killed process exits
// only when its disk has answered.
func (d *Disk) Refuse() {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.blocked != nil && !d.refusing {
		d.refusing = true
		close(d.blocked)
	}
}

// Loss counts what a crash did to the unsynced changes. A change is a sector, a file's length, or a name.
type Loss struct{ Lost, Kept int }

// Crash keeps the unsynced changes that pick chooses (memfs.Disk.Crash), and restores the power. No process may have
// the disk open.
func (d *Disk) Crash(pick func(n int) int) (loss Loss) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.mem.Crash(func(n int) int {
		picked := pick(n)
		if picked == 0 {
			loss.Lost++
		} else {
			loss.Kept++
		}
		return picked
	})
	clear(d.fileIDs)
	clear(d.volatileFiles)
	d.blocked, d.refusing = nil, false
	d.syncDelay.Store(0)
	return loss
}

// hasPower reports whether the disk has power. After Cut it blocks until Refuse, and then returns false.
func (d *Disk) hasPower() bool {
	d.mu.Lock()
	blocked, refusing := d.blocked, d.refusing
	d.mu.Unlock()
	if blocked == nil {
		return true
	}
	if !refusing {
		<-blocked
	}
	return false
}

// fileIDOf returns the identity of a path, creating one at the first lookup. The disk must be locked.
func (d *Disk) fileIDOf(at string) *fileID {
	if d.fileIDs[at] == nil {
		d.lastInode++
		d.fileIDs[at] = &fileID{path: at, ino: d.lastInode}
	}
	return d.fileIDs[at]
}

// updatePath sets the new path of a file's fileID, which is "" if the file was removed.
func (d *Disk) updatePath(from, to string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if to != "" && d.fileIDs[to] != nil {
		d.fileIDs[to].path = ""
		delete(d.fileIDs, to)
	}
	if id := d.fileIDs[from]; id != nil {
		delete(d.fileIDs, from)
		id.path = to
		if to != "" {
			d.fileIDs[to] = id
		}
	}
}

// stat returns the mode and the size of a path.
func (d *Disk) stat(at string) (mode uint32, size uint64, err error) {
	if s := d.volatileFileAt(at); s != nil {
		n, _ := s.Size()
		return syscall.S_IFREG | 0o600, uint64(n), nil
	}
	if f, err := d.mem.Open(at); err == nil {
		n, err := f.Size()
		return syscall.S_IFREG | 0o600, uint64(n), errors.Join(err, f.Close())
	}
	if _, err := d.mem.ReadDir(at); err != nil {
		return 0, 0, err
	}
	return syscall.S_IFDIR | 0o700, 0, nil
}

// lockName is the file that a process truncates and locks. It names the running process, and need not survive a crash.
const lockName = "LOCK"

func (d *Disk) volatileFileAt(at string) *volatileFile {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.volatileFiles[at]
}

// toErrno returns the errno for an error.
func toErrno(err error) syscall.Errno {
	var n syscall.Errno
	switch {
	case err == nil:
		return 0
	case errors.As(err, &n):
		return n
	case errors.Is(err, iofs.ErrNotExist):
		return syscall.ENOENT
	case errors.Is(err, iofs.ErrExist):
		return syscall.EEXIST
	case errors.Is(err, iofs.ErrInvalid):
		return syscall.EINVAL
	}
	return syscall.EIO
}

func isLock(at string) bool { return path.Base(at) == lockName }
