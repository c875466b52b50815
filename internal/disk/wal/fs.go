package wal

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"
)

// FS is the part of a file system that this package needs, so that a simulated disk can replace a real disk. Errors for
// a missing or an existing name match fs.ErrNotExist and fs.ErrExist.
//
// The effect of Create, Rename, Mkdir or Remove on a directory is durable only after SyncDir of that directory.
type FS interface {
	// Create creates an empty file, open for reading and writing. The name must not exist.
	Create(name string) (File, error)
	// Open opens an existing file for reading and writing.
	Open(name string) (File, error)
	// Rename renames a file within its directory, and atomically replaces any file that has the new name.
	Rename(from, to string) error
	// Remove unlinks a file.
	Remove(name string) error
	// Mkdir creates one directory. Its parent must exist.
	Mkdir(name string) error
	// ReadDir returns the names in a directory, sorted.
	ReadDir(dir string) ([]string, error)
	// SyncDir makes the names in a directory durable.
	SyncDir(dir string) error
}

// Volume is an FS with the further methods that a process needs to own a directory. The functions of the same names
// describe the methods.
type Volume interface {
	FS
	Lock(dir, who string) (Unlocker, error)
	CheckFileSystem(dir string) error
	SpaceOf(dir string) (Space, error)
	MountOf(dir string) string
}

// File is an open file of an FS.
type File interface {
	io.ReaderAt
	io.WriterAt
	io.Closer
	// Size returns the file's length in bytes.
	Size() (int64, error)
	// Sync makes the file's content and size durable.
	Sync() error
	// SyncData makes writes durable if they lie within the size that the last Sync made durable. Unlike Sync, it avoids
	// a write to the file system's own journal, unless the blocks were only reserved.
	SyncData() error
}

// Modified returns when a file was last written, or zero if f cannot report that.
func Modified(f File) time.Time {
	if f, ok := f.(interface{ Stat() (fs.FileInfo, error) }); ok {
		if info, err := f.Stat(); err == nil {
			return info.ModTime()
		}
	}
	return time.Time{}
}

// Forget drops a file's synced content from the page cache, if f supports that, so that later reads come from the disk.
func Forget(f File) error {
	if f, ok := f.(interface{ Forget() error }); ok {
		return f.Forget()
	}
	return nil
}

// ForgetBefore is like Forget, but only for the bytes before an offset. It keeps what the kernel has read ahead.
func ForgetBefore(f File, offset int64) error {
	if f, ok := f.(interface{ ForgetBefore(offset int64) error }); ok {
		return f.ForgetBefore(offset)
	}
	return Forget(f)
}

// WriteBack starts to write a range of a file to the disk, if f supports that. It makes nothing durable, and a failure
// of that write is reported by the next Sync.
func WriteBack(f File, offset, size int64) error {
	if f, ok := f.(interface {
		WriteBack(offset, size int64) error
	}); ok {
		return f.WriteBack(offset, size)
	}
	return nil
}

// reserve extends a file to size with blocks that read as zeros, if f supports that.
func reserve(f File, size int64) error {
	if f, ok := f.(interface{ Reserve(size int64) error }); ok {
		return f.Reserve(size)
	}
	return errors.ErrUnsupported
}

// keepInPlace asks that an empty file be overwritten in place, if f supports that. A copy-on-write file system
// otherwise needs new blocks for each write, so the space of the file would be of no use on a full disk.
func keepInPlace(f File) {
	if f, ok := f.(interface{ KeepInPlace() }); ok {
		f.KeepInPlace()
	}
}

// OS returns the operating system's file system.
func OS() Volume { return osFS{} }

type osFS struct{}

type osFile struct{ *os.File }

func (osFS) Create(name string) (File, error) {
	return wrapFile(os.OpenFile(name, os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600))
}

func (osFS) Open(name string) (File, error) { return wrapFile(os.OpenFile(name, os.O_RDWR, 0)) }

func (osFS) Rename(from, to string) error { return os.Rename(from, to) }

func (osFS) Remove(name string) error { return os.Remove(name) }

func (osFS) Mkdir(name string) error { return os.Mkdir(name, 0o700) }

func (osFS) SyncDir(dir string) error { return syncDir(dir) }

func (osFS) CheckFileSystem(dir string) error { return CheckFileSystem(dir) }

func (osFS) SpaceOf(dir string) (Space, error) { return SpaceOf(dir) }

func (osFS) MountOf(dir string) string { return MountOf(dir) }

func (osFS) Lock(dir, who string) (Unlocker, error) { return Lock(dir, who) }

func (osFS) ReadDir(dir string) ([]string, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	names := make([]string, len(entries))
	for i, e := range entries {
		names[i] = e.Name()
	}
	return names, nil
}

func wrapFile(f *os.File, err error) (File, error) {
	if err != nil {
		return nil, err
	}
	return osFile{f}, nil
}

func (f osFile) Size() (int64, error) {
	info, err := f.Stat()
	if err != nil {
		return 0, err
	}
	return info.Size(), nil
}

func (f osFile) SyncData() error { return fdatasync(f.File) }

func syncDir(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}

// makeDir creates dir and any missing parents, and makes each of them durable in its parent.
func makeDir(dir string) error {
	err := os.Mkdir(dir, 0o700)
	if errors.Is(err, fs.ErrNotExist) {
		if err = makeDir(filepath.Dir(dir)); err != nil {
			return err
		}
		err = os.Mkdir(dir, 0o700)
	}
	if err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	// Sync even if dir existed: the process that created it may have died before its own sync.
	return syncDir(filepath.Dir(dir))
}
