package wal

import (
	"cmp"
	"fmt"
	"os"
	"strconv"
	"sync"
	"syscall"

	"github.com/cespare/xxhash/v2"
	"golang.org/x/sys/unix"
)

// From statfs(2).
var unsafeFileSystems = map[uint32]string{
	0x01021994: "tmpfs",
	0x858458f6: "ramfs",
	0x794c7630: "overlayfs",
}

// CheckFileSystem returns an *UnsafeFileSystemError if dir is in memory or in a container's writable layer.
func CheckFileSystem(dir string) error {
	var stat syscall.Statfs_t
	if err := syscall.Statfs(dir, &stat); err != nil {
		return &os.PathError{Op: "statfs", Path: dir, Err: err}
	}
	if kind, bad := unsafeFileSystems[uint32(stat.Type)]; bad {
		return &UnsafeFileSystemError{Dir: dir, Kind: kind}
	}
	return nil
}

// SpaceOf returns the used and free space of the file system that holds dir.
func SpaceOf(dir string) (Space, error) {
	var stat syscall.Statfs_t
	if err := syscall.Statfs(dir, &stat); err != nil {
		return Space{}, &os.PathError{Op: "statfs", Path: dir, Err: err}
	}
	space := spaceIn(&stat)
	if space != (Space{}) && stat.Fsid != (syscall.Fsid{}) && bootID() != "" {
		space.Volume = strconv.FormatUint(xxhash.Sum64String(fmt.Sprint(bootID(), stat.Fsid)), 16)
	}
	return space, nil
}

// bootID returns the kernel's random id of this boot. It is part of Space.Volume, because hosts whose disks are copies
// of one image have equal file system ids.
var bootID = sync.OnceValue(func() string {
	id, _ := os.ReadFile("/proc/sys/kernel/random/boot_id") // without it, Space.Volume stays empty
	return string(id)
})

// spaceIn converts the result of statfs(2), whose counts are in units of f_frsize. f_bsize is only the preferred size
// of a transfer, which is far larger on some shared folders.
func spaceIn(stat *syscall.Statfs_t) Space {
	block := cmp.Or(int64(stat.Frsize), int64(stat.Bsize))
	return Space{Used: (int64(stat.Blocks) - int64(stat.Bfree)) * block, Free: int64(stat.Bavail) * block,
		NoInodes: stat.Files > 0 && stat.Ffree == 0}
}

func sameFileSystem(a, b os.FileInfo) bool {
	first, ok := a.Sys().(*syscall.Stat_t)
	second, secondOK := b.Sys().(*syscall.Stat_t)
	return ok && secondOK && first.Dev == second.Dev
}

// From posix_fadvise(2).
const fadviseDontNeed = 4

// Forget asks the kernel to drop the file's synced content from the page cache, so that later reads come from the disk.
func (f osFile) Forget() error { return f.ForgetBefore(0) }

// ForgetBefore is like Forget, but only for the bytes before an offset; 0 stands for the end.
func (f osFile) ForgetBefore(offset int64) error {
	_, _, errno := syscall.Syscall6(syscall.SYS_FADVISE64, f.Fd(), 0, uintptr(offset), fadviseDontNeed, 0, 0)
	return f.adviceError("fadvise", errno)
}

// WriteBack starts to write the changed pages of a range.
func (f osFile) WriteBack(offset, size int64) error {
	errno, _ := unix.SyncFileRange(int(f.Fd()), offset, size, unix.SYNC_FILE_RANGE_WRITE).(syscall.Errno)
	return f.adviceError("sync_file_range", errno)
}

// adviceError converts the errno of a system call that only gives the kernel a hint. It returns nil if the call was
// interrupted, unsupported or forbidden, because the file's content is then unaffected.
func (f osFile) adviceError(call string, errno syscall.Errno) error {
	switch errno {
	case 0, syscall.EINTR, syscall.EINVAL, syscall.ENOSYS, syscall.ESPIPE, syscall.EPERM, syscall.EACCES,
		syscall.EOPNOTSUPP:
		return nil
	}
	return &os.PathError{Op: call, Path: f.Name(), Err: errno}
}

// Reserve allocates the blocks of the first size bytes.
func (f osFile) Reserve(size int64) error { return syscall.Fallocate(int(f.Fd()), 0, 0, size) }

// From ioctl_iflags(2).
const (
	flagCompress   = 0x4
	flagNoCompress = 0x400
	flagNoCOW      = 0x800000
)

// KeepInPlace disables copy-on-write, like chattr +C. It ignores errors: most file systems lack the flag, and the file
// works without it.
func (f osFile) KeepInPlace() {
	fd := int(f.Fd())
	flags, err := unix.IoctlGetUint32(fd, unix.FS_IOC_GETFLAGS)
	if err != nil {
		return
	}
	// btrfs refuses the flag for a file that has inherited one of these from its directory.
	if plain := flags &^ (flagCompress | flagNoCompress); plain != flags {
		flags = plain
		_ = unix.IoctlSetPointerInt(fd, unix.FS_IOC_SETFLAGS, int(flags))
	}
	_ = unix.IoctlSetPointerInt(fd, unix.FS_IOC_SETFLAGS, int(flags|flagNoCOW))
}

func fdatasync(f *os.File) error {
	for {
		err := syscall.Fdatasync(int(f.Fd()))
		if err == nil {
			return nil
		}
		// An interrupted call has not reported a lost write, so a retry is safe. os.File.Sync retries too.
		if err != syscall.EINTR {
			return &os.PathError{Op: "fdatasync", Path: f.Name(), Err: err}
		}
	}
}
