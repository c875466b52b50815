package kv

import (
	"io"
	"strings"

	"paxos/internal/base/codec"
	"paxos/internal/base/trees"
	"paxos/internal/rsm"
	"paxos/paxos"
)

// Spill lets a tool handle a state that is larger than its memory. It stores the value of a change (one put of a key)
// elsewhere and returns that place, or returns nil to leave the value in memory. It has no effect on View.OnDisk or on
// any result.
type Spill func(*Change) (*Location, error)

// offer passes a new change, which is not in any tree yet, to s, and moves its value to the returned location. s may be
// nil.
func (s Spill) offer(c *change) error {
	if s == nil || c.valueSize == 0 || c.IsHole() {
		return nil
	}
	at, err := s(c)
	if at != nil {
		c.text = keyOnly(strings.Clone(c.key())).text // the old text may include the value
		c.Move(at)
	}
	return err
}

// ReadSpilling is like Read, and offers each value to spill. It also reads the output of View.WriteWithHoles, in which
// a lost value is a hole: only its size and hash.
func ReadSpilling(r io.Reader, spill Spill) (*View, error) {
	return read(r, func(v *loader, in *rsm.RecordReader) (err error) {
		if v.onDisk {
			v.holeFlag = changeHole
		}
		for i := 0; i < v.changeRecords && err == nil; i++ {
			if err = in.Each(1, v.readChange); err == nil {
				err = spill.offer(v.previous)
			}
		}
		return err
	})
}

// SpillUnsaved is for a state that keeps its values on disk. It calls spill for each value that is still only in
// memory, because no snapshot has saved it yet. It visits all changes to find them.
func (v *View) SpillUnsaved(spill Spill) error {
	for c := range v.eachChange {
		if c.Location() == nil {
			continue
		}
		if _, held := c.Location().Pack.(*memoryValue); !held {
			continue
		}
		if at, err := spill(c); err != nil {
			return err
		} else if at != nil {
			c.Move(at)
		}
	}
	return nil
}

// ForDisk returns a copy of the state that keeps its values on disk, as after a MoveValues command. It raises the
// copy's cluster version to paxos.PacksVersion if necessary. Only a new cluster may begin with the copy. ForDisk loads
// no value.
func (v *View) ForDisk() *View {
	next, header := v.thaw(), v.log.Header()
	header.Version = max(header.Version, paxos.PacksVersion)
	next.log.SetHeader(&header, &codec.Reader{})
	next.onDisk, next.keyUsage, next.oldUsage = true, usage{}, usage{}
	for c := range v.eachChange {
		next.oldUsage.add(c, true)
	}
	trees.Of(v.keys).Scan(func(p keyEntry) bool {
		next.oldUsage.remove(p.change, true)
		next.keyUsage.add(p.change, true)
		return true
	})
	return next.freeze()
}
