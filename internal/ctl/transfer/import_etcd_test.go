package transfer

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"paxos/internal/kv"
)

func TestOriginPrefixesCoverOnlyImportedNames(t *testing.T) {
	var o etcdOrigin
	var names []string
	for i := range 5000 {
		names = append(names, fmt.Sprint("job", i), fmt.Sprint("/registry/pods/", i), string(rune('a'+i%17)))
	}
	for _, name := range names {
		o.add(name)
	}
	covers := func(name string) bool {
		return slices.ContainsFunc(o.prefixes, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
	}
	if len(o.prefixes) > kv.MaxSkipSpans || !covers("/registry/deleted") || covers("/team-b/") ||
		slices.ContainsFunc(names, func(name string) bool { return !covers(name) }) {
		t.Errorf("%q", o.prefixes)
	}
}
