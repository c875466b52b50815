package memfs

import (
	"hash/maphash"
	"io/fs"
	"maps"
	"path"
	"slices"
)

// UnsyncedChange describes one change that was not durable when the power failed.
type UnsyncedChange struct {
	Kind ChangeKind
	N    int    // the number of possible outcomes; outcome 0 is the oldest state
	Dir  string // the directory of the file
	Name string // the file's name; for a NameChange the new name, or "" for a removal
	From string // for a NameChange the old name, or "" for a creation
	At   int    // the number of the sector, or the size to which the file has grown
}

// ChangeKind is the kind of change that an UnsyncedChange describes.
type ChangeKind string

// The kinds of change: a change of a name, the growth of a file, and the content of a sector.
const (
	NameChange   ChangeKind = "name"
	GrowthChange ChangeKind = "growth"
	SectorChange ChangeKind = "sector"
)

// Crash simulates a power failure. For each change that was not durable, it calls pick with the number n of possible
// outcomes. pick returns the one that survives, from 0, the last durable state, to n-1, the newest state. The order of
// the calls depends only on the disk's state. Crash invalidates all open files, and ends the injection of faults.
func (d *Disk) Crash(pick func(n int) int) {
	d.CrashAt(func(x UnsyncedChange) int { return pick(x.N) })
}

// CrashAt is like Crash, but passes a description of each change to pick.
func (d *Disk) CrashAt(pick func(UnsyncedChange) int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.root.crash("/", "", pick, map[*node]bool{})
	d.boot++
	d.fault = nil
}

// Lose is an argument for Crash that loses all changes that were not durable.
func Lose(int) int { return 0 }

// Keep is an argument for Crash that keeps all changes.
func Keep(n int) int { return n - 1 }

// Kill simulates the end of the process. It invalidates all open files and ends the injection of faults, but all
// written data stays visible.
func (d *Disk) Kill() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.boot++
	d.fault = nil
}

// crash applies a power failure to the node, which has the given name in dir.
func (n *node) crash(dir, name string, pick func(UnsyncedChange) int, done map[*node]bool) {
	if done[n] {
		return
	}
	done[n] = true
	if !n.dir {
		n.content.crash(dir, name, pick)
		return
	}
	dir = path.Join(dir, name)
	for _, c := range n.changes {
		if pick(UnsyncedChange{Kind: NameChange, N: 2, Dir: dir, Name: c.to, From: c.from}) == 1 {
			c.applyTo(n.durable)
		}
	}
	n.changes = nil
	n.visible = maps.Clone(n.durable)
	for _, name := range slices.Sorted(maps.Keys(n.visible)) {
		n.visible[name].crash(dir, name, pick, done)
	}
}

// Clone returns a disk in the same state, including the changes that are not durable, but without injected faults. The
// disks share the files' bytes until one of them writes.
func (d *Disk) Clone() *Disk {
	d.mu.Lock()
	defer d.mu.Unlock()
	return &Disk{root: d.root.clone(map[*node]*node{}), ops: d.ops, evicts: d.evicts}
}

func (n *node) clone(done map[*node]*node) *node {
	if n == nil || done[n] != nil {
		return done[n]
	}
	out := &node{dir: n.dir, content: n.content.clone()}
	done[n] = out
	if !n.dir {
		return out
	}
	names := func(from map[string]*node) map[string]*node {
		to := make(map[string]*node, len(from))
		for name, child := range from {
			to[name] = child.clone(done)
		}
		return to
	}
	out.visible, out.durable = names(n.visible), names(n.durable)
	for _, c := range n.changes {
		out.changes = append(out.changes, nameChange{c.to, c.from, c.file.clone(done)})
	}
	return out
}

var seed = maphash.MakeSeed()

// Fingerprint returns a hash of the names and bytes that programs see. It is comparable only within one process.
func (d *Disk) Fingerprint() uint64 {
	d.mu.Lock()
	defer d.mu.Unlock()
	var sum maphash.Hash
	sum.SetSeed(seed)
	d.root.fingerprint(&sum)
	return sum.Sum64()
}

func (n *node) fingerprint(sum *maphash.Hash) {
	for _, name := range slices.Sorted(maps.Keys(n.visible)) {
		child := n.visible[name]
		maphash.WriteComparable(sum, name)
		maphash.WriteComparable(sum, len(child.content.visible))
		_, _ = sum.Write(child.content.visible)
		child.fingerprint(sum)
	}
	maphash.WriteComparable(sum, len(n.visible))
}

// eachFile visits the files below n, whose path is name, in no particular order.
func (n *node) eachFile(name string, f func(name string, file *node)) {
	for base, child := range n.visible {
		if at := path.Join(name, base); child.dir {
			child.eachFile(at, f)
		} else {
			f(at, child)
		}
	}
}

// Cached returns an upper bound on the page cache that all files would take: the bytes that were read or written since
// the file was last dropped from the cache (wal.Forget).
func (d *Disk) Cached() (bytes int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.root.eachFile("/", func(_ string, file *node) { bytes += file.content.cached })
	return bytes
}

// Files returns the sorted names of all files that programs see.
func (d *Disk) Files() []string {
	d.mu.Lock()
	defer d.mu.Unlock()
	var all []string
	d.root.eachFile("/", func(name string, _ *node) { all = append(all, name) })
	slices.Sort(all)
	return all
}

// Content returns a copy of the bytes that programs see in a file.
func (d *Disk) Content(name string) ([]byte, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	dir, base, err := d.find(name)
	if err != nil {
		return nil, err
	}
	n := dir.visible[base]
	if n == nil || n.dir {
		return nil, fs.ErrNotExist
	}
	return slices.Clone(n.content.visible), nil
}

// Put durably creates or replaces a file. It does not count as an operation, and fails only if the directory is
// missing.
func (d *Disk) Put(name string, content []byte) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	dir, base, err := d.find(name)
	if err != nil {
		return err
	}
	n := &node{}
	n.content.visible, n.content.durable = slices.Clone(content), slices.Clone(content)
	dir.visible[base], dir.durable[base] = n, n
	return nil
}

// Used returns the total size of all files in bytes.
func (d *Disk) Used() (bytes int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.root.eachFile("/", func(_ string, file *node) { bytes += int64(len(file.content.visible)) })
	return bytes
}

// CopyDirFrom durably replaces a directory with a copy of the same directory on another disk. If the other disk lacks
// the directory, CopyDirFrom removes it.
func (d *Disk) CopyDirFrom(name string, from *Disk) error {
	copied, missing := from.Clone().walk(name)
	d.mu.Lock()
	defer d.mu.Unlock()
	parent, base, err := d.find(name)
	if err != nil {
		return pathError("graft", name, err)
	}
	if parent.visible[base], parent.durable[base] = copied, copied; missing != nil {
		delete(parent.visible, base)
		delete(parent.durable, base)
	}
	return nil
}
