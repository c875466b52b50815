// Package newfile writes files atomically. A file is written under a temporary name and renamed when it is complete, so
// readers see the old file, or none, until then. It is not for files that grow, such as journals.
package newfile

import (
	"crypto/rand"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
)

// File is a temporary file that Finish renames to its path. A pipe or a device is written directly.
type File struct {
	*os.File
	path string // the final path, or "" for a pipe or a device
}

// Create opens a temporary file for path. mode applies only to a new file: a replaced file keeps its mode.
func Create(path string, mode fs.FileMode) (*File, error) {
	old, err := os.Stat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
	case err != nil:
		return nil, err
	case old.IsDir():
		return nil, &fs.PathError{Op: "write", Path: path, Err: errors.New("it is a directory")}
	case !old.Mode().IsRegular():
		f, err := os.OpenFile(path, os.O_WRONLY, 0)
		return &File{File: f}, err
	default:
		// If path is a symbolic link, replace its target.
		if path, err = filepath.EvalSymlinks(path); err != nil {
			return nil, err
		}
	}
	tempPath := filepath.Join(filepath.Dir(path), "."+filepath.Base(path)+"."+rand.Text()[:8]+".part")
	f, err := os.OpenFile(tempPath, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err == nil && old != nil {
		keepOwner(f, old)
		err = f.Chmod(old.Mode().Perm())
	}
	return &File{File: f, path: path}, err
}

// Finish closes the file. If err is nil, it syncs the file and renames it to its path. Otherwise it removes the file.
func (f *File) Finish(err error) error {
	if f.path == "" {
		return errors.Join(err, f.Close())
	}
	if err == nil {
		err = f.Sync()
	}
	err = errors.Join(err, f.Close())
	if err == nil {
		err = os.Rename(f.Name(), f.path)
	}
	if err != nil {
		_ = os.Remove(f.Name())
		return err
	}
	directory, err := os.Open(filepath.Dir(f.path))
	if err != nil {
		return err
	}
	return errors.Join(directory.Sync(), directory.Close())
}

// Write writes a whole file atomically. The file gets the given mode even if it existed before.
func Write(path string, content []byte, mode fs.FileMode) error {
	f, err := Create(path, mode)
	if err != nil {
		return err
	}
	err = f.Chmod(mode)
	if err == nil {
		_, err = f.Write(content)
	}
	return f.Finish(err)
}
