package calls

import "time"

// entry is a question that is not answered; its Call is nil if nobody waits any more.
type entry struct {
	*Call
	id     uint64 // from 1 on; 0 if there is none
	places int64  // of the window
	until  time.Time
	batch  bool
}

// table has the questions that are not answered, by their ids, each of which is above the last.
// There is always room for twice as many.
type table struct {
	entries []entry // that of an id is at the remainder by their number
	count   int
	last    uint64
}

// add gives a question an id.
func (t *table) add(e entry) uint64 {
	if 2*t.count >= len(t.entries) {
		t.grow()
	}
	t.last++
	for t.at(t.last).id != 0 { // one that waits for long
		t.last++
	}
	e.id = t.last
	*t.at(e.id) = e
	t.count++
	return e.id
}

func (t *table) at(id uint64) *entry { return &t.entries[id%uint64(len(t.entries))] }

// grow doubles the entries: no two that were apart come together.
func (t *table) grow() {
	before := t.entries
	t.entries = make([]entry, max(2*len(before), 64))
	for _, e := range before {
		if e.id != 0 {
			*t.at(e.id) = e
		}
	}
}

// get gives the entry of an id, nil if there is none.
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
