package backups

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"paxos/internal/disk/wal"
)

// directory is a place on a file system, by its path.
type directory string

// aside implements Place. The directory is made if only it is missing, and not what should
// lead to it: that may be a volume that is not mounted.
func (d directory) aside() (string, error) {
	err := wal.OS().Mkdir(string(d))
	if err == nil {
		err = wal.OS().SyncDir(filepath.Dir(string(d)))
	}
	if errors.Is(err, fs.ErrExist) {
		err = nil
	}
	return string(d), d.meant(err)
}

// put implements Place: the draft is in the directory already, and gets its name.
func (d directory) put(_ context.Context, name string, draft *Draft) error {
	if err := draft.file.Sync(); err != nil {
		return err
	}
	if err := os.Rename(draft.file.Name(), d.path(name)); err != nil {
		return d.meant(err)
	}
	if err := wal.OS().SyncDir(string(d)); err != nil {
		return err
	}
	file, err := wal.OS().Open(d.path(name))
	if err != nil {
		return err
	}
	return errors.Join(wal.Forget(file), file.Close()) // it is read back from the disk, and not from memory
}

// List implements Place.
func (d directory) List(_ context.Context, prefix string) ([]Entry, error) {
	found, err := os.ReadDir(string(d))
	if err != nil {
		return nil, d.meant(err)
	}
	var list []Entry
	for _, f := range found {
		if !strings.HasPrefix(f.Name(), prefix) || !f.Type().IsRegular() {
			continue
		}
		info, err := f.Info()
		if errors.Is(err, fs.ErrNotExist) {
			continue // somebody else has removed it since
		}
		if err != nil {
			return nil, err
		}
		list = append(list, Entry{f.Name(), info.Size()})
	}
	return list, nil
}

// Open implements Place.
func (d directory) Open(ctx context.Context, name string) (*File, error) {
	f, err := os.Open(d.path(name))
	if err != nil {
		return nil, d.meant(err)
	}
	info, err := f.Stat()
	if err == nil && !info.Mode().IsRegular() {
		err = wrong("%s is not a file", f.Name())
	}
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return &File{reading{ctx, f}, f, f, info.Size()}, nil
}

// Remove implements Place.
func (d directory) Remove(_ context.Context, name string) error {
	if err := os.Remove(d.path(name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return d.meant(err)
	}
	return nil
}

// Address implements Place.
func (d directory) Address(name string) string { return d.path(name) }

func (d directory) path(name string) string { return filepath.Join(string(d), name) }

// meant gives an error of the file system the meaning that this package has for it.
func (d directory) meant(err error) error {
	if errors.Is(err, syscall.ENOTDIR) {
		return wrong("%s is not a directory: keep backups in a directory or in s3://BUCKET/PREFIX", string(d))
	}
	if errors.Is(err, fs.ErrPermission) {
		return mark(ErrRefused, err)
	}
	return err
}

// reading is a reader that ends with its context.
type reading struct {
	ctx  context.Context
	from io.Reader
}

// Read implements io.Reader.
func (r reading) Read(b []byte) (int, error) {
	if err := context.Cause(r.ctx); err != nil {
		return 0, fmt.Errorf("aborted: %w", err)
	}
	return r.from.Read(b)
}
