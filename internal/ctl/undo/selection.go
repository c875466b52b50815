package undo

import (
	"regexp"
	"slices"
	"strings"

	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/internal/kv"
)

// Selection names the keys that paxosctl restore --prefix writes back. The APIs of etcd and Consul store some keys in
// an escaped form (kv.FlatKey). Such a key matches both as it is stored, and by its unescaped name.
type Selection struct {
	// These fields are the flags --prefix and --match. from (--from) leaves out the keys before it. With exact, a
	// prefix selects only the key that equals it. all confirms a selection of all keys.
	prefixes, patterns []string
	from               string
	exact, all         bool

	expressions []*regexp.Regexp // the compiled patterns
	spans       []kv.Span        // cover all selected keys; sorted, and without overlap
}

// IsEmpty reports whether no flag selects keys.
func (s *Selection) IsEmpty() bool { return len(s.prefixes)+len(s.patterns) == 0 }

// compile checks the flags, and sets expressions and spans.
func (s *Selection) compile() error {
	if (slices.Contains(s.prefixes, "") || slices.Contains(s.patterns, "*")) && !s.all {
		return exit.Usagef("an empty --prefix or --match '*' selects all keys: is a variable not set? Add --all " +
			"to write them")
	}
	for _, prefix := range s.prefixes {
		if !s.exact {
			s.addSpan(kv.Prefix(prefix))
		} else {
			s.addSpan(kv.Span{Key: prefix, End: prefix + "\x00"})
		}
	}
	for _, pattern := range s.patterns {
		expression, err := regexp.Compile(`(?s)^` + strings.ReplaceAll(regexp.QuoteMeta(pattern), `\*`, ".*") + "$")
		if err != nil || pattern == "" {
			return exit.Usagef("--match %s: a pattern is UTF-8 text, in which * stands for any text",
				human.Quote(pattern))
		}
		prefix, _, _ := strings.Cut(pattern, "*")
		s.addSpan(kv.Prefix(prefix))
		s.expressions = append(s.expressions, expression)
	}
	s.spans = mergeSpans(s.spans)
	return nil
}

// addSpan adds the spans in which a range of names may be stored: in escaped form, and as they are.
func (s *Selection) addSpan(names kv.Span) {
	if s.spans = append(s.spans, kv.FlatSpan(names)); !kv.Reserved(names.Key) {
		s.spans = append(s.spans, names)
	}
}

// mergeSpans sorts ranges, and joins overlapping ones.
func mergeSpans(spans []kv.Span) (merged []kv.Span) {
	slices.SortFunc(spans, func(a, b kv.Span) int { return strings.Compare(a.Key, b.Key) })
	for _, span := range spans {
		if n := len(merged) - 1; n < 0 || !merged[n].Has(span.Key) {
			merged = append(merged, span)
		} else if span.End == "\x00" || !merged[n].Has(span.End) {
			merged[n].End = span.End
		}
	}
	return merged
}

// selects reports whether a key is selected. Annotations and the store's own keys, such as locks, are never selected.
func (s *Selection) selects(key string) bool {
	if _, _, isAnnotation := kv.AnnotationOf(key); isAnnotation || kv.Reserved(key) {
		return false
	}
	name := kv.FlatName(key)
	return s.matches(name) || name != key && s.matches(key)
}

func (s *Selection) matches(name string) bool {
	hasPrefix := func(prefix string) bool { return name == prefix || !s.exact && strings.HasPrefix(name, prefix) }
	hasPattern := func(e *regexp.Regexp) bool { return e.MatchString(name) }
	return name >= s.from &&
		(slices.ContainsFunc(s.prefixes, hasPrefix) || slices.ContainsFunc(s.expressions, hasPattern))
}

// hasCatalog reports whether the catalog of services is selected.
func (s *Selection) hasCatalog() bool {
	return slices.Contains(s.prefixes, "") && !s.exact && s.from == ""
}

// Needs reports whether the restore may read the value of a key. That includes the annotations of selected keys: the
// hidden keys with their extra data, such as Consul's flags.
func (s *Selection) Needs(key string) bool {
	key = strings.TrimPrefix(key, kv.Lasting.Key(""))
	// Unlike selects, matches includes the store's own keys, because the learners may have lost the value of a lock.
	return s.hasCatalog() || s.matches(key) || s.selects(key)
}

// keysIn returns the selected keys of a state within a span, without their values.
func (s *Selection) keysIn(state *kv.View, span kv.Span) []kv.KeyValue {
	found, _ := state.Range(kv.Range{Span: span, KeysOnly: true}) // only old revisions can fail
	return slices.DeleteFunc(found.KVs, func(k kv.KeyValue) bool { return !s.selects(k.Key) })
}

func (s *Selection) count(state *kv.View) (n int) {
	for _, span := range s.spans {
		n += len(s.keysIn(state, span))
	}
	return n
}

// unmatchedFlags returns the flags that select no key of a state. It returns none if there is only one flag.
func (s *Selection) unmatchedFlags(state *kv.View) (flags []string) {
	var singles []Selection
	for _, prefix := range s.prefixes {
		singles = append(singles, Selection{prefixes: []string{prefix}, exact: s.exact, all: true})
	}
	for _, pattern := range s.patterns {
		singles = append(singles, Selection{patterns: []string{pattern}, all: true})
	}
	for _, single := range singles {
		if len(singles) > 1 && single.compile() == nil && single.count(state) == 0 {
			flags = append(flags, single.String())
		}
	}
	return flags
}

// String returns the flags that select the keys.
func (s *Selection) String() string {
	var words []string
	for _, prefix := range s.prefixes {
		words = append(words, "--prefix "+human.Quote(prefix))
	}
	for _, pattern := range s.patterns {
		words = append(words, "--match "+human.Quote(pattern))
	}
	return strings.Join(words, " ")
}
