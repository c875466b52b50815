package packs

import (
	"encoding/binary"
	"fmt"
	"io"
	"iter"
	"maps"
	"slices"

	"paxos/internal/base/codec"
	"paxos/internal/disk/snapshot"
	"paxos/internal/kv"
)

// A pack holds changes, each one version of a key: first the values, then the heads, which are the changes without
// their values. A root is the snapshot file that lists a state's packs. Its body has the rest of the state.

// Salvage holds the packs and twins from the directories of several learners, by file name without suffix. Any of them
// may be damaged.
type Salvage map[string][]*Loose

type changeID struct {
	key string
	mod kv.Revision
}

// packedHead is a head in a pack.
type packedHead struct {
	kv.Head
	offset int64 // of its value
	kept   bool  // the root's state contains the change
}

// Keys returns the state that a root's body describes, with a placeholder (kv.Hole) for each value. files lists the
// packs of all learners' roots of that state. Learners pack their changes differently, so a head that one learner has
// lost may be in any pack of another learner.
func (s Salvage) Keys(files []snapshot.File, body io.Reader) (*kv.View, error) {
	changes := map[changeID]*kv.Change{}
	var unread []string
	for _, f := range files {
		heads := s.heads(f)
		if heads == nil {
			unread = append(unread, f.Name)
		}
		for _, h := range heads {
			if id := (changeID{h.Key, h.Mod}); h.kept && changes[id] == nil {
				changes[id] = kv.NewChange(&h.Head, kv.Hole(h.Hash))
			}
		}
	}
	view, err := buildView(body, slices.SortedFunc(maps.Values(changes), (*kv.Change).Compare))
	if err != nil && len(unread) > 0 {
		return nil, fmt.Errorf("packs that are missing or damaged: %d, such as %s", len(unread), unread[0])
	}
	return view, err
}

// buildView creates the state, with the same checks that a learner makes when it starts.
func buildView(body io.Reader, changes []*kv.Change) (*kv.View, error) {
	var sum uint64
	if err := binary.Read(body, binary.LittleEndian, &sum); err != nil {
		return nil, err
	}
	var all merger
	all.add(changes)
	view, err := kv.ReadRoot(body, all.next)
	if err == nil && stateChecksum(view) != sum {
		return nil, fmt.Errorf("%w: the packs do not have the sum of their root", kv.ErrFormat)
	}
	return view, err
}

// Values yields the wanted values of a pack that are intact in one of its copies.
func (s Salvage) Values(f snapshot.File, isWanted func(kv.Head) bool) iter.Seq2[kv.Head, *kv.Location] {
	return func(yield func(kv.Head, *kv.Location) bool) {
		var value []byte
		for _, h := range s.heads(f) {
			if !isWanted(h.Head) {
				continue
			}
			value = slices.Grow(value[:0], int(h.Size))[:h.Size]
			if file := s.read(f, value, h.offset, h.Hash); file != nil && !yield(h.Head, file.At(h.offset, h.Hash)) {
				return
			}
		}
	}
}

// read fills b from the first copy of a pack whose bytes match the hash. It returns that copy, or nil.
func (s Salvage) read(f snapshot.File, b []byte, offset int64, hash uint64) *Loose {
	for _, file := range s[stemOf(f.Name)] {
		if file.read(b, offset, hash) == nil {
			return file
		}
	}
	return nil
}

// heads returns the heads of a pack, or nil if no copy has them intact.
func (s Salvage) heads(f snapshot.File) (heads []packedHead) {
	l, kept, err := decodeNote(f)
	if err != nil {
		return nil
	}
	b := make([]byte, l.size-l.headsAt)
	if s.read(f, b, l.headsAt, l.headsHash) == nil {
		return nil
	}
	r, offset := codec.NewReader(b), int64(0)
	for i := range uint32(l.count) {
		key, h := readHead(&r)
		h.Key = string(key)
		heads = append(heads, packedHead{h, offset, kept.has(i)})
		if offset += int64(h.Size); r.Failed() || offset > l.headsAt {
			return nil
		}
	}
	return heads
}
