package report

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

// docs/design/performance.md must name the versions of the compared systems that go.mod has.
func TestThePageNamesTheVersionsThatAreMeasured(t *testing.T) {
	mod, err := os.ReadFile("../go.mod")
	if err != nil {
		t.Fatal(err)
	}
	page, err := os.ReadFile("../../../docs/design/performance.md")
	if err != nil {
		t.Fatal(err)
	}
	for peer, module := range map[string]string{"etcd": "go.etcd.io/etcd/server/v3",
		"dragonboat": "github.com/lni/dragonboat/v4", "hashicorp/raft": "github.com/hashicorp/raft"} {
		found := regexp.MustCompile(`(?m)^\s+` + regexp.QuoteMeta(module) + ` v([0-9.]+)`).FindSubmatch(mod)
		if found == nil {
			t.Errorf("go.mod has no %s", module)
			continue
		}
		if row := "| " + peer + " | " + strings.TrimSuffix(string(found[1]), "."); !strings.Contains(string(page), row) {
			t.Errorf("the page has no %q", row)
		}
	}
}

// The page's tables must be generated from the file of results, not typed.
func TestThePageShowsTheResults(t *testing.T) {
	f, err := Read("../../../docs/figures/bench/bench.json")
	if err != nil {
		t.Fatal(err)
	}
	page, err := os.ReadFile("../../../docs/design/performance.md")
	if err != nil {
		t.Fatal(err)
	}
	if text, err := Page(string(page), f.Rows); err != nil || text != string(page) {
		t.Errorf("docs/design/performance.md differs from docs/figures/bench/bench.json (%v); "+
			"go run ./test/cmd/bench -table rewrites it", err)
	}
	for _, c := range rowsWithBound(f.Rows) {
		if !strings.Contains(string(page), beginMarker+c.Group()+" -->") {
			t.Errorf("no block of the page shows the row %s", c.Name)
		}
	}
}
