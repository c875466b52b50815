package docs

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

// ways lists the headings of the ways of running, in the order of docs/README.md.
var ways = []string{
	"With the packages", "With Helm", "With Helm or the deploy script", "With the deploy script", "With kubectl alone",
	"By hand", "In a local cluster",
}

func TestWaysOfRunningHaveOneOrder(t *testing.T) {
	found := 0
	for _, p := range readPages(t, "docs/operate/*.md") {
		last := -1
		for i, line := range p.prose() {
			if strings.HasPrefix(line, "## ") {
				last = -1
			}
			title, isSection := strings.CutPrefix(line, "### ")
			way := slices.Index(ways, title)
			if !isSection || way < 0 {
				continue
			}
			if found++; way <= last {
				t.Errorf("%s:%d: %q must come before %q", p.path, i+1, title, ways[last])
			}
			last = way
		}
	}
	if found < 30 {
		t.Errorf("only %d sections found: the test looks for the wrong thing", found)
	}
}

var testCommandPattern = regexp.MustCompile(`\bgo test\b|\.ci/run`)

func TestPagesForUsersHaveNoTestCommands(t *testing.T) {
	for _, p := range readPages(t, "docs/guides/*.md", "docs/operate/*.md", "docs/reference/*.md") {
		if p.path == coursePage || p.path == translations[coursePage] {
			continue // the student breaks a rule in the code, and sees a test fail
		}
		for i, line := range p.lines {
			if testCommandPattern.MatchString(line) && !strings.HasPrefix(line, "<!--") {
				t.Errorf("%s:%d: the commands of tests belong in %s", p.path, i+1, testingPage)
			}
		}
	}
}
