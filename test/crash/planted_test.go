//go:build full

package crash

import (
	"bytes"
	"path"
	"strings"

	"paxos/internal/disk/wal"
)

// buggyFS is a file system with a bug, as if a node omitted a call or made two in the wrong order. A nil function means
// correct behaviour.
type buggyFS struct {
	wal.FS
	syncDir      func(dir string) error
	remove       func(name string) error
	rename       func(fs wal.FS, from, to string) error
	shouldSync   func(name string) bool // reports whether Sync really syncs the file
	skipSyncData bool                   // SyncData does nothing
	// write reports whether a write really happens.
	write func(f wal.File, name string, p []byte, at int64) bool
}

type buggyFile struct {
	wal.File
	fs   *buggyFS
	name string
}

func (p *buggyFS) SyncDir(dir string) error {
	if p.syncDir != nil {
		return p.syncDir(dir)
	}
	return p.FS.SyncDir(dir)
}

func (p *buggyFS) Remove(name string) error {
	if p.remove != nil {
		return p.remove(name)
	}
	return p.FS.Remove(name)
}

func (p *buggyFS) Rename(from, to string) error {
	if p.rename != nil {
		return p.rename(p.FS, from, to)
	}
	return p.FS.Rename(from, to)
}

func (p *buggyFS) Create(name string) (wal.File, error) {
	f, err := p.FS.Create(name)
	return &buggyFile{f, p, name}, err
}

func (p *buggyFS) Open(name string) (wal.File, error) {
	f, err := p.FS.Open(name)
	return &buggyFile{f, p, name}, err
}

func (f *buggyFile) Sync() error {
	if f.fs.shouldSync != nil && !f.fs.shouldSync(f.name) {
		return nil
	}
	return f.File.Sync()
}

func (f *buggyFile) SyncData() error {
	if f.fs.skipSyncData {
		return nil
	}
	return f.File.SyncData()
}

func (f *buggyFile) WriteAt(p []byte, at int64) (int, error) {
	if f.fs.write != nil && !f.fs.write(f.File, f.name, p, at) {
		return len(p), nil
	}
	return f.File.WriteAt(p, at)
}

// syncAllExcept returns a shouldSync function that skips the files with this suffix.
func syncAllExcept(suffix string) func(string) bool {
	return func(name string) bool { return !strings.HasSuffix(name, suffix) }
}

// plantedBugs lists the bugs to plant, each with the kind of node whose disk reveals it. A file "is named" when it is
// renamed from its temporary name, and "names" are directory entries.
var plantedBugs = map[string]struct {
	kind string
	make func(wal.FS) *buggyFS
}{
	"names are never synced": {"acceptor",
		func(wal.FS) *buggyFS { return &buggyFS{syncDir: func(string) error { return nil }} }},
	"a learner's names are never synced": {"learner",
		func(wal.FS) *buggyFS { return &buggyFS{syncDir: func(string) error { return nil }} }},
	"batches are not synced": {"acceptor", func(wal.FS) *buggyFS { return &buggyFS{skipSyncData: true} }},
	"a segment is named before its sync": {"acceptor",
		func(wal.FS) *buggyFS { return &buggyFS{shouldSync: syncAllExcept(".wal.tmp")} }},
	"an identity is named before its sync": {"acceptor",
		func(wal.FS) *buggyFS { return &buggyFS{shouldSync: syncAllExcept("identity.tmp")} }},
	"a snapshot is named before its sync": {"learner",
		func(wal.FS) *buggyFS { return &buggyFS{shouldSync: syncAllExcept(".snapshot.tmp")} }},
	"a transfer is named before its sync": {"learner",
		func(wal.FS) *buggyFS { return &buggyFS{shouldSync: syncAllExcept(".incoming")} }},
	"truncated segments are not removed": {"acceptor", func(fs wal.FS) *buggyFS {
		return &buggyFS{remove: func(name string) error {
			if strings.HasSuffix(name, ".wal") {
				return nil
			}
			return fs.Remove(name)
		}}
	}},
	"snapshots are not pruned": {"learner", func(fs wal.FS) *buggyFS {
		return &buggyFS{remove: func(name string) error {
			if strings.HasSuffix(name, ".snapshot") {
				return nil
			}
			return fs.Remove(name)
		}}
	}},
	"a torn batch is not zeroed": {"acceptor", func(wal.FS) *buggyFS {
		return &buggyFS{write: func(_ wal.File, name string, p []byte, _ int64) bool {
			return !strings.HasSuffix(name, ".wal") || !bytes.Equal(p, make([]byte, len(p)))
		}}
	}},
	"the last batch is not written again after a failed sync": {"acceptor", func(wal.FS) *buggyFS {
		return &buggyFS{write: func(f wal.File, _ string, p []byte, at int64) bool {
			old := make([]byte, len(p))
			n, _ := f.ReadAt(old, at)
			return n < len(p) || !bytes.Equal(old, p)
		}}
	}},
	"starts are not counted": {"acceptor", func(wal.FS) *buggyFS {
		return &buggyFS{rename: func(fs wal.FS, from, to string) error {
			if f, err := fs.Open(to); err == nil && path.Base(to) == "identity" {
				_ = f.Close()
				return fs.Remove(from)
			}
			return fs.Rename(from, to)
		}}
	}},
	"the old snapshot is removed before the new one is named": {"learner", func(wal.FS) *buggyFS {
		return &buggyFS{rename: func(fs wal.FS, from, to string) error {
			names, err := fs.ReadDir(dataDir)
			for _, name := range names {
				if err == nil && strings.HasSuffix(name, ".snapshot") {
					err = fs.Remove(path.Join(dataDir, name))
				}
			}
			if err == nil {
				err = fs.SyncDir(dataDir)
			}
			if err != nil {
				return err
			}
			return fs.Rename(from, to)
		}}
	}},
}
