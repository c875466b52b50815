//go:build full

package style

import (
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"paxos/test/support/testutil"
)

// maxInstantiatedBytes bounds the machine code that a package compiles for the generic types of one other package.
// One instance of btree has about 60 KiB.
const maxInstantiatedBytes = 32 << 10

// genericUsers maps a package with generic types to the packages that may exceed the bound for it, because they call
// the methods themselves.
var genericUsers = map[string][]string{"github.com/tidwall/btree": {"paxos/internal/kv", "paxos/internal/rsm"}}

// genericMethod matches a line of go tool nm -size with the code of a generic type's method: its size and package.
var genericMethod = regexp.MustCompile(`(?m)^\s*\w+\s+(\d+) T ([\w./-]+)\.(?:\(\*\w+\[|\w+\[.*\]\.[A-Z]\w*$)`)

// The compiler instantiates every method of a generic type in each package that can reach the type through the fields
// and signatures of its imports. See internal/base/trees.
func TestNoPackageCompilesGenericsOfItsImports(t *testing.T) {
	list := exec.Command("go", "list", "-export", "-deps", "-f", "{{.ImportPath}} {{.Export}}",
		"paxos/cmd/paxosctl", "paxos/replica")
	packages, err := list.Output()
	testutil.Must(t, err)
	nm, err := exec.Command("go", "tool", "-n", "nm").Output()
	testutil.Must(t, err)
	allowed := 0
	for line := range strings.Lines(string(packages)) {
		pkg, archive, _ := strings.Cut(strings.TrimSpace(line), " ")
		if !strings.HasPrefix(pkg, "paxos/") {
			continue
		}
		symbols, err := exec.Command(strings.TrimSpace(string(nm)), "-size", archive).Output()
		testutil.Must(t, err)
		for owner, size := range instantiatedBytes(string(symbols)) {
			switch {
			case owner == pkg || size <= maxInstantiatedBytes:
			case slices.Contains(genericUsers[owner], pkg):
				allowed++
			default:
				t.Errorf("%s compiles %d KiB of generic methods of %s: keep such types out of the fields and "+
					"signatures that other packages can reach, as internal/base/trees does", pkg, size>>10, owner)
			}
		}
	}
	if allowed == 0 {
		t.Error("no package compiles btree: the test looks for the wrong thing")
	}
}

// instantiatedBytes returns the size of the generic types' methods among symbols, by the package of the type.
func instantiatedBytes(symbols string) map[string]int {
	sizes := map[string]int{}
	for _, m := range genericMethod.FindAllStringSubmatch(symbols, -1) {
		size, _ := strconv.Atoi(m[1])
		sizes[m[2]] += size
	}
	return sizes
}
