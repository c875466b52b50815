package custom

import (
	"encoding/gob"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"maps"
	"slices"
	"time"
)

// chain is a StateMachine whose results depend on all earlier commands, and on their times.
type chain struct {
	Index uint64
	Sum   uint32
}

// large is a command whose result defers the rest of its bundle.
const large = "large"

func (c *chain) ApplyAt(_ uint64, logTime time.Duration, command []byte) []byte {
	c.Index, c.Sum = c.Index+1, crc32.Update(c.Sum, castagnoli, fmt.Append(nil, logTime, command))
	if string(command) == large {
		return append(c.Digest(), make([]byte, fullResultBytes)...)
	}
	return c.Digest()
}

func (c *chain) Apply([]byte) []byte        { panic("ApplyAt replaces it") }
func (c *chain) Digest() []byte             { return fmt.Append(nil, *c) }
func (c *chain) Snapshot(w io.Writer) error { return gob.NewEncoder(w).Encode(c) }
func (c *chain) Restore(r io.Reader) error  { *c = chain{}; return gob.NewDecoder(r).Decode(c) }

// contents are the files of a diskChain, and a View of them.
type contents struct {
	Chain    chain
	Receipts map[uint64][]byte
}

func (c contents) WriteTo(w io.Writer) (int64, error) { return 0, gob.NewEncoder(w).Encode(c) }
func (contents) Close() error                         { return nil }

// diskChain is chain as a DiskMachine, and its own Batch.
type diskChain struct {
	versions []contents // the last synced one, and all since
	batch    *contents
	maxBatch int
	crashIn  int // points until the crash; none comes if it is negative
}

func newDiskChain() *diskChain { return &diskChain{versions: []contents{{}}, crashIn: -1} }

var errCrash = errors.New("crash")

// point is a point at which the process may crash. All later points fail too.
func (d *diskChain) point() error {
	if d.crashIn == 0 {
		return errCrash
	}
	d.crashIn--
	return nil
}

// write calls f between two points.
func (d *diskChain) write(f func()) error {
	if d.point() == nil {
		f()
	}
	return d.point()
}

func (d *diskChain) committed() contents {
	if d.batch != nil {
		panic("a method is called while a batch is open")
	}
	return d.versions[len(d.versions)-1]
}

func (d *diskChain) MaxBatch() int { return d.maxBatch }

func (d *diskChain) Digest() []byte { c := d.committed(); return c.Chain.Digest() }

func (d *diskChain) Receipts() ([][]byte, error) {
	return slices.Collect(maps.Values(d.committed().Receipts)), d.point()
}

// Freeze includes the receipts in about half of its views.
func (d *diskChain) Freeze() (View, error) {
	c := d.committed()
	if c.Chain.Sum%2 == 0 {
		c.Receipts = nil
	}
	return c, nil
}

func (d *diskChain) Restore(r io.Reader) error {
	var c contents
	d.committed()
	return errors.Join(gob.NewDecoder(r).Decode(&c), d.write(func() { d.versions = append(d.versions, c) }))
}

func (d *diskChain) Begin() (Batch, error) {
	if err := d.point(); err != nil {
		return nil, err
	}
	old := d.committed()
	d.batch = &contents{old.Chain, map[uint64][]byte{}}
	maps.Copy(d.batch.Receipts, old.Receipts)
	return d, nil
}

func (d *diskChain) Apply(index uint64, logTime time.Duration, command []byte) ([]byte, error) {
	if index != d.batch.Chain.Index+1 {
		return nil, fmt.Errorf("index %d follows %d", index, d.batch.Chain.Index)
	}
	if before := d.versions[len(d.versions)-1].Chain.Index; d.maxBatch > 0 && int(index-before) > d.maxBatch {
		return nil, fmt.Errorf("a batch has the commands %d to %d", before+1, index)
	}
	return d.batch.Chain.ApplyAt(0, logTime, command), d.point()
}

func (d *diskChain) Commit(r Receipt) error {
	if r.Index != d.batch.Chain.Index {
		return fmt.Errorf("the receipt has index %d, want %d", r.Index, d.batch.Chain.Index)
	}
	d.batch.Receipts[r.Index] = r.Data
	maps.DeleteFunc(d.batch.Receipts, func(index uint64, _ []byte) bool { return index < r.Obsolete })
	return d.write(func() { d.versions, d.batch = append(d.versions, *d.batch), nil })
}

func (d *diskChain) Rollback() error { d.batch = nil; return nil }

// syncedChain is a diskChain that may fall back to any of its versions in a crash.
type syncedChain struct{ *diskChain }

func (d syncedChain) Sync() error { return d.write(func() { d.versions = []contents{d.committed()} }) }
