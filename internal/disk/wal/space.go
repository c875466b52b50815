package wal

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
)

// Space is the usage of a file system, in bytes. The zero Space means that the usage is unknown.
type Space struct {
	Used int64
	Free int64 // available to this process
	// NoInodes reports that no file can be created, however many bytes are free.
	NoInodes bool
	// Volume is the same for all directories of one mounted file system, also in other containers. It may be empty.
	Volume string
}

// SpareBytes is the space that a journal leaves free when it creates its next file (segment) ahead of time. A learner
// leaves part of it free when it writes a snapshot. On a full disk, nodes must still be able to start, and learners
// must be able to write the small snapshots that let acceptors truncate.
const SpareBytes = 8 << 20

// NoSpace reports whether err means that the disk or the quota is full. Such an error loses no data if nothing relies
// on the file yet: the caller can remove the file and create it again later.
func NoSpace(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
}

// spareName has the suffix of unfinished files, so that WriteIdentityAtStart removes it on a full disk.
const spareName = "spare" + tempSuffix

// KeepSpare writes a small file in dir, which WriteIdentityAtStart can remove when the disk is completely full. It
// ignores errors.
func KeepSpare(fsys FS, dir string) {
	name := filepath.Join(dir, spareName)
	f, err := fsys.Create(name)
	if errors.Is(err, fs.ErrExist) {
		f, err = fsys.Open(name) // it may be short, if the disk was full when it was created
	}
	if err != nil {
		return
	}
	keepInPlace(f) // otherwise the file system may compress its zeros to nothing
	_, _ = f.WriteAt(zeros[:spareFileBytes], 0)
	_ = f.Close()
}

// Occupy creates a file that takes size bytes of the disk. After an error the file may take fewer.
func Occupy(fsys FS, name string, size int64) error {
	f, err := fsys.Create(name)
	if err != nil {
		return err
	}
	if reserve(f, size) != nil {
		for at := int64(0); at < size && err == nil; at += spareFileBytes {
			_, err = f.WriteAt(zeros[:min(size-at, spareFileBytes)], at)
		}
	}
	return errors.Join(err, f.Close())
}

const spareFileBytes = 64 << 10

// WriteIdentityAtStart is like WriteIdentity, for a process that has just started. If the disk is full, it removes the
// spare file and the unfinished files of earlier processes, and tries again.
func WriteIdentityAtStart(fsys FS, dir string, s StoredIdentity) error {
	err := WriteIdentity(fsys, dir, s)
	if !NoSpace(err) {
		return err
	}
	names, cleanupErr := fsys.ReadDir(dir)
	if cleanupErr != nil {
		return err
	}
	for _, name := range names {
		if strings.HasSuffix(name, tempSuffix) {
			cleanupErr = errors.Join(cleanupErr, fsys.Remove(filepath.Join(dir, name)))
		}
	}
	if cleanupErr != nil {
		return errors.Join(err, cleanupErr)
	}
	return WriteIdentity(fsys, dir, s)
}

// MountOf returns the mount point of the file system that holds dir, or dir itself if that cannot be determined.
func MountOf(dir string) string {
	at, err := filepath.Abs(dir)
	if err != nil {
		return dir
	}
	here, err := os.Stat(at)
	for err == nil && at != filepath.Dir(at) {
		var above os.FileInfo
		if above, err = os.Stat(filepath.Dir(at)); err == nil && !sameFileSystem(here, above) {
			return at
		}
		at = filepath.Dir(at)
	}
	if err != nil {
		return dir
	}
	return at
}

// hasRoomForSegment reports whether the disk has room for another segment and SpareBytes. It returns true if the free
// space is unknown. Without room, the journal keeps working until the current segment is full.
func (j *Journal) hasRoomForSegment() bool { return j.hasFree(j.opts.SegmentBytes + SpareBytes) }

// hasFree reports whether the disk has the given bytes free, or its free space is unknown. Any goroutine may call it.
func (j *Journal) hasFree(bytes int64) bool {
	fsys, ok := j.fs.(interface {
		SpaceOf(dir string) (Space, error)
	})
	if !ok {
		return true
	}
	space, err := fsys.SpaceOf(j.dir)
	return err != nil || space == Space{} || space.Free >= bytes && !space.NoInodes
}

// prepareNext starts the preparation of the next segment, if the disk has room for it. Otherwise it records in
// stats.last that the current segment is the last one for now.
func (j *Journal) prepareNext() {
	if !j.hasRoomForSegment() {
		j.stats.last.Store(true)
	} else if j.offset >= j.retryOffset {
		h := j.planSegment(j.current.number+1, j.opts.SegmentBytes)
		j.preparing = prepare(j.fs, j.dir, h, j.opts.Inline,
			func(err error) { j.stats.last.Store(errors.Is(err, errNoRoom)) })
	}
}

// Room returns roughly how many bytes can be appended without more disk space, and whether the disk lacks room for
// another segment. Unlike Stats, it is not safe for concurrent use.
func (j *Journal) Room() (bytes int64, last bool) {
	return roomInSegment(j.current.size, j.offset), j.stats.last.Load() && !j.hasRoomForSegment()
}
