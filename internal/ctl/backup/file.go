package backup

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"paxos/internal/ctl/cli"
	"paxos/internal/ctl/exit"
	"paxos/internal/human"
	"paxos/internal/snapshot"
	"paxos/internal/wal"
)

// partSuffix is behind the name of a backup that is not whole yet.
const partSuffix = ".part"

// File is a file that gets its name when it is whole.
type File struct {
	*os.File
	path     string
	replaces snapshot.Header // of the backup that has the name now; without a cluster: any may follow
	headed   bool            // the header was written
	unsynced int
	done     bool
}

// CreateFile makes the file aside. What has the name already is only replaced if it is
// a backup, or if overwrite says so.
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
		return nil, exit.Errorf(exit.Usage, "name the file in it: "+example, "%s is a directory", human.Cell(path))
	case !old.Mode().IsRegular():
		f.done = true // a pipe or a device has nothing to lose, and gets no other name
		if f.File, err = os.OpenFile(path, os.O_WRONLY, 0); err != nil {
			return nil, exit.Usagef("%w", err)
		}
		return f, nil
	case !overwrite:
		if f.replaces, err = cli.BackupHeader(path); err != nil {
			return nil, exit.Errorf(exit.Conflict, "name another file, or say --overwrite",
				"%s is there already, and is no backup that a newer one replaces", human.Cell(path))
		}
	}
	if f.File, err = openPart(path + partSuffix); err != nil {
		return nil, err
	}
	return f, nil
}

// openPart opens the file that is to be written, empty. The lock on it says that it is
// being written: what a dead process left is taken over, what a living one writes is not.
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
		if now, gone := os.Stat(path); err == nil && (gone != nil || !os.SameFile(ours, now)) {
			_ = file.Close() // it got its name, or was removed, before the lock was ours
			continue
		}
		if err := errors.Join(err, file.Chmod(0o600), file.Truncate(0)); err != nil {
			_ = file.Close()
			return nil, err
		}
		return file, nil
	}
}

// Write implements io.Writer. The first thing that is written is a backup's header.
func (f *File) Write(b []byte) (int, error) {
	if !f.headed && !f.replaces.Cluster.IsZero() {
		h, err := snapshot.ReadHeader(bytes.NewReader(b), f.path)
		if err != nil {
			return 0, err
		}
		const wayOut = "name another file, or say --overwrite"
		switch old := f.replaces; {
		case h.Cluster != old.Cluster:
			return 0, exit.Errorf(exit.Conflict, wayOut, "%s is a backup of the cluster %s, and this is the cluster %s",
				human.Cell(f.path), old.Cluster, h.Cluster)
		case h.Slot < old.Slot:
			return 0, exit.Errorf(exit.Conflict, wayOut, "%s is a backup of slot %d, and this one is only of slot %d",
				human.Cell(f.path), old.Slot, h.Slot)
		}
	}
	f.headed = true
	n, err := f.File.Write(b)
	if f.unsynced += n; err != nil || f.unsynced < syncEvery || f.done {
		return n, err
	}
	f.unsynced = 0
	return n, f.Sync()
}

// syncEvery is how many bytes are written between two syncs. One sync of everything would
// hold up all others of the same disk, the acceptors' among them, until it is done.
const syncEvery = 4 << 20

// restart implements restarter.
func (f *File) restart() error {
	f.headed = false // another learner may have less
	if err := f.Truncate(0); err != nil {
		return err
	}
	_, err := f.Seek(0, 0)
	return err
}

// commit gives the file its name, when it is on the disk.
func (f *File) commit() error {
	if f.done {
		return nil
	}
	if err := f.Sync(); err != nil {
		return err
	}
	if err := os.Rename(f.path+partSuffix, f.path); err != nil {
		return err
	}
	f.done = true
	return wal.OS().SyncDir(filepath.Dir(f.path))
}

// Abort removes what did not become whole, and closes the file.
func (f *File) Abort() {
	if !f.done {
		_ = os.Remove(f.path + partSuffix)
	}
	_ = f.Close()
}
