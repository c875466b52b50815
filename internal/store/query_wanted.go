package store

import (
	"slices"
	"strings"

	"paxos/internal/kv"
)

// Wanted says which events need their values. The others come with empty values, and cost the learner no read of its
// disk. A nil Wanted wants all values. A Wanted never changes once it is in a Query.
type Wanted struct {
	Values, Prevs     Prefixes
	NoPuts, NoDeletes bool // such events need neither value
}

// Wants reports whether an event needs its value and its previous value.
func (w *Wanted) Wants(key string, t kv.EventType) (value, prev bool) {
	switch {
	case w == nil:
		return true, true
	case t == kv.PutEvent && w.NoPuts, t == kv.DeleteEvent && w.NoDeletes:
		return false, false
	}
	return w.Values.Has(key), w.Prevs.Has(key)
}

// Omits reports whether an event that was read with w may lack a value or a previous value that the caller needs.
func (w *Wanted) Omits(e *kv.Event, needsValue, needsPrev bool) bool {
	value, prev := w.Wants(e.KV.Key, e.Type)
	return needsValue && !value && e.Type == kv.PutEvent || needsPrev && !prev && e.Prev != nil
}

// Prefixes is a set of keys that stays small enough to send with each query. In return, it may contain more keys than
// were added. The prefixes are sorted, and none begins with another.
type Prefixes []string

const (
	maxPrefixes    = 64
	maxPrefixBytes = 128
)

// Has reports whether a key begins with one of the prefixes.
func (p Prefixes) Has(key string) bool {
	at, found := slices.BinarySearch(p, key)
	return found || at > 0 && strings.HasPrefix(key, p[at-1])
}

// With returns a set that also has the keys of a span. It does not change p.
func (p Prefixes) With(s kv.Span) Prefixes {
	prefix := s.Key
	if s.End == "\x00" {
		prefix = ""
	} else if s.End != "" && s != kv.Prefix(s.Key) {
		prefix = commonPrefix(s.Key, s.End)
	}
	if p = p.with(prefix[:min(len(prefix), maxPrefixBytes)]); len(p) <= maxPrefixes {
		return p
	}
	longest := "" // this prefix will replace the two closest neighbours
	for i := range p[1:] {
		if common := commonPrefix(p[i], p[i+1]); len(common) > len(longest) {
			longest = common
		}
	}
	return p.with(longest)
}

func (p Prefixes) with(prefix string) Prefixes {
	if p.Has(prefix) {
		return p
	}
	from, _ := slices.BinarySearch(p, prefix)
	to := from
	for to < len(p) && strings.HasPrefix(p[to], prefix) {
		to++
	}
	return slices.Concat(p[:from], Prefixes{prefix}, p[to:])
}

func commonPrefix(a, b string) string {
	n := 0
	for n < min(len(a), len(b)) && a[n] == b[n] {
		n++
	}
	return a[:n]
}
