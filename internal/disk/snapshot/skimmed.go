package snapshot

import (
	"cmp"
	"errors"
	"io"
	"io/fs"
	"path/filepath"

	"paxos/internal/disk/wal"
	"paxos/paxos"
)

// Skimmed is a state whose decoder has skipped most of the data, so that the data is never in memory. The Keeper of the
// snapshots calls SetSource with a function that reads the file again. That file remains until two newer snapshots are
// saved.
type Skimmed interface {
	SetSource(source func(read func(io.Reader) error) error)
}

func (k *Keeper) setSource(state paxos.State, name string) {
	if s, ok := state.(Skimmed); ok {
		s.SetSource(NewChecksummedFile(k.opts.FS, k.path(name)).Read)
	}
}

const importName = "import" + tempSuffix

// importSkimmed implements Import for a Skimmed state. It copies the backup to a file, which becomes the state's
// source.
func (k *Keeper) importSkimmed(from io.Reader, name string) (in Imported, err error) {
	discard := func() error { return k.remove([]string{importName}) }
	err = writeFile(k.opts.FS, k.path(importName), func(to *syncedFile) (err error) {
		in, err = ImportWhole(io.TeeReader(from, roomCheckingWriter{to, k}), name, k.opts.Decode)
		return err
	})
	if err != nil {
		return in, errors.Join(err, discard())
	}
	k.setSource(in.State, importName)
	in.Discard = discard
	return in, nil
}

// roomCheckingWriter fails before the keeper's disk is full.
type roomCheckingWriter struct {
	to     *syncedFile
	keeper *Keeper
}

func (w roomCheckingWriter) Write(b []byte) (int, error) {
	if err := w.keeper.checkRoomLeft(w.to.at); err != nil {
		return 0, err
	}
	return w.to.Write(b)
}

// writeFile replaces a file with what write writes, and syncs it.
func writeFile(fsys wal.FS, path string, write func(*syncedFile) error) error {
	if err := fsys.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	file, err := fsys.Create(path)
	if err != nil {
		return err
	}
	return cmp.Or(write(&syncedFile{file: file, syncEvery: syncBytes}), file.Sync(), file.Close())
}

// ChecksummedFile is a standalone file with any payload. It has the format of snapshots, and so their checksums.
type ChecksummedFile struct {
	fs   wal.FS
	path string
}

// NewChecksummedFile returns the ChecksummedFile at a path. It does not access the disk.
func NewChecksummedFile(fsys wal.FS, path string) ChecksummedFile { return ChecksummedFile{fsys, path} }

// Exists reports whether the file was written.
func (s ChecksummedFile) Exists() (bool, error) {
	file, err := s.fs.Open(s.path)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	} else if err != nil {
		return false, err
	}
	return true, file.Close()
}

// Write replaces the file, atomically and durably.
func (s ChecksummedFile) Write(write func(io.Writer) error) error {
	err := writeFile(s.fs, s.path+".tmp", func(to *syncedFile) error {
		_, err := Write(to, Header{}, writeFunc(write))
		return err
	})
	if err != nil {
		return err
	}
	return cmp.Or(s.fs.Rename(s.path+".tmp", s.path), s.fs.SyncDir(filepath.Dir(s.path)))
}

type writeFunc func(io.Writer) error

func (f writeFunc) WriteTo(w io.Writer) (int64, error) { return 0, f(w) }

// Read passes the payload to read. It verifies each chunk's checksum first, and returns any damage even if read ignores
// the error.
func (s ChecksummedFile) Read(read func(io.Reader) error) error {
	file, err := s.fs.Open(s.path)
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }()
	payload, err := openChunkReader(file, s.path, nil)
	if err != nil {
		return err
	}
	checked := &errorRecorder{from: payload}
	err = read(checked)
	return cmp.Or(checked.err, err)
}
