package packs

import (
	"container/heap"
	"encoding/binary"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"

	"paxos/internal/base/codec"
	"paxos/internal/disk/snapshot"
	"paxos/internal/kv"
)

// The Shelf manages a learner's packs. A pack holds changes, each one version of a key: first the values, then the
// heads. A head is a change without its value. A root is the snapshot file that lists the packs, and says which of
// their changes the state still keeps. The others are dead.

// Load implements snapshot.Shelf. It reads the heads of all packs, but no values.
func (s *Shelf) Load(files []snapshot.File, body io.Reader) (snapshot.Root, error) {
	r, err := s.loadRoot(files, body)
	if err != nil {
		return nil, err
	}
	return r, nil
}

// loadedRoot is a root that was read from disk. It owns the open files of its packs,
// and Abort closes them.
type loadedRoot struct {
	*root
	loader *loader
}

func (r *loadedRoot) Abort() error {
	r.loader.close()
	return nil
}

// loadRoot opens the packs in files, merges their kept changes in order, and builds the state from these and from body.
// It checks the result against the sum of checksums with which body begins.
func (s *Shelf) loadRoot(files []snapshot.File, body io.Reader) (_ *loadedRoot, err error) {
	l, err := s.newLoader()
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			l.close()
		}
	}()
	var all merger
	for _, f := range files {
		p, err := l.load(f)
		if err != nil {
			return nil, err
		}
		all.add(p.changes)
	}
	r := &root{batch: batch{shelf: s}, walked: true}
	var sum uint64
	if err = binary.Read(body, binary.LittleEndian, &sum); err == nil {
		r.view, err = kv.ReadRoot(body, all.next)
	}
	if err != nil {
		return nil, asDamage(s.opts.Dir, 0, err)
	}
	if r.plan = s.planFromWalk(r.view); r.sum != sum {
		return nil, &snapshot.DamageError{File: s.opts.Dir, Reason: "the packs do not have the sum of their root"}
	}
	return &loadedRoot{r, l}, nil
}

// Check implements snapshot.Shelf. It verifies that the packs in files can be loaded, and skips those of the newest
// root unless they are marked as damaged. It records the packs that the newest root does not use as retired.
func (s *Shelf) Check(files []snapshot.File) error {
	l, err := s.newLoader()
	if err != nil {
		return err
	}
	defer l.close()
	loaded := map[string]*pack{}
	for p := range s.savedPlan.usage {
		loaded[p.stem] = p
	}
	for _, f := range files {
		known := loaded[stemOf(f.Name)]
		if known != nil && !known.damaged.Load() {
			continue
		}
		p, err := l.load(f)
		if err != nil {
			return err
		}
		if known == nil {
			s.retired[p.stem] = retiredPack{p.size, p.diskBytes(), p.damaged.Load()}
		}
		p.changes = nil
	}
	return nil
}

// stemOf returns a file's name without its suffix. A pack and its twin have the same stem.
func stemOf(name string) string {
	stem, _, _ := strings.Cut(name, ".")
	return stem
}

// loader opens packs.
type loader struct {
	shelf  *Shelf
	names  []string // the files in the directory, sorted
	buffer []byte
	opened []*pack
}

// close closes all packs that the loader has opened. It then recomputes the shelf's statistics, so that damage in these
// packs no longer triggers a save.
func (l *loader) close() {
	for _, p := range l.opened {
		for _, f := range p.files() {
			_ = f.Close() // the file has no unsynced writes
		}
	}
	l.opened = nil
	l.shelf.updateStats()
}

func (s *Shelf) newLoader() (*loader, error) {
	names, err := s.opts.FS.ReadDir(s.opts.Dir)
	return &loader{shelf: s, names: names}, err
}

func (l *loader) exists(name string) bool {
	_, found := slices.BinarySearch(l.names, name)
	return found
}

func (l *loader) read(p *pack, offset, size int64, hash uint64) error {
	l.buffer = slices.Grow(l.buffer[:0], int(size))[:size]
	return p.read(l.buffer, offset, hash)
}

