package docs

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"paxos/test/support/testutil"
)

var (
	// referencePattern matches the path of a page, with "#anchor" or with ", Heading" before a ")" or a quote.
	referencePattern = regexp.MustCompile(`\b(docs/[\w/-]+\.md)(?:#([\w-]+)|, ([A-Z][\w ,-]*)[)"])?`)
	// continuation matches the line break inside a comment.
	continuation = regexp.MustCompile(`\n[ \t]*(?://|#) `)
)

// brokenReferences returns the references in text that name no page or no heading, and the number of all references.
func brokenReferences(t *testing.T, text string) (broken []string, all int) {
	t.Helper()
	for _, m := range referencePattern.FindAllStringSubmatch(continuation.ReplaceAllString(text, " "), -1) {
		all++
		file, anchor := m[1], m[2]
		if m[3] != "" {
			anchor = anchorOf(m[3])
		}
		if _, err := os.Stat(filepath.Join(root, file)); err != nil || anchor != "" && !anchors(t, file)[anchor] {
			broken = append(broken, m[0])
		}
	}
	return broken, all
}

// TestReferencedPagesExist checks the pages and headings that comments, hints, scripts and alerts name.
func TestReferencedPagesExist(t *testing.T) {
	found := 0
	sources := []string{".go", ".sh", ".bash", ".bats", ".yaml", ".md", ".pml"}
	testutil.Must(t, fs.WalkDir(os.DirFS(root), ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && (name == ".git" || name == "paxos-data" || entry.Name() == "node_modules"):
			return fs.SkipDir
		case entry.IsDir() || !slices.Contains(sources, filepath.Ext(name)) && name != ".ci/run" && name != "Makefile":
			return nil
		}
		text, err := os.ReadFile(filepath.Join(root, name))
		if !strings.Contains(string(text), "docs/") {
			return err
		}
		broken, all := brokenReferences(t, string(text))
		for _, reference := range broken {
			t.Errorf("%s: the target of %s does not exist", name, reference)
		}
		found += all
		return nil
	}))
	if found < 100 {
		t.Errorf("only %d references found: the test looks for the wrong thing", found)
	}
}

func TestIndexListsEveryPage(t *testing.T) {
	listed := map[string]bool{}
	for _, l := range links(readPages(t, "docs/README.md")[0]) {
		listed[l.file()] = true
	}
	for _, p := range readPages(t, "docs/*/*.md") {
		if !listed[p.path] {
			t.Errorf("docs/README.md does not list %s", p.path)
		}
	}
}
