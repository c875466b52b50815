//go:build full

package ctl

import (
	"os"
	"path/filepath"
	"strings"

	"paxos/internal/ctl/keyfile"
)

// A sandbox (smoke_test.go) runs paxosctl as a real process against a local cluster of its own.

// checkExportImport tries export and import on a real cluster.
func (sb *sandbox) checkExportImport() {
	sb.t.Helper()
	var unusualKeys strings.Builder
	w := keyfile.NewWriter(&unusualKeys, keyfile.JSONLines)
	for _, text := range []string{"007", "=1+1", " a ", "a\nb", "a\r\nb", "\"", "a\x00b", "ação", "a//b", "../a"} {
		_ = w.Write(keyfile.Entry{Key: "odd/" + text, Value: text})
		_ = w.Write(keyfile.Entry{Key: "odd/\xc3\xa9" + text, Value: "\xff" + text})
	}
	_ = w.Write(keyfile.Entry{Key: "odd/"})
	_ = w.Flush()
	sb.writeFile("in.jsonl", unusualKeys.String())
	sb.mustRun(ExitOK, "import", "in.jsonl")
	sb.mustRun(ExitOK, "export", "--prefix", "odd/", "first.jsonl")
	sb.mustRun(ExitOK, "export", "--prefix", "odd/", "first.csv")
	for _, file := range []string{"first.jsonl", "first.csv"} {
		sb.mustRun(ExitOK, "del", "--prefix", "odd/")
		sb.mustRun(ExitOK, "import", file)
		if got := sb.mustRun(ExitOK, "export", "--prefix", "odd/"); got.stdout != sb.readFile("first.jsonl") ||
			strings.Count(got.stdout, "\n") != 21 {
			sb.t.Errorf("by %s: %v", file, got)
		}
	}
	if got := sb.mustRun(ExitOK, "export"); strings.Contains(got.stdout, `"values/`) ||
		!strings.Contains(sb.mustRun(ExitOK, "export", "--prefix", "values/").stdout, "teste123") {
		sb.t.Errorf("keys below values/ must be exported only with --prefix: %v", got)
	}
}

func (sb *sandbox) writeFile(name, text string) {
	sb.t.Helper()
	if err := os.WriteFile(filepath.Join(sb.dir, name), []byte(text), 0o644); err != nil {
		sb.t.Fatal(err)
	}
}

func (sb *sandbox) readFile(name string) string {
	sb.t.Helper()
	text, err := os.ReadFile(filepath.Join(sb.dir, name))
	if err != nil {
		sb.t.Fatal(err)
	}
	return string(text)
}
