package backups

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"paxos/internal/disk/wal"
)

// directory implements Place, a location for backups, for the directory with this path.
type directory string

const (
	partialSuffix = ".partial"
	// abandonedFileAge is the age at which a partial file's process was probably killed.
	abandonedFileAge = time.Hour
	// syncBytes are written between two syncs. A single large sync would stall the acceptors that share the disk.
	syncBytes = 4 << 20
)

// Prepare implements Place. It makes a missing directory, but not its parent, which may be a volume that is not
// mounted. It then removes abandoned partial files, and checks that the directory can be written.
func (d directory) Prepare(ctx context.Context) error {
	err := wal.OS().Mkdir(string(d))
	if err == nil {
		err = wal.OS().SyncDir(filepath.Dir(string(d)))
	}
	if err != nil && !errors.Is(err, fs.ErrExist) {
		return d.translateError(err)
	}
	list, err := d.List(ctx, namePrefix)
	for _, e := range list {
		if !strings.HasSuffix(e.Name, partialSuffix) {
			continue
		}
		if info, err := os.Stat(d.path(e.Name)); err == nil && time.Since(info.ModTime()) > abandonedFileAge {
			_ = os.Remove(d.path(e.Name)) // a failure must not prevent a backup
		}
	}
	if err != nil {
		return err
	}
	if err := checkWritable(ctx, d); !wal.NoSpace(err) { // a full disk is not an error: pruning may free space
		return err
	}
	return nil
}

// checkWritable checks that a directory can be written.
func checkWritable(ctx context.Context, d directory) error {
	u, err := d.create(ctx, "", 0)
	if err == nil {
		u.abort()
	}
	return err
}

// partialFile implements upload. It writes to a temporary name, which commit replaces with the final name.
type partialFile struct {
	ctx      context.Context
	file     *os.File
	path     string // the final path, to which commit renames the file
	unsynced int
}

func (d directory) create(ctx context.Context, name string, _ int64) (upload, error) {
	file, err := os.CreateTemp(string(d), namePrefix+"*"+nameSuffix+partialSuffix)
	return &partialFile{ctx: ctx, file: file, path: d.path(name)}, d.translateError(err)
}

func (f *partialFile) Write(b []byte) (int, error) {
	n, err := f.file.Write(b)
	if f.unsynced += n; err == nil && f.unsynced >= syncBytes {
		f.unsynced, err = 0, f.file.Sync()
	}
	return n, err
}

func (f *partialFile) commit() error {
	if err := cmp.Or(f.ctx.Err(), f.file.Sync()); err != nil {
		return err
	}
	if err := os.Rename(f.file.Name(), f.path); err != nil {
		return err
	}
	if err := wal.OS().SyncDir(filepath.Dir(f.path)); err != nil {
		return err
	}
	file, err := wal.OS().Open(f.path)
	if err != nil {
		return err
	}
	return errors.Join(wal.Forget(file), file.Close()) // drop the cache, so that it is read back from the disk
}

func (f *partialFile) abort() {
	_ = f.file.Close()
	_ = os.Remove(f.file.Name()) // it is gone if it was committed
}

// Close implements Place.
func (directory) Close() {}

// List implements Place.
func (d directory) List(_ context.Context, prefix string) ([]Entry, error) {
	found, err := os.ReadDir(string(d))
	if err != nil {
		return nil, d.translateError(err)
	}
	var list []Entry
	for _, f := range found {
		if !strings.HasPrefix(f.Name(), prefix) || !f.Type().IsRegular() {
			continue
		}
		info, err := f.Info()
		if errors.Is(err, fs.ErrNotExist) {
			continue // another process has removed it since the listing
		}
		if err != nil {
			return nil, err
		}
		list = append(list, Entry{Name: f.Name(), Size: info.Size()})
	}
	return list, nil
}

// Open implements Place.
func (d directory) Open(ctx context.Context, name string) (*File, error) {
	f, err := os.Open(d.path(name))
	if err != nil {
		return nil, d.translateError(err)
	}
	info, err := f.Stat()
	if err == nil && !info.Mode().IsRegular() {
		err = usageErrorf("%s is not a file", f.Name())
	}
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return &File{contextReader{ctx, f}, f, f, info.Size()}, nil
}

// Peek implements Place.
func (d directory) Peek(ctx context.Context, name string) (*File, error) { return d.Open(ctx, name) }

// Answers implements Place. It reports whether the directory can be found now.
func (d directory) Answers(context.Context) bool {
	_, err := os.Stat(string(d))
	return err == nil
}

// Clock implements Place. It returns zero, because a directory has no clock of its own.
func (directory) Clock() ClockReading { return ClockReading{} }

// Remove implements Place.
func (d directory) Remove(_ context.Context, name string) error {
	if err := os.Remove(d.path(name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return d.translateError(err)
	}
	return nil
}

// Address implements Place.
func (d directory) Address(name string) string { return d.path(name) }

func (d directory) path(name string) string { return filepath.Join(string(d), name) }

// translateError translates an error of the file system into an error of this package.
func (d directory) translateError(err error) error {
	if errors.Is(err, syscall.ENOTDIR) {
		return usageErrorf("%s is not a directory: keep backups in a directory or in s3://BUCKET/PREFIX", string(d))
	}
	if errors.Is(err, fs.ErrPermission) {
		return withKind(ErrRefused, err)
	}
	return err
}

// contextReader is a reader that fails once its context has ended.
type contextReader struct {
	ctx  context.Context
	from io.Reader
}

// Read implements io.Reader.
func (r contextReader) Read(b []byte) (int, error) {
	if err := context.Cause(r.ctx); err != nil {
		return 0, fmt.Errorf("aborted: %w", err)
	}
	return r.from.Read(b)
}
