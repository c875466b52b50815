package kv

import (
	"cmp"
	"iter"
	"math"
	"slices"
	"sort"
)

// Author says who made a revision. Authors are not part of the replicated state: a learner knows them only for the
// revisions that it has applied itself, and not for those that it got in a snapshot.
type Author struct {
	User     string // "" if the caller gave no name
	IsExpiry bool   // a lease ran out
}

// authorRun marks the start of a run: consecutive revisions that have the same author.
type authorRun struct {
	first Revision
	Author
}

// maxAuthorRuns bounds the memory of the runs, at about 3 MB.
const maxAuthorRuns = 1 << 16

// authors lists the runs in the order of their revisions. Views share the list, so runs are only appended.
type authors []authorRun

// record sets the author of the revisions from first on. When the list is full, it forgets the older half.
func (list *authors) record(first Revision, by Author) {
	n := len(*list)
	if n > 0 && (*list)[n-1].Author == by {
		return
	}
	if n == maxAuthorRuns {
		*list = slices.Clone((*list)[n/2:])
	}
	*list = append(*list, authorRun{first, by})
}

// AuthorOf returns the author of a revision, or zero if that is not known.
func (v *View) AuthorOf(revision Revision) Author {
	after := sort.Search(len(v.authors), func(i int) bool { return v.authors[i].first > revision })
	if after == 0 {
		return Author{}
	}
	return v.authors[after-1].Author
}

// ChangeGroup is the puts or the deletions of one revision, within a span.
type ChangeGroup struct {
	Revision Revision
	Type     EventType
	Key      string // the first changed key
	Keys     int
	Author
}

// LastChanges returns the newest groups of changes above a revision, at most limit, with the oldest first. It reads no
// value. more reports whether the history has earlier ones.
func (v *View) LastChanges(s Span, above Revision, limit int) (groups []ChangeGroup, more bool) {
	for c := range v.changesBackward(s, max(above+1, v.compacted)) {
		kind := (&step{change: c}).eventType()
		if n := len(groups) - 1; n >= 0 && groups[n].Revision == c.mod && groups[n].Type == kind {
			groups[n].Key, groups[n].Keys = c.key(), groups[n].Keys+1
		} else if more = n+1 == limit; more {
			break
		} else {
			groups = append(groups, ChangeGroup{c.mod, kind, c.key(), 1, v.AuthorOf(c.mod)})
		}
	}
	slices.Reverse(groups)
	return groups, more
}

// changesBackward yields the puts and deletions within a span, newest first, down to the revision first. It leaves
// annotations out.
func (s *store) changesBackward(span Span, first Revision) iter.Seq[*change] {
	return func(yield func(*change) bool) {
		if (span.End == "" || span.End == span.Key+"\x00") && !isAnnotation(span.Key) {
			// The span is one key, so follow that key's own changes. Start at its current value or, if the key is
			// deleted, at its last entry in the index of old changes (lastMark).
			c := cmp.Or(s.get(span.Key), s.lastMark(span.Key, math.MaxUint64))
			for ; c != nil && c.mod >= first && yield(c); c = s.previousChange(c) {
			}
			return
		}
		for place, end := s.changes.end, s.changes.from(first); place != end; {
			place--
			if c := s.changes.at(place).change; span.has(c.key()) && !isAnnotation(c.key()) && !yield(c) {
				return
			}
		}
	}
}

func isAnnotation(key string) bool {
	_, _, is := AnnotationOf(key)
	return is
}

// LastChanges is like View.LastChanges, for the whole history.
func (u UserView) LastChanges(s Span, limit int) (groups []ChangeGroup, more bool, fail *Failure) {
	if fail := u.caller.checkAccess(MayRead, s); fail != nil {
		return nil, false, fail
	}
	groups, more = u.view.LastChanges(s, 0, limit)
	return groups, more, nil
}
