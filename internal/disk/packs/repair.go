package packs

import (
	"cmp"
	"maps"
	"slices"
	"sync"

	"github.com/cespare/xxhash/v2"

	"paxos/internal/kv"
)

// A damaged value is repaired with a copy from another learner. The copy stays in memory until the next save writes it
// to a new pack. A change is one version of a key, and its head is the change without the value: it has the value's
// size and hash. The Shelf manages all packs of a learner.

const (
	// maxRepairedBytes bounds the repaired values that wait in memory for a save. A dropped value is fetched again.
	maxRepairedBytes = 64 << 20
	// maxLoggedLosses bounds the warnings of a learner whose whole disk is unreadable.
	maxLoggedLosses = 100
)

// repairs holds the damaged values of a shelf, until a save has written them to new packs. Any goroutine may use it.
type repairs struct {
	mu    sync.Mutex
	all   map[*kv.Location]repair
	bytes int   // total size of the values in the map
	lost  int   // number of entries without a value
	count int64 // values that were repaired since the start
}

// repair is a damaged change, and the value that another learner has sent for it, or "".
type repair struct {
	change *kv.Change
	value  string
}

func (r *repairs) value(at *kv.Location) string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.all[at].value
}

// record stores the result of a repair, and reports whether the caller should warn of a newly lost value.
func (r *repairs) record(at *kv.Location, result repair) (warn bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	old, known := r.all[at]
	if old.value != "" {
		return false // another goroutine was faster
	}
	r.remove(at)
	if r.bytes+len(result.value) > maxRepairedBytes {
		for other, entry := range r.all {
			if entry.value != "" && r.bytes > maxRepairedBytes/2 {
				r.remove(other)
			}
		}
	}
	if r.all[at], r.bytes = result, r.bytes+len(result.value); result.value != "" {
		r.count++
		return false
	}
	r.lost++
	return !known && r.lost <= maxLoggedLosses
}

// remove deletes an entry. The caller must hold mu.
func (r *repairs) remove(at *kv.Location) {
	if old, known := r.all[at]; known && old.value == "" {
		r.lost--
	}
	r.bytes -= len(r.all[at].value)
	delete(r.all, at)
}

// forgetRepaired drops the entries whose changes are no longer in the state, or have moved to new packs.
func (s *Shelf) forgetRepaired() {
	r := &s.repairs
	r.mu.Lock()
	defer r.mu.Unlock()
	for at, entry := range r.all {
		if owner, _ := s.packOf(entry.change); owner == nil || entry.change.Location() != at {
			r.remove(at)
		}
	}
}

// Lost returns the sorted changes whose values are damaged on this learner, and were not sent by any other learner. Any
// goroutine may call it.
func (s *Shelf) Lost() []*kv.Change {
	s.repairs.mu.Lock()
	defer s.repairs.mu.Unlock()
	var lost []*kv.Change
	for entry := range maps.Values(s.repairs.all) {
		if entry.value == "" {
			lost = append(lost, entry.change)
		}
	}
	slices.SortFunc(lost, (*kv.Change).Compare)
	return lost
}

// Supply uses value to repair all lost changes with the same size and hash, and returns their number. Any goroutine may
// call it.
func (s *Shelf) Supply(value string) (repaired int) {
	hash := xxhash.Sum64String(value)
	for _, c := range s.Lost() {
		if h := c.Head(); len(value) == int(h.Size) && hash == h.Hash {
			s.repairs.record(c.Location(), repair{c, value})
			s.needsRepair.Store(true)
			repaired++
		}
	}
	return repaired
}

// fetch returns another learner's copy of a value, or "". It does not trust the sender: the copy must match the head's
// hash.
func (s *Shelf) fetch(h kv.Head) string {
	if s.opts.Copies == nil {
		return ""
	}
	for value := range s.opts.Copies(h) {
		if len(value) == int(h.Size) && xxhash.Sum64String(value) == h.Hash {
			return value
		}
	}
	return ""
}

// Repair implements kv.Repairer. It fetches a damaged value from another learner, and keeps it in memory for Load. It
// reports whether the value is available now. If not, it records the value as lost.
func (p *pack) Repair(c *kv.Change) bool {
	s, at, h := p.shelf, c.Location(), c.Head()
	value := at.Pack.Load(at, int(h.Size)) // another goroutine may have been faster, or the disk may work again
	if value == "" {
		value = s.fetch(h)
	}
	if s.repairs.record(at, repair{c, value}) {
		s.opts.Warn(&kv.MissingError{Change: c})
	}
	if value != "" {
		s.needsRepair.Store(true)
	}
	return value != ""
}

// repairReceivedPack verifies a received pack, and overwrites its damaged values with other learners' copies. A value
// without a copy is a hole, and an error unless mayHaveHoles is set.
func (s *Shelf) repairReceivedPack(p *pack, f packFile, mayHaveHoles bool,
	pause func() error) (hasHoles bool, _ error) {
	damaged, err := p.findDamage(f, p.locationOf, pause)
	if err != nil || len(damaged) == 0 {
		return false, err
	}
	for _, i := range damaged {
		if value := s.fetch(p.changes[i].Head()); value != "" {
			_, err = f.WriteAt([]byte(value), int64(p.locationOf(i).Offset))
		} else if mayHaveHoles {
			p.changes[i], hasHoles = nil, true
		}
		if err = cmp.Or(err, pause()); err != nil {
			return false, err
		}
	}
	if err := f.Sync(); err != nil {
		return false, err
	}
	return hasHoles, p.verify(f, p.locationOf, pause)
}
