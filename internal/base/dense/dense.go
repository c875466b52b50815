// Package dense maps numbers that mostly follow each other, such as the slots of a log, to values. It takes about half
// the memory of Go's map, because it stores no keys, and fills its pages.
package dense

import (
	"iter"
	"maps"
)

// pageSize is small, because a number that is far from all others takes a whole page.
const pageSize = 32

// Map maps every number to a value, which is the zero value until it is set. The zero Map is ready to use.
type Map[K ~uint64, V comparable] struct {
	pages map[K]*[pageSize]V // by number / pageSize
}

// Get returns the value of k, and reports whether it differs from the zero value.
func (m *Map[K, V]) Get(k K) (V, bool) {
	var zero V
	page := m.pages[k/pageSize]
	if page == nil {
		return zero, false
	}
	return page[k%pageSize], page[k%pageSize] != zero
}

// Set sets the value of k.
func (m *Map[K, V]) Set(k K, v V) {
	page := m.pages[k/pageSize]
	if page == nil {
		if m.pages == nil {
			m.pages = map[K]*[pageSize]V{}
		}
		page = new([pageSize]V)
		m.pages[k/pageSize] = page
	}
	page[k%pageSize] = v
}

// DeleteBelow resets the values of all numbers below first, and frees their memory.
func (m *Map[K, V]) DeleteBelow(first K) {
	maps.DeleteFunc(m.pages, func(n K, _ *[pageSize]V) bool { return n < first/pageSize })
	if page := m.pages[first/pageSize]; page != nil {
		clear(page[:first%pageSize])
	}
}

// Values returns the values that differ from the zero value, in no particular order.
func (m *Map[K, V]) Values() iter.Seq[V] {
	return func(yield func(V) bool) {
		var zero V
		for _, page := range m.pages {
			for _, v := range page {
				if v != zero && !yield(v) {
					return
				}
			}
		}
	}
}
