package kv

import (
	"math"
	"sort"

	"paxos/internal/base/trees"
)

// marksEvery is the distance, in versions, between the marks of a key.
//
// The history has an entry for each change (a put or deletion), which links to the previous version of its key, back to
// the key's creation. To shorten the walk along these links, every deletion and every marksEvery-th version is also a
// mark: an entry in a tree that is ordered by key and revision. A read of an old revision starts at the first mark
// above that revision, or else at the current key. So it follows few links, even if the key has a million changes.
const marksEvery = 32

// isMark reports whether c is a mark. That includes every deletion, because a deletion has the version 0.
func (c *change) isMark() bool { return c.version%marksEvery == 0 }

// previousVersion returns the version before c. It returns nil if c created the key, or if compaction freed that
// version.
func (s *store) previousVersion(c *change) *change {
	if c.version == 1 || !s.changes.has(c) {
		return nil
	}
	return s.changes.at(c.place).old
}

// previousChange is like previousVersion, but continues past the key's creation, to the deletion before it.
func (s *store) previousChange(c *change) *change {
	if c.version == 1 {
		return s.lastMark(c.key(), c.mod-1)
	}
	return s.previousVersion(c)
}

// lastMark returns a key's last mark at or below a revision, or nil.
func (s *store) lastMark(key string, revision Revision) (last *change) {
	trees.Of(s.marks).Descend(markPivot(key, revision), func(p markEntry) bool {
		if p.key() == key {
			last = p.change
		}
		return false
	})
	return last
}

// lastDeletion returns the revision at which a missing key was deleted. It returns 0 if the key exists, or if that
// revision is compacted.
func (s *store) lastDeletion(key string) Revision {
	if last := s.lastMark(key, math.MaxUint64); last != nil && last.mod >= s.compacted && s.get(key) == nil {
		return last.mod
	}
	return 0
}

// at returns the key as it was at a revision, or nil if it did not exist then.
func (s *store) at(key string, revision Revision) *change {
	c := s.get(key)
	if c != nil && c.mod <= revision {
		return c
	}
	trees.Of(s.marks).Ascend(markPivot(key, revision+1), func(p markEntry) bool {
		if p.key() == key {
			c = p.change
		}
		return false
	})
	for c != nil && c.mod > revision {
		c = s.previousVersion(c)
	}
	if c != nil && c.deleted() {
		return nil
	}
	return c
}

// eachAt visits the keys of a span as they were at a revision. It merges the existing keys with the keys that have
// marks, because a deleted key appears only there. For each key it walks back from the last change. It subtracts the
// changes that it examines from *visits, and stops when that becomes negative.
func (s *store) eachAt(span Span, revision Revision, visits *int, f func(*change) bool) {
	if span.End == "" {
		*visits--
		if c := s.at(span.Key, revision); c != nil {
			f(c)
		}
		return
	}
	keys, marks := trees.Of(s.keys).Iter(), trees.Of(s.marks).Iter()
	defer keys.Release()
	defer marks.Release()
	hasKey, hasMark := keys.Seek(keyPivot(span.Key)), marks.Seek(markPivot(span.Key, 0))
	for hasKey || hasMark {
		var last *change
		if hasKey && (!hasMark || keys.Item().key() <= marks.Item().key()) {
			last = keys.Item().change
			hasKey = keys.Next()
		} else {
			last = s.lastMark(marks.Item().key(), math.MaxUint64)
		}
		key := last.key()
		if span.endsBefore(key) {
			return
		}
		if hasMark && marks.Item().key() == key {
			hasMark = marks.Seek(markPivot(key, math.MaxUint64))
		}
		var found *change
		steps := 0
		for c := last; c != nil; c = s.previousChange(c) {
			if *visits--; *visits < 0 {
				return
			}
			if steps == maxSteps {
				if found == nil {
					found = s.at(key, revision)
				}
				break
			}
			if found == nil && c.mod <= revision {
				found = c
			}
			steps++
		}
		if found != nil && !found.deleted() && !f(found) {
			return
		}
	}
}

// maxSteps is how many changes of a key eachAt follows before it searches the marks. The steps count towards MaxWork,
// so this number decides which commands fail, and must be the same at all learners.
const maxSteps = 8

// changesPerKey is how many changes countAt examines in the time in which eachAt visits one key.
const changesPerKey = 16

// hasFewChangesSince reports whether countAt is the cheaper way to count a span's keys at a revision. countAt examines
// all later changes, whereas eachAt visits the span's keys and its deletions.
func (s *store) hasFewChangesSince(revision Revision, span Span) bool {
	changes, keys := int(s.changes.end-s.changes.from(revision+1)), s.count(span)
	return changes <= changesPerKey*keys || span.End != "" && changes <= changesPerKey*(keys+s.countMarks(span))
}

// countMarks returns the number of marks of a span's keys.
func (s *store) countMarks(span Span) int {
	marks := trees.Of(s.marks)
	first := func(matches func(key string) bool) int {
		return sort.Search(marks.Len(), func(i int) bool {
			mark, _ := marks.GetAt(i)
			return matches(mark.key())
		})
	}
	return max(0, first(span.endsBefore)-first(func(key string) bool { return key >= span.Key }))
}

// countAt returns the number of keys that a span had at a revision; 0 is the latest. It undoes the later creations and
// deletions, so its time grows with the later changes, and not with the keys.
func (s *store) countAt(span Span, revision Revision) int {
	n := s.count(span)
	if revision == 0 {
		return n
	}
	for place := s.changes.from(revision + 1); place != s.changes.end; place++ {
		step := s.changes.at(place)
		existed, exists := step.old != nil, !step.deleted()
		switch {
		case existed == exists || !span.has(step.key()):
		case exists:
			n--
		default:
			n++
		}
	}
	return n
}
