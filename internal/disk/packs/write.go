package packs

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strings"

	"github.com/cespare/xxhash/v2"

	"paxos/internal/base/failpoint"
	"paxos/internal/disk/snapshot"
	"paxos/internal/disk/wal"
	"paxos/internal/kv"
)

// A pack holds changes, each one version of a key: first the values, then the heads, which are the changes without
// their values. The Shelf manages all packs of a learner. A root, the snapshot file that lists packs, adopts a new pack
// when it is saved.

// batch writes new packs. Each change keeps the old location of its value until newPack.move is called.
type batch struct {
	shelf   *Shelf
	pause   snapshot.Pause
	written int64
	packs   []*newPack
	copies  int  // how many copies each pack gets
	isBulk  bool // a bulk load: keep the packs out of the page cache

	out   *bufio.Writer // writes to the last pack; nil if that pack is finished
	heads []byte        // the encoded heads of the last pack
}

// newPack is a pack whose changes may not point to it yet.
type newPack struct {
	*pack
	locations []*kv.Location // by index
	holes     map[int]bool   // the indexes of lost values; the pack holds zeros in their place
}

// locationOf returns the location of a change's value, or nil if the value is lost.
func (p *newPack) locationOf(index int) *kv.Location {
	if p.holes[index] {
		return nil
	}
	return p.locations[index]
}

// move points the pack's changes to their locations in it.
func (p *newPack) move() {
	for i, c := range p.changes {
		c.Move(p.locations[i])
	}
}

func (b *batch) throttle() error { return b.pause(b.written) }

func (b *batch) last() *newPack { return b.packs[len(b.packs)-1] }

// add appends a change to the last pack, or starts a new pack. Between two calls of finish, changes must be added in
// sorted order. value is "" if the change's value is lost.
func (b *batch) add(c *kv.Change, value string) error {
	if b.out != nil && b.last().changeBytes+changeSize(c) > b.shelf.opts.PackBytes {
		if err := b.finish(); err != nil {
			return err
		}
	}
	if b.out == nil {
		if err := b.begin(); err != nil {
			return err
		}
	}
	p, h := b.last(), c.Head()
	at := &kv.Location{Pack: p.pack, Hash: h.Hash, Offset: uint32(p.headsAt), Index: uint32(p.count)}
	p.changes, p.locations, b.heads = append(p.changes, c), append(p.locations, at), appendHead(b.heads, &h)
	p.count, p.headsAt, p.changeBytes = p.count+1, p.headsAt+int64(h.Size), p.changeBytes+changeSize(c)
	if len(value) != int(h.Size) {
		value, p.holes[p.count-1] = strings.Repeat("\x00", int(h.Size)), true
		p.damaged.Store(true)
	}
	_, err := b.out.WriteString(value)
	return err
}

// begin creates the file of a new pack. The pack's stem, its name without a suffix, stays reserved until a root adopts
// the pack or discard removes it.
func (b *batch) begin() error {
	s := b.shelf
	p := &pack{shelf: s, stem: s.reserveStem()}
	p.setFiles()
	b.packs = append(b.packs, &newPack{pack: p, holes: map[int]bool{}})
	file, err := s.opts.FS.Create(p.path(snapshot.FileSuffix))
	if err != nil {
		if errors.Is(err, fs.ErrExist) {
			b.packs = b.packs[:len(b.packs)-1] // discard must not remove another pack
		}
		return err
	}
	p.setFiles(packFile{file, p.path(snapshot.FileSuffix)})
	b.out, b.heads = b.writer(p.files()[0]), b.heads[:0]
	return nil
}

func (b *batch) writer(f packFile) *bufio.Writer {
	size := int(min(bufferBytes, b.shelf.opts.PackBytes))
	return bufio.NewWriterSize(pausingWriter{snapshot.NewSyncingWriter(f.File), b}, size)
}

type pausingWriter struct {
	io.Writer
	batch *batch
}

func (w pausingWriter) Write(b []byte) (int, error) {
	n, err := w.Writer.Write(b)
	w.batch.written += int64(n)
	return n, cmp.Or(err, w.batch.throttle())
}

// finish ends the last pack, syncs it and reads it back. It does not sync the directory.
func (b *batch) finish() error {
	if b.out == nil {
		return nil
	}
	p, out := b.last(), b.out
	b.out, p.size, p.headsHash = nil, p.headsAt+int64(len(b.heads)), xxhash.Sum64(b.heads)
	_, _ = out.Write(b.heads) // Flush returns the error
	if err := out.Flush(); err != nil {
		return err
	}
	failpoint.Hit("pack-before-sync")
	if err := p.files()[0].Sync(); err != nil {
		return err
	}
	if err := p.verify(p.files()[0], p.locationOf, b.throttle); err != nil {
		return fmt.Errorf("reading it back: %w", err)
	}
	return b.dropFromCache(p.pack)
}

// dropFromCache drops a pack of a bulk load from the page cache, once it has all its copies.
func (b *batch) dropFromCache(p *pack) (err error) {
	if b.isBulk && len(p.files()) >= b.copies {
		for _, f := range p.files() {
			err = errors.Join(err, wal.Forget(f.File))
		}
	}
	return err
}

// addTwin writes and verifies the twin of a pack, its second copy. at returns the location of each change's value, or
// nil if the value is lost. addTwin does not sync the directory.
func (b *batch) addTwin(p *pack, at func(index int) *kv.Location) error {
	fsys, source, temp := b.shelf.opts.FS, p.files()[0], p.path(tempSuffix)
	if err := b.shelf.remove(p.stem + tempSuffix); err != nil {
		return err
	}
	file, err := fsys.Create(temp)
	if err != nil {
		return err
	}
	twin := packFile{file, p.path(snapshot.TwinSuffix)}
	out := b.writer(twin)
	_, err = out.ReadFrom(io.NewSectionReader(source, 0, p.size))
	for _, step := range []func() error{
		out.Flush,
		twin.Sync,
		func() error { return p.verify(twin, at, b.throttle) },
		func() error { return fsys.Rename(temp, twin.path) },
	} {
		if err == nil {
			err = step()
		}
	}
	if err != nil {
		return errors.Join(err, twin.Close(), b.shelf.remove(p.stem+tempSuffix))
	}
	p.setFiles(source, twin)
	return b.dropFromCache(p)
}

// discard removes the packs that no root has adopted. Nobody may read their values afterwards.
func (b *batch) discard() (err error) {
	for _, p := range b.packs {
		if !b.shelf.releaseStem(p.stem) {
			continue
		}
		for _, f := range p.files() {
			err = errors.Join(err, f.Close())
		}
		err = errors.Join(err, b.shelf.remove(p.stem+snapshot.FileSuffix), b.shelf.remove(p.stem+snapshot.TwinSuffix))
	}
	return err
}

// Import reads a state as kv.Read does. If the state keeps its values on disk, Import streams them into new packs,
// which a save of that state adopts. Call release when the state is saved or no longer needed: it removes the packs
// that were not adopted. Any goroutine may call Import.
func (s *Shelf) Import(r io.Reader, pause snapshot.Pause) (_ *kv.View, release func() error, err error) {
	b := &batch{shelf: s, pause: pause}
	view, err := kv.ReadMoving(r, func(c *kv.Change) error {
		if err := b.add(c, c.Value()); err != nil {
			return err
		}
		c.Move(b.last().locationOf(b.last().count - 1)) // nobody reads the state before its packs are finished
		return nil
	})
	if err == nil {
		err = b.finish()
	}
	if err != nil {
		return nil, nil, errors.Join(err, b.discard())
	}
	return view, b.discard, nil
}
