package database

import (
	"context"
	"io"
	"reflect"
	"runtime"

	"github.com/ncruces/go-sqlite3"
	"github.com/ncruces/go-sqlite3/vfs"
)

// maxMemoryBytes limits the memory of the writer's connection. The driver's default differs by processor.
const maxMemoryBytes = 256 << 20

const writerVFSName = "replica"

func init() { vfs.Register(writerVFSName, writerVFS{vfs.Find("os").(vfs.VFSFilename)}) }

func openWriterConn(path string) (*conn, error) {
	opened, err := sqlite3.OpenContext(sqlite3.WithMaxMemory(context.Background(), maxMemoryBytes),
		fileURI(path, "vfs="+writerVFSName))
	if err != nil {
		return nil, err
	}
	c, err := newConn(opened)
	c.isWriter = true
	return c, err
}

// writerVFS is the file layer (VFS) of the connection that writes. It reports a full disk as IOERR. SQLite would report
// FULL, which is also the error of an AUTOINCREMENT that has run out of numbers. The replica would then take the full
// disk for the statement's fault, and skip a write that the others apply.
type writerVFS struct{ vfs.VFSFilename }

func (v writerVFS) OpenFilename(name *vfs.Filename, flags vfs.OpenFlag) (vfs.File, vfs.OpenFlag, error) {
	file, opened, err := v.VFSFilename.OpenFilename(name, flags)
	if err == nil && flags&vfs.OPEN_MAIN_DB == 0 { // a statement writes only the WAL and temporary files
		file = writerFile{file}
	}
	return file, opened, err
}

type writerFile struct{ vfs.File }

func (f writerFile) WriteAt(data []byte, offset int64) (int, error) {
	n, err := f.File.WriteAt(data, offset)
	return n, vfs.SystemError(err, sqlite3.IOERR_WRITE)
}

// recoverPanic turns the driver's panic into an error if SQLite has run out of heap or stack. Both have the same size
// at all replicas, so all get that error. It must be called with defer.
func (c *conn) recoverPanic(err *error) {
	cause := recover()
	if cause == nil {
		return
	}
	_, isBeyondStack := cause.(runtime.Error)
	if e, _ := cause.(error); !isBeyondStack && (e == nil || e.Error() != sqlite3.NOMEM.Error()) {
		panic(cause) // such as the host's lack of memory
	}
	c.hasPanicked, *err = true, userError("the statement needs too much memory, or nests too deeply")
}

// abandon frees the files, locks and memory of a connection without calling SQLite, as the end of a process would.
// Close is unsafe after a panic, which leaves SQLite's stack as it was. The driver exports no other way, so abandon
// uses reflection.
func abandon(c *sqlite3.Conn) error {
	wrapper := reflect.ValueOf(c).Elem().FieldByName("wrp")
	return reflect.NewAt(wrapper.Type().Elem(), wrapper.UnsafePointer()).Interface().(io.Closer).Close()
}
