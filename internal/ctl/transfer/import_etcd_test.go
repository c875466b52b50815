package transfer

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"paxos/internal/kv"
)

// An import from etcd records the prefixes of its keys, to end the watches of those keys. Their number is limited,
// so they are shortened. They must still cover every imported key, and no unrelated one.
func TestOriginPrefixesCoverOnlyImportedNames(t *testing.T) {
	var prefixes prefixSet
	var names []string
	for i := range 5000 {
		names = append(names, fmt.Sprint("job", i), fmt.Sprint("/registry/pods/", i), string(rune('a'+i%17)))
	}
	for _, name := range names {
		prefixes = prefixes.with(name)
	}
	covers := func(name string) bool {
		return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
	}
	if len(prefixes) > kv.MaxSkipSpans || !covers("/registry/deleted") || covers("/team-b/") ||
		slices.ContainsFunc(names, func(name string) bool { return !covers(name) }) {
		t.Errorf("prefixes = %q, want at most %d that cover all imported names but not /team-b/",
			prefixes, kv.MaxSkipSpans)
	}
}
