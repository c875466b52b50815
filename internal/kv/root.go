package kv

import (
	"fmt"
	"io"

	"paxos/internal/base/codec"
	"paxos/internal/rsm"
)

// WriteRoot writes the root file of a snapshot whose changes (puts and deletions) are stored separately, in packs. It
// is like WriteTo, but leaves the changes out. One record takes their place, with the revision and the position at
// which the uncompacted history begins.
func (v *View) WriteRoot(w io.Writer) (int64, error) {
	return v.write(w, func(out *rsm.RecordWriter) error {
		first := &change{mod: v.revision + 1}
		if v.changes.length() > 0 {
			first = v.changes.at(v.changes.first).change
		}
		out.Write(codec.PutUint(codec.PutUint(out.Buffer(), first.mod), first.sub))
		return nil
	})
}

// ReadRoot is the inverse of WriteRoot. next must return the changes in the order of View.Changes, and then nil.
// ReadRoot checks them as Read does, and loads no value. A change that precedes the uncompacted history counts as swept
// (see restore.go).
func ReadRoot(r io.Reader, next func() *Change) (*View, error) {
	return read(r, func(v *loader, in *rsm.RecordReader) error {
		return in.Each(1, func(r *codec.Reader) {
			first := loadedStep{mod: Revision(r.Uint("first revision")), sub: r.Uint32("first position")}
			c, left := next(), v.changeRecords
			for ; c != nil && left > 0 && !r.Failed(); c, left = next(), left-1 {
				v.checkAndAdd(r, c, loadedStep{mod: c.mod, sub: c.sub}.compare(first) < 0, v.continuesKey(c))
			}
			if c != nil || left > 0 {
				r.Fail(fmt.Sprintf("the packs do not have the %d changes that the root counts", v.changeRecords))
			}
		})
	})
}

// ReadMoving is like Read. If the state keeps its values on disk, it passes each change to move, in the order of
// View.Changes. So the values need not fit into memory.
func ReadMoving(r io.Reader, move func(*Change) error) (*View, error) {
	return read(r, func(v *loader, in *rsm.RecordReader) (err error) {
		for i := 0; i < v.changeRecords && err == nil; i++ {
			if err = in.Each(1, v.readChange); err == nil && v.onDisk {
				err = move(v.previous)
			}
		}
		return err
	})
}
