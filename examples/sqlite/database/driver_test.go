package database

import (
	"errors"
	"syscall"
	"testing"

	"github.com/ncruces/go-sqlite3"
	"github.com/ncruces/go-sqlite3/vfs"

	"paxos/test/support/testutil"
)

// fullDisk fails writes to the WAL as the driver does on a full disk, while isFull is true.
type fullDisk struct {
	vfs.VFSFilename
	isFull bool
}

func (d *fullDisk) OpenFilename(name *vfs.Filename, flags vfs.OpenFlag) (vfs.File, vfs.OpenFlag, error) {
	file, opened, err := d.VFSFilename.OpenFilename(name, flags)
	if flags&vfs.OPEN_WAL != 0 {
		file = fullFile{file, d}
	}
	return file, opened, err
}

type fullFile struct {
	vfs.File
	disk *fullDisk
}

func (f fullFile) WriteAt(data []byte, offset int64) (int, error) {
	if f.disk.isFull {
		return 0, vfs.SystemError(syscall.ENOSPC, sqlite3.FULL)
	}
	return f.File.WriteAt(data, offset)
}

func TestFullDiskIsNotAUserError(t *testing.T) {
	usual := vfs.Find(writerVFSName).(writerVFS)
	disk := &fullDisk{VFSFilename: usual.VFSFilename}
	vfs.Register(writerVFSName, writerVFS{disk})
	defer vfs.Register(writerVFSName, usual)
	b, err := open(t).Begin()
	testutil.Must(t, err)
	disk.isFull = true
	result, err := b.Apply(1, 0, commandOf("CREATE TABLE t AS SELECT zeroblob(1e7)")) // more than the cache holds
	if !errors.Is(err, sqlite3.IOERR) {
		t.Errorf("Apply() = %s, %v; want an I/O error", result, err)
	}
	disk.isFull = false
	testutil.Must(t, b.Rollback())
}
