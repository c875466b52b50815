package docs

import (
	"regexp"
	"strings"
	"testing"
)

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
