package docs

import (
	"regexp"
	"strings"
	"testing"
)

// TestManualFitsItsWordLimit counts the English pages as wc -w does, tables and examples included.
func TestManualFitsItsWordLimit(t *testing.T) {
	const limit = 60_000
	words := 0
	for _, p := range pages(t, "docs/*.md", "docs/*/*.md") {
		if !strings.HasSuffix(p.path, ".pt-BR.md") {
			words += len(strings.Fields(strings.Join(p.lines, "\n")))
		}
	}
	t.Logf("the English pages have %d words", words)
	if words > limit {
		t.Errorf("the limit is %d words: say each thing once, and move internals into package comments", limit)
	}
}

func TestOldReleasesAppearOnlyOnTheUpgradePage(t *testing.T) {
	const upgradePage = "docs/operate/upgrade.md"
	remark := regexp.MustCompile(`(?i)\b(releases?|version) (before )?\d\b\.?[^.\d]|\b(older|earlier) releases?\b`)
	for _, p := range pages(t, "docs/*.md", "docs/*/*.md") {
		text := linkPattern.ReplaceAllString(strings.Join(p.prose(), " "), "$1")
		if found := remark.FindAllString(text, -1); found != nil && p.path != upgradePage {
			t.Errorf("%s mentions %q, which belongs in %s", p.path, found, upgradePage)
		}
	}
}
