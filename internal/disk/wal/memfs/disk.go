package memfs

import (
	"errors"
	"io/fs"
	"maps"
	"path"
	"slices"
	"sync"

	"paxos/internal/disk/wal"
)

// Disk simulates a disk and its file system. It starts with only the directory "/". It is safe for concurrent use.
type Disk struct {
	mu    sync.Mutex
	root  *node
	boot  int // counts Crash and Kill, which invalidate older handles
	ops   int
	fault func(Op) *Fault
	// evicts makes wal.Forget take effect. See EnableEviction.
	evicts bool
}

// New returns an empty disk.
func New() *Disk { return &Disk{root: newDir()} }

// NewWith returns a disk with one empty, durable directory, which must be directly below "/".
func NewWith(dir string) *Disk {
	d := New()
	if err := errors.Join(d.Mkdir(dir), d.SyncDir("/")); err != nil {
		panic(err)
	}
	return d
}

// EnableEviction makes wal.Forget, the advice to drop a file from the page cache, evict clean pages from now on. By
// default the disk ignores that advice.
func (d *Disk) EnableEviction() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.evicts = true
}

// node is a file or a directory. visible holds a directory's entries as programs see them. durable holds the entries
// after a crash that loses all unsynced changes of names.
type node struct {
	dir              bool
	visible, durable map[string]*node
	changes          []nameChange // from durable to visible, in order

	content content
}

// nameChange is a change of names that is not durable yet. to is the file's new name, and from is its old name. Either
// may be empty.
type nameChange struct {
	to, from string
	file     *node
}

func newDir() *node {
	return &node{dir: true, visible: map[string]*node{}, durable: map[string]*node{}}
}

func (n *node) apply(c nameChange) {
	c.applyTo(n.visible)
	n.changes = append(n.changes, c)
}

// applyTo applies a change to a set of names. If a crash has lost earlier changes, the old name may be missing, and
// then the change does nothing.
func (c nameChange) applyTo(names map[string]*node) {
	if c.from != "" {
		if names[c.from] != c.file {
			return
		}
		delete(names, c.from)
	}
	if c.to != "" {
		names[c.to] = c.file
	}
}

func pathError(op, name string, err error) error {
	return &fs.PathError{Op: op, Path: name, Err: err}
}

// find returns the directory that contains name, and the last element of name.
func (d *Disk) find(name string) (dir *node, base string, err error) {
	name = path.Clean("/" + name)
	if name == "/" {
		return nil, "", fs.ErrInvalid
	}
	parent, base := path.Split(name)
	dir, err = d.walk(parent)
	return dir, base, err
}

func (d *Disk) walk(name string) (*node, error) {
	name = path.Clean("/" + name)
	if name == "/" {
		return d.root, nil
	}
	dir, base, err := d.find(name)
	if err != nil {
		return nil, err
	}
	n := dir.visible[base]
	if n == nil || !n.dir {
		return nil, fs.ErrNotExist
	}
	return n, nil
}

// Create implements wal.FS.
func (d *Disk) Create(name string) (wal.File, error) {
	return d.open(CreateOp, name, func(dir *node, base string) error {
		if dir.visible[base] != nil {
			return fs.ErrExist
		}
		dir.apply(nameChange{to: base, file: &node{}})
		return nil
	})
}

// Open implements wal.FS.
func (d *Disk) Open(name string) (wal.File, error) {
	return d.open(OpenOp, name, func(dir *node, base string) error {
		if n := dir.visible[base]; n == nil || n.dir {
			return fs.ErrNotExist
		}
		return nil
	})
}

func (d *Disk) open(kind Kind, name string, do func(dir *node, base string) error) (wal.File, error) {
	var f *file
	err := d.doOnName(kind, name, func(dir *node, base string) error {
		if err := do(dir, base); err != nil {
			return err
		}
		f = &file{disk: d, node: dir.visible[base], name: name, boot: d.boot}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return f, nil
}

// doOnName runs an operation on one name, unless a fault is injected.
func (d *Disk) doOnName(kind Kind, name string, do func(dir *node, base string) error) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if f := d.countOp(kind, name, 0); f != nil {
		return pathError(string(kind), name, f.Err)
	}
	dir, base, err := d.find(name)
	if err == nil {
		err = do(dir, base)
	}
	if err != nil {
		return pathError(string(kind), name, err)
	}
	return nil
}

// Rename implements wal.FS.
func (d *Disk) Rename(from, to string) error {
	return d.doOnName(RenameOp, from, func(dir *node, base string) error {
		other, target, err := d.find(to)
		if err != nil {
			return err
		}
		file := dir.visible[base]
		if file == nil {
			return fs.ErrNotExist
		}
		if other != dir || file.dir {
			return fs.ErrInvalid
		}
		dir.apply(nameChange{from: base, to: target, file: file})
		return nil
	})
}

// Remove implements wal.FS. It removes files only.
func (d *Disk) Remove(name string) error {
	return d.doOnName(RemoveOp, name, func(dir *node, base string) error {
		n := dir.visible[base]
		if n == nil {
			return fs.ErrNotExist
		}
		if n.dir {
			return fs.ErrInvalid
		}
		dir.apply(nameChange{from: base, file: n})
		return nil
	})
}

// Mkdir implements wal.FS.
func (d *Disk) Mkdir(name string) error {
	return d.doOnName(MkdirOp, name, func(dir *node, base string) error {
		if dir.visible[base] != nil {
			return fs.ErrExist
		}
		dir.apply(nameChange{to: base, file: newDir()})
		return nil
	})
}

// ReadDir implements wal.FS.
func (d *Disk) ReadDir(name string) ([]string, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if f := d.countOp(ReadDirOp, name, 0); f != nil {
		return nil, pathError(string(ReadDirOp), name, f.Err)
	}
	dir, err := d.walk(name)
	if err != nil {
		return nil, pathError(string(ReadDirOp), name, err)
	}
	return slices.Sorted(maps.Keys(dir.visible)), nil
}

// SyncDir implements wal.FS.
func (d *Disk) SyncDir(name string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if f := d.countOp(SyncDirOp, name, 0); f != nil {
		return pathError(string(SyncDirOp), name, f.Err)
	}
	dir, err := d.walk(name)
	if err != nil {
		return pathError(string(SyncDirOp), name, err)
	}
	dir.durable = maps.Clone(dir.visible)
	dir.changes = nil
	return nil
}
