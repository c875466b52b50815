package ui

import (
	"bytes"
	"compress/gzip"
	"io/fs"
	"regexp"
	"testing"

	"paxos/test/support/testutil"
)

func TestPageIsAtMost300KBCompressed(t *testing.T) {
	var all bytes.Buffer
	testutil.Must(t, fs.WalkDir(Files, ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		content, err := Files.ReadFile(name)
		w := gzip.NewWriter(&all)
		_, _ = w.Write(content)
		testutil.Must(t, err, w.Close())
		return nil
	}))
	if t.Logf("%d bytes", all.Len()); all.Len() > 300_000 {
		t.Error("the page is too large")
	}
}

// The page's Portuguese is Brazilian, and uses the terms of docs/guides/course.md. unwanted matches other wordings.
func TestPortugueseTextsAvoidUnwantedTerms(t *testing.T) {
	unwanted := regexp.MustCompile(`(?i)em falta|ligaç|\bvistas?\b|'seguinte|serviços? cliente|retido| stale`)
	for _, name := range []string{"pt.js", "lessons.pt.js"} {
		texts, err := Files.ReadFile("static/texts/" + name)
		testutil.Must(t, err)
		if found := unwanted.FindAll(texts, -1); found != nil {
			t.Errorf("%s contains the unwanted terms %q", name, found)
		}
	}
}