// load opens a pack, reads its heads, and creates a kv.Change for each change that the root keeps.
func (l *loader) load(f snapshot.File) (*pack, error) {
	layout, kept, err := decodeNote(f)
	if err != nil {
		return nil, asDamage(l.shelf.path(f.Name), 0, err)
	}
	p := &pack{shelf: l.shelf, stem: stemOf(f.Name), layout: layout}
	if err := l.open(p); err != nil {
		return nil, err
	}
	if err := l.read(p, p.headsAt, p.size-p.headsAt, p.headsHash); err != nil {
		return nil, err
	}
	if err := p.decodeHeads(l.buffer, kept); err != nil {
		return nil, asDamage(l.shelf.path(f.Name), p.headsAt, err)
	}
	if l.exists(p.stem + damageMarkerSuffix) {
		p.markDamaged(fmt.Errorf("%s had a damaged value before this start", l.shelf.path(f.Name)))
	}
	return p, nil
}

// open opens the file of a pack and its twin. If only the twin exists, it marks the pack as damaged.
func (l *loader) open(p *pack) error {
	p.setFiles()
	l.opened = append(l.opened, p)
	for _, suffix := range []string{snapshot.FileSuffix, snapshot.TwinSuffix} {
		if !l.exists(p.stem + suffix) {
			continue
		}
		file, err := l.shelf.opts.FS.Open(p.path(suffix))
		if err != nil {
			return err
		}
		p.setFiles(append(p.files(), packFile{file, p.path(suffix)})...)
	}
	if !l.exists(p.stem + snapshot.FileSuffix) {
		missing := asDamage(p.path(snapshot.FileSuffix), 0, fs.ErrNotExist)
		if len(p.files()) == 0 {
			return missing
		}
		p.markDamaged(missing)
	}
	return nil
}

// decodeHeads fills p.changes from the pack's heads. The entry of a dead change stays nil.
func (p *pack) decodeHeads(heads []byte, kept bitset) error {
	r, offset := codec.NewReader(heads), int64(0)
	p.changes = make([]*kv.Change, p.count)
	for i := range uint32(p.count) {
		key, h := readHead(&r)
		if kept.has(i) {
			h.Key = string(key)
			p.changes[i] = kv.NewChange(&h, &kv.Location{Pack: p, Hash: h.Hash, Offset: uint32(offset), Index: i})
		}
		offset, p.changeBytes = offset+int64(h.Size), p.changeBytes+int64(len(key))+int64(h.Size)+headBytes
	}
	if offset != p.headsAt {
		r.Fail("the values do not end where the heads begin")
	}
	return r.End(kv.ErrFormat)
}

// merger merges sorted lists of changes, and skips nil entries. It is a heap of lists, none of which is empty or begins
// with nil.
type merger [][]*kv.Change

func (m *merger) Len() int           { return len(*m) }
func (m *merger) Less(i, j int) bool { return (*m)[i][0].Compare((*m)[j][0]) < 0 }
func (m *merger) Swap(i, j int)      { (*m)[i], (*m)[j] = (*m)[j], (*m)[i] }
func (m *merger) Push(list any)      { *m = append(*m, list.([]*kv.Change)) }

func (m *merger) Pop() any {
	*m = (*m)[:len(*m)-1]
	return nil
}

func skipDead(list []*kv.Change) []*kv.Change {
	for len(list) > 0 && list[0] == nil {
		list = list[1:]
	}
	return list
}

func (m *merger) add(list []*kv.Change) {
	if list = skipDead(list); len(list) > 0 {
		heap.Push(m, list)
	}
}

// next removes and returns the first change. It returns nil if no change is left.
func (m *merger) next() *kv.Change {
	if len(*m) == 0 {
		return nil
	}
	list := (*m)[0]
	if rest := skipDead(list[1:]); len(rest) > 0 {
		(*m)[0] = rest
		heap.Fix(m, 0)
	} else {
		heap.Pop(m)
	}
	return list[0]
}
