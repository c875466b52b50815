package wal

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
)

// Space is how full a file system is, in bytes. Both are 0 where the system does
// not tell.
type Space struct {
	Used int64
	Free int64 // as far as this process may use it
	// NoInodes says that no file can be created, however many bytes are free.
	NoInodes bool
}

// SpareBytes are left free by whoever could do without them: a journal that
// prepares a segment, a keeper that writes a snapshot. On a disk that is full
// nodes must still be able to start, and learners to write the small snapshots
// that let acceptors truncate.
const SpareBytes = 8 << 20

// NoSpace reports whether an operation failed for want of room. Of a file that
// nobody relies on yet nothing is lost by that: it can be removed, and made
// again later.
func NoSpace(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
}

// Unfinished files end so: a start removes them.
const spareName = "spare" + tempSuffix

// KeepSpare leaves a little file in dir that Restart may remove when the disk is
// full to its last byte. It is of no matter if that fails.
func KeepSpare(fsys FS, dir string) {
	name := filepath.Join(dir, spareName)
	f, err := fsys.Create(name)
	if errors.Is(err, fs.ErrExist) {
		f, err = fsys.Open(name) // which may be short: the disk was full when it was made
	}
	if err != nil {
		return
	}
	_, _ = f.WriteAt(zeros[:spareFileBytes], 0)
	_ = f.Close()
}

const spareFileBytes = 64 << 10

// Restart replaces the identity in dir, as WriteIdentity does, for a process that
// has only begun. On a full disk it removes what a dead process left unfinished
// first.
func Restart(fsys FS, dir string, s Stored) error {
	err := WriteIdentity(fsys, dir, s)
	if !NoSpace(err) {
		return err
	}
	names, failed := fsys.ReadDir(dir)
	if failed != nil {
		return err
	}
	for _, name := range names {
		if strings.HasSuffix(name, tempSuffix) {
			failed = errors.Join(failed, fsys.Remove(filepath.Join(dir, name)))
		}
	}
	if failed != nil {
		return errors.Join(err, failed)
	}
	return WriteIdentity(fsys, dir, s)
}

// MountOf gives the directory at which the file system is mounted on which dir
// lies, or dir itself where that cannot be told.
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

// roomy reports whether there is room for another segment, as far as the file
// system tells. The journal goes on without one as long as the present one lasts.
func (j *Journal) roomy() bool {
	fsys, tells := j.fs.(interface {
		SpaceOf(dir string) (Space, error)
	})
	if !tells {
		return true
	}
	space, err := fsys.SpaceOf(j.dir)
	return err != nil || space == Space{} || space.Free >= j.opts.SegmentBytes+SpareBytes && !space.NoInodes
}

// prepareNext has the next segment made, if there is room for it.
func (j *Journal) prepareNext() {
	if !j.roomy() {
		j.stats.last.Store(true)
	} else if j.offset >= j.tryAt {
		h := j.header(j.current.number+1, j.opts.SegmentBytes)
		j.coming = prepare(j.fs, j.dir, h, j.opts.Inline, func(err error) { j.stats.last.Store(errors.Is(err, errNoRoom)) })
	}
}

// Room is how many bytes can be appended without any more room on the disk, about,
// and whether there is none for another segment. It belongs to the journal's
// goroutine.
func (j *Journal) Room() (bytes int64, last bool) {
	return room(j.current.size, j.offset), j.stats.last.Load() && !j.roomy()
}
