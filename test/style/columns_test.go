//go:build full

package style

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf8"

	"paxos/test/support/testutil"
)

const (
	columns = 120 // of a line; a tab is 4
	// beforeColumns is the last commit without that limit. Its longer lines may stay until somebody changes them.
	beforeColumns = "8c62cc2"
)

func TestNewLinesFitTheirColumns(t *testing.T) {
	long, err := exec.Command("git", "-C", root, "grep", "-h", "-E", "^.{90}", beforeColumns, "--", "*.go").Output()
	if err != nil {
		t.Fatalf("the commit %s is not there (%v): git fetch --unshallow brings it", beforeColumns, err)
	}
	old := map[string]bool{}
	for line := range strings.Lines(string(long)) {
		old[strings.TrimSpace(line)] = true
	}
	for _, s := range sources(t) {
		text, err := os.ReadFile(filepath.Join(root, s.path))
		testutil.Must(t, err)
		for i, line := range strings.Split(string(text), "\n") {
			n := utf8.RuneCountInString(strings.ReplaceAll(line, "\t", "    "))
			// A raw string is data or a regular expression, and is easier to read in one piece.
			raw := strings.Contains(line, "`") && !strings.HasPrefix(strings.TrimSpace(line), "//")
			if n > columns && !raw && !old[strings.TrimSpace(line)] {
				t.Errorf("%s:%d has %d columns, at most %d are allowed", s.path, i+1, n, columns)
			}
		}
	}
}
