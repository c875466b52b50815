package calls

import "time"

// entry is an unanswered request. Its Call is nil if the caller has stopped waiting.
type entry struct {
	*Call
	id       uint64 // from 1 on; 0 marks an empty entry
	units    int64  // the units of the stream's window that the request holds
	deadline time.Time
	batch    bool
}

// table is a hash table of the unanswered requests, by id. Ids increase, and add skips those that would collide. The
// table is at most half full.
type table struct {
	entries []entry // indexed by id % len(entries)
	count   int
	last    uint64
}

// add stores an entry under a new id, and returns the id.
func (t *table) add(e entry) uint64 {
	if 2*t.count >= len(t.entries) {
		t.grow()
	}
	t.last++
	for t.at(t.last).id != 0 { // an old request still occupies this index
		t.last++
	}
	e.id = t.last
	*t.at(e.id) = e
	t.count++
	return e.id
}

func (t *table) at(id uint64) *entry { return &t.entries[id%uint64(len(t.entries))] }

// grow doubles the table. Ids that had different indexes still do, so there are no collisions.
func (t *table) grow() {
	before := t.entries
	t.entries = make([]entry, max(2*len(before), 64))
	for _, e := range before {
		if e.id != 0 {
			*t.at(e.id) = e
		}
	}
}

// get returns the entry of an id, or nil.
func (t *table) get(id uint64) *entry {
	if id == 0 || t.count == 0 || t.at(id).id != id {
		return nil
	}
	return t.at(id)
}

func (t *table) remove(e *entry) {
	*e = entry{}
	t.count--
}
