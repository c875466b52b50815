package undo

import (
	"slices"
	"testing"

	"paxos/internal/kv"
)

func TestSelectionHasAndNeedsItsKeys(t *testing.T) {
	s := Selection{prefixes: []string{"a/", "a/b", "locks/"}, patterns: []string{"/r/*/shop/*", "x.y"}}
	if err := s.compile(); err != nil {
		t.Fatal(err)
	}
	for key, want := range map[string]struct{ has, needs bool }{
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
		if s.has(key) != want.has || s.Needs(key) != want.needs || want.has && inSpans != 1 {
			t.Errorf("%q: has %v, needs %v, in %d spans", key, s.has(key), s.Needs(key), inSpans)
		}
	}
}
