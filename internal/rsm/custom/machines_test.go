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

// hashChain is a StateMachine whose results depend on all earlier commands, and on their times.
type hashChain struct {
	Index uint64
	Sum   uint32
}

// largeCommand is a command whose result is so large that the later commands of its bundle are deferred.
const largeCommand = "large"

func (c *hashChain) ApplyAt(_ uint64, logTime time.Duration, command []byte) []byte {
	c.Index, c.Sum = c.Index+1, crc32.Update(c.Sum, castagnoli, fmt.Append(nil, logTime, command))
	if string(command) == largeCommand {
		return append(c.Digest(), make([]byte, fullResultBytes)...)
	}
	return c.Digest()
}

func (c *hashChain) Apply([]byte) []byte        { panic("ApplyAt replaces it") }
func (c *hashChain) Digest() []byte             { return fmt.Append(nil, *c) }
func (c *hashChain) Snapshot(w io.Writer) error { return gob.NewEncoder(w).Encode(c) }
func (c *hashChain) Restore(r io.Reader) error  { *c = hashChain{}; return gob.NewDecoder(r).Decode(c) }

// diskContents is the stored state of a diskHashChain. It is also a View.
type diskContents struct {
	Chain    hashChain
	Receipts map[uint64][]byte
}

func (c diskContents) WriteTo(w io.Writer) (int64, error) { return 0, gob.NewEncoder(w).Encode(c) }
func (diskContents) Close() error                         { return nil }

// diskHashChain is hashChain as a DiskMachine. It is its own Batch.
type diskHashChain struct {
	versions []diskContents // the last synced version, and all later versions
	batch    *diskContents
	maxBatch int
	crashIn  int // crash points left until the crash; negative means never
}

func newDiskChain() *diskHashChain { return &diskHashChain{versions: []diskContents{{}}, crashIn: -1} }

var errCrash = errors.New("crash")

// crashPoint marks a point at which the process may crash. After a crash, all later points fail too.
func (d *diskHashChain) crashPoint() error {
	if d.crashIn == 0 {
		return errCrash
	}
	d.crashIn--
	return nil
}

// write calls f between two crash points.
func (d *diskHashChain) write(f func()) error {
	if d.crashPoint() == nil {
		f()
	}
	return d.crashPoint()
}

func (d *diskHashChain) committed() diskContents {
	if d.batch != nil {
		panic("a method is called while a batch is open")
	}
	return d.versions[len(d.versions)-1]
}

func (d *diskHashChain) MaxBatch() int { return d.maxBatch }

func (d *diskHashChain) Digest() []byte { c := d.committed(); return c.Chain.Digest() }

func (d *diskHashChain) Receipts() ([][]byte, error) {
	return slices.Collect(maps.Values(d.committed().Receipts)), d.crashPoint()
}

// Freeze includes the receipts in about half of its views.
func (d *diskHashChain) Freeze() (View, error) {
	c := d.committed()
	if c.Chain.Sum%2 == 0 {
		c.Receipts = nil
	}
	return c, nil
}

func (d *diskHashChain) Restore(r io.Reader) error {
	var c diskContents
	d.committed()
	return errors.Join(gob.NewDecoder(r).Decode(&c), d.write(func() { d.versions = append(d.versions, c) }))
}

func (d *diskHashChain) Begin() (Batch, error) {
	if err := d.crashPoint(); err != nil {
		return nil, err
	}
	old := d.committed()
	d.batch = &diskContents{old.Chain, map[uint64][]byte{}}
	maps.Copy(d.batch.Receipts, old.Receipts)
	return d, nil
}

func (d *diskHashChain) Apply(index uint64, logTime time.Duration, command []byte) ([]byte, error) {
	if index != d.batch.Chain.Index+1 {
		return nil, fmt.Errorf("index %d follows %d", index, d.batch.Chain.Index)
	}
	if before := d.versions[len(d.versions)-1].Chain.Index; d.maxBatch > 0 && int(index-before) > d.maxBatch {
		return nil, fmt.Errorf("a batch has the commands %d to %d", before+1, index)
	}
	return d.batch.Chain.ApplyAt(0, logTime, command), d.crashPoint()
}

func (d *diskHashChain) Commit(r Receipt) error {
	if r.Index != d.batch.Chain.Index {
		return fmt.Errorf("the receipt has index %d, want %d", r.Index, d.batch.Chain.Index)
	}
	d.batch.Receipts[r.Index] = r.Data
	maps.DeleteFunc(d.batch.Receipts, func(index uint64, _ []byte) bool { return index < r.Obsolete })
	return d.write(func() { d.versions, d.batch = append(d.versions, *d.batch), nil })
}

func (d *diskHashChain) Rollback() error { d.batch = nil; return nil }

// syncedChain is a diskHashChain with a Sync method. In a crash it may fall back to any version since the last Sync.
type syncedChain struct{ *diskHashChain }

func (d syncedChain) Sync() error {
	return d.write(func() { d.versions = []diskContents{d.committed()} })
}
