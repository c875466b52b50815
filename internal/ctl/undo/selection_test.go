package undo

import (
	"slices"
	"testing"

	"paxos/internal/kv"
)

// A key is selected if it is to be written back. It is needed if its value may be read: that also holds for the
// annotation of a selected key (kv.Lasting), and for a lock's own key. kv.FlatKey escapes a user's key that looks like
// a lock.
func TestSelectionHasAndNeedsItsKeys(t *testing.T) {
	s := Selection{prefixes: []string{"a/", "a/b", "locks/"}, patterns: []string{"/r/*/shop/*", "x.y"}}
	if err := s.compile(); err != nil {
		t.Fatal(err)
	}
	for key, want := range map[string]struct{ selected, needed bool }{
		"a/1":                    {true, true},
		kv.Lasting.Key("a/1"):    {false, true},
		kv.FlatKey("locks/mine"): {true, true},
		"locks/printer/01":       {false, true},
		"/r/g/pods/shop/\xff":    {true, true},
		"/r/pods/shopping/a":     {},
		"x.y":                    {true, true},
		"x-y":                    {},
	} {
		inSpans := len(slices.DeleteFunc(slices.Clone(s.spans), func(span kv.Span) bool { return !span.Has(key) }))
		if s.selects(key) != want.selected || s.Needs(key) != want.needed || want.selected && inSpans != 1 {
			t.Errorf("%q: selected %v, needed %v, in %d spans; want %+v, and one span if selected",
				key, s.selects(key), s.Needs(key), inSpans, want)
		}
	}
}
