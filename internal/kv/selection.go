package kv

import (
	"cmp"
	"slices"
	"strings"

	"paxos/internal/base/codec"
)

// SortTarget is what keys are sorted by.
type SortTarget uint8

// The sort targets. The numbers are stored in logs on disk: never reuse one.
const (
	SortByKey SortTarget = iota
	SortByVersion
	SortByCreate
	SortByMod
	SortByValue
)

// Sort is the order of the keys that a Range returns. Ties are ordered by key.
type Sort struct {
	By         SortTarget
	Descending bool
}

// Filter leaves keys out of a Range, but not out of its Count. Bounds are inclusive; 0 is none.
type Filter struct {
	MinMod, MaxMod       Revision
	MinCreate, MaxCreate Revision
}

// Selects reports whether a range has a Sort or a Filter.
func (r *Range) Selects() bool { return r.Sort != Sort{} || r.Filter != Filter{} }

func (f *Filter) passes(c *change) bool {
	return c.mod >= f.MinMod && (f.MaxMod == 0 || c.mod <= f.MaxMod) &&
		c.create >= f.MinCreate && (f.MaxCreate == 0 || c.create <= f.MaxCreate)
}

// sortedChange is a change with its value, if the range is sorted by value. So each value is loaded only once.
type sortedChange struct {
	*change
	value string
}

func (s Sort) compare(a, b sortedChange) int {
	if s.Descending {
		a, b = b, a
	}
	switch s.By {
	case SortByVersion:
		return cmp.Compare(a.version, b.version)
	case SortByCreate:
		return cmp.Compare(a.create, b.create)
	case SortByMod:
		return cmp.Compare(a.mod, b.mod)
	case SortByValue:
		return strings.Compare(a.value, b.value)
	}
	return strings.Compare(a.key(), b.key())
}

// selectKeys returns the keys of a range that pass its Filter, in the order of its Sort. count also includes the keys
// that the Filter leaves out. The work is charged to remaining, the budget of the command.
func (s *store) selectKeys(r *Range, remaining *budget) (list []sortedChange, count int) {
	s.walk(r, remaining, func(c *change) bool {
		if count++; r.Filter.passes(c) {
			list = append(list, sortedChange{change: c})
		}
		return true
	})
	if r.CountOnly || r.Sort.By == SortByValue && !s.loadForSorting(list, remaining) {
		return nil, count
	}
	slices.SortFunc(list, func(a, b sortedChange) int {
		if order := r.Sort.compare(a, b); order != 0 {
			return order
		}
		return strings.Compare(a.key(), b.key())
	})
	return list, count
}

// loadForSorting loads all values of a list, or none if they exceed the budget. It reports whether it loaded them.
func (s *store) loadForSorting(list []sortedChange, remaining *budget) bool {
	bytes := 0
	for _, c := range list {
		if bytes += int(c.valueSize); !s.mayLoad(c.change, remaining) {
			return false
		}
	}
	if !remaining.deferred.mayHold(bytes) {
		return false
	}
	if remaining.deferred != nil {
		remaining.deferred.sorted += bytes
	}
	for i := range list {
		list[i].value = list[i].Value()
	}
	return true
}

// putSelection appends the binary form of a range's NoCount, Sort and Filter. readSelection is its inverse.
func putSelection(b []byte, r *Range) []byte {
	b = codec.PutBool(append(codec.PutBool(b, r.NoCount), byte(r.Sort.By)), r.Sort.Descending)
	for _, bound := range [...]Revision{r.Filter.MinMod, r.Filter.MaxMod, r.Filter.MinCreate, r.Filter.MaxCreate} {
		b = codec.PutUint(b, bound)
	}
	return b
}

func readSelection(r *codec.Reader, into *Range) {
	into.NoCount = r.Bool("no count")
	into.Sort = Sort{SortTarget(r.Enum(int(SortByValue), "sort target")), r.Bool("descending")}
	bound := func() Revision { return Revision(r.Uint("bound of a filter")) }
	into.Filter = Filter{bound(), bound(), bound(), bound()}
	if !into.Selects() {
		r.Fail("a selection that selects nothing")
	}
}
