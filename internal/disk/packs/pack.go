package packs

import (
	"bufio"
	"cmp"
	"errors"
	"io"
	"io/fs"
	"slices"
	"sync/atomic"
	"syscall"
	"unsafe"

	"github.com/cespare/xxhash/v2"

	"paxos/internal/disk/snapshot"
	"paxos/internal/disk/wal"
	"paxos/internal/kv"
)

const (
	damageMarkerSuffix = ".unsound"
	tempSuffix         = snapshot.TwinSuffix + ".tmp"
	bufferBytes        = 256 << 10
)

// pack is an open pack. It implements kv.Pack and kv.Repairer.
//
// A pack holds changes, each one version of a key: first the values, then the heads, which are the changes without
// their values. A change is kept while the state contains it, and dead afterwards. The Shelf manages all packs.
type pack struct {
	shelf   *Shelf
	stem    string                     // its name without a suffix
	copies  atomic.Pointer[[]packFile] // one or two
	damaged atomic.Bool                // a copy is damaged or lost, so the next save rewrites the pack

	// Readers of values do not use these fields.
	layout
	changeBytes int64        // total bytes of its changes; see changeSize
	changes     []*kv.Change // by index, with nil for dead changes; nil once no snapshot needs the pack
}

// packFile is one copy of a pack.
type packFile struct {
	wal.File
	path string
}

func (p *pack) path(suffix string) string { return p.shelf.path(p.stem + suffix) }

func (p *pack) files() []packFile { return *p.copies.Load() }

func (p *pack) setFiles(files ...packFile) { p.copies.Store(&files) }

func (p *pack) diskBytes() int64 { return p.size * int64(len(p.files())) }

// Load implements kv.Pack. It returns the value at a location, or "" if no copy of the pack has it intact.
func (p *pack) Load(at *kv.Location, size int) string {
	if p.damaged.Load() { // prefer a repaired value: a bad sector can take seconds to fail
		if value := p.shelf.repairs.value(at); value != "" {
			return value
		}
	}
	b := make([]byte, size)
	if p.read(b, int64(at.Offset), at.Hash) != nil {
		return ""
	}
	return unsafe.String(unsafe.SliceData(b), size) // #nosec G103 -- b is not used again
}

// read fills b from the first copy whose bytes match the hash.
func (p *pack) read(b []byte, offset int64, hash uint64) (first error) {
	for _, f := range p.files() {
		n, err := f.ReadAt(b, offset)
		if n == len(b) {
			err = checkHash(b, hash)
		}
		if err == nil {
			return nil
		}
		first = cmp.Or(first, asDamage(f.path, offset, err))
		p.markDamaged(first)
	}
	return first
}

var errHash = errors.New("the bytes do not match their hash")

func checkHash(b []byte, hash uint64) error {
	if len(b) > 0 && xxhash.Sum64(b) != hash {
		return errHash
	}
	return nil
}

// asDamage returns a *snapshot.DamageError if err means that stored bytes are lost, and otherwise err.
func asDamage(path string, offset int64, err error) error {
	for _, loss := range []error{errHash, kv.ErrFormat, io.EOF, io.ErrUnexpectedEOF, fs.ErrNotExist, syscall.EIO} {
		if errors.Is(err, loss) {
			return &snapshot.DamageError{File: path, Offset: offset, Reason: err.Error()}
		}
	}
	return err
}

func isDamage(err error) bool { return errors.As(err, new(*snapshot.DamageError)) }

// markDamaged makes the next save rewrite the pack. It warns only the first time.
func (p *pack) markDamaged(err error) {
	if !p.damaged.Swap(true) {
		p.shelf.damageCount.Add(1)
		p.shelf.needsRepair.Store(true)
		p.shelf.opts.Warn(err)
	}
}

// writeDamageMarker creates a marker file, so that the next start treats the pack as damaged. Without the marker, the
// damage would be forgotten until a scan finds it again.
func (p *pack) writeDamageMarker() error {
	opts := &p.shelf.opts
	f, err := opts.FS.Create(p.path(damageMarkerSuffix))
	if err == nil {
		err = errors.Join(f.Sync(), f.Close())
	} else if errors.Is(err, fs.ErrExist) {
		err = nil
	}
	return cmp.Or(err, opts.FS.SyncDir(opts.Dir))
}

// verify reads one synced copy of the pack from the disk, and checks the heads and the kept values against their
// hashes. at returns the location of the value of p.changes[index], or nil to skip that value. pause is called before
// each read from the file, to pace the work; its error ends the check.
func (p *pack) verify(f packFile, at func(index int) *kv.Location, pause func() error) error {
	damaged, err := p.findDamage(f, at, pause)
	if err == nil && len(damaged) > 0 {
		return asDamage(f.path, int64(at(damaged[0]).Offset), errHash)
	}
	return err
}

// findDamage is like verify, but returns the indexes of the values that do not match their hashes.
func (p *pack) findDamage(f packFile, at func(int) *kv.Location, pause func() error) (damaged []int, _ error) {
	if err := wal.Forget(f.File); err != nil { // read the disk, not the page cache
		return nil, err
	}
	in := bufio.NewReaderSize(pausingReader{io.NewSectionReader(f, 0, p.size), pause}, int(min(p.size, bufferBytes)))
	var b []byte
	var next int64
	read := func(offset, size int64) error {
		b = slices.Grow(b[:0], int(size))[:size]
		_, err := in.Discard(int(offset - next))
		if next = offset + size; err == nil {
			_, err = io.ReadFull(in, b)
		}
		return asDamage(f.path, offset, err)
	}
	for i, c := range p.changes {
		if c == nil || at(i) == nil {
			continue
		}
		if err := read(int64(at(i).Offset), int64(c.Head().Size)); err != nil {
			return nil, err
		}
		if checkHash(b, at(i).Hash) != nil {
			damaged = append(damaged, i)
		}
	}
	if err := read(p.headsAt, p.size-p.headsAt); err != nil {
		return nil, err
	}
	return damaged, asDamage(f.path, p.headsAt, checkHash(b, p.headsHash))
}

// locationOf returns where the value of p.changes[index] is stored. That change must be kept, and must already point to
// this pack.
func (p *pack) locationOf(index int) *kv.Location { return p.changes[index].Location() }

// pausingReader calls pause before each read, and fails if pause does.
type pausingReader struct {
	io.Reader
	pause func() error
}

func (r pausingReader) Read(b []byte) (int, error) {
	if err := r.pause(); err != nil {
		return 0, err
	}
	return r.Reader.Read(b)
}
