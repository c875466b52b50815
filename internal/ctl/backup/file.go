package backup

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/internal/ctl/cli"
	"paxos/internal/disk/salvage"
	"paxos/internal/disk/snapshot"
	"paxos/internal/disk/wal"
)

const partSuffix = ".part"

// File is a backup file that is being written. It has the suffix ".part" until commit renames it.
type File struct {
	*os.File
	path     string
	replaces snapshot.Header // header of the existing backup; zero allows any replacement
	unsynced int
	// noRename is set if the file is already committed, or is a pipe or a device.
	noRename bool
}

// CreateFile creates a temporary file beside path. Without overwrite, only a backup may be replaced.
func CreateFile(path string, overwrite bool) (*File, error) {
	if real, err := filepath.EvalSymlinks(path); err == nil {
		path = real // the link stays, and its target is replaced
	}
	f := &File{path: path}
	old, err := os.Stat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
	case err != nil:
		return nil, exit.Usagef("%w", err)
	case old.IsDir():
		example := human.Quote(filepath.Join(path, "paxos.backup"))
		return nil, exit.Errorf(exit.Usage, "name a file in that directory: "+example,
			"%s is a directory", human.Cell(path))
	case !old.Mode().IsRegular():
		f.noRename = true // write a pipe or device in place
		if f.File, err = os.OpenFile(path, os.O_WRONLY, 0); err != nil {
			return nil, exit.Usagef("%w", err)
		}
		return f, nil
	case !overwrite:
		if f.replaces, err = cli.BackupHeader(path); err != nil {
			return nil, exit.Errorf(exit.Conflict, "name another file, or use --overwrite",
				"%s already exists, and is encrypted or is not a backup", human.Cell(path))
		}
	}
	if f.File, err = openPart(path + partSuffix); err != nil {
		return nil, err
	}
	return f, nil
}

// openPart opens, locks and empties the temporary file. It fails if a running process holds the lock.
func openPart(path string) (*os.File, error) {
	for {
		file, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
		if err != nil {
			return nil, exit.Usagef("%w", err)
		}
		if err := syscall.Flock(int(file.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
			_ = file.Close()
			return nil, exit.Errorf(exit.Conflict, "wait until it is done, or name another file",
				"another backup is being written to %s", human.Cell(path))
		}
		ours, err := file.Stat()
		if now, statErr := os.Stat(path); err == nil && (statErr != nil || !os.SameFile(ours, now)) {
			_ = file.Close() // renamed or removed before we locked it
			continue
		}
		if err := errors.Join(err, file.Chmod(0o600), file.Truncate(0)); err != nil {
			_ = file.Close()
			return nil, err
		}
		return file, nil
	}
}

// begin empties the file for a new backup. It fails if that would replace a backup of another cluster, or of a later
// slot.
func (f *File) begin(h snapshot.Header) (io.Writer, error) {
	const hint = "name another file, or use --overwrite"
	switch old := f.replaces; {
	case f.noRename:
		return f, nil
	case old.Cluster.IsZero():
	case h.Cluster != old.Cluster:
		return nil, exit.Errorf(exit.Conflict, hint, "%s is a backup of the cluster %s, and this is the cluster %s",
			human.Cell(f.path), old.Cluster, h.Cluster)
	case h.Slot < old.Slot:
		return nil, exit.Errorf(exit.Conflict, hint,
			"%s has later writes than the new backup, which lacks its last %s", human.Cell(f.path),
			salvage.CountEntries(old.Slot-h.Slot))
	}
	_, err := f.Seek(0, io.SeekStart)
	return f, errors.Join(err, f.Truncate(0))
}

// Write implements io.Writer.
func (f *File) Write(b []byte) (int, error) {
	n, err := f.File.Write(b)
	if f.unsynced += n; err != nil || f.unsynced < syncEvery || f.noRename {
		return n, err
	}
	f.unsynced = 0
	return n, f.Sync()
}

// syncEvery is in bytes. A single large sync would stall the acceptors that share the disk.
const syncEvery = 4 << 20

// commit syncs the file, and gives it its final name.
func (f *File) commit() error {
	if f.noRename {
		return nil
	}
	if err := f.Sync(); err != nil {
		return err
	}
	if err := os.Rename(f.path+partSuffix, f.path); err != nil {
		return err
	}
	f.noRename = true
	return wal.OS().SyncDir(filepath.Dir(f.path))
}

// Abort closes the file, and removes it unless it was committed.
func (f *File) Abort() {
	if !f.noRename {
		_ = os.Remove(f.path + partSuffix)
	}
	_ = f.Close()
}
