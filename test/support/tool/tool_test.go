package tool

import (
	"os"
	"path/filepath"
	"testing"
)

func TestCommandLineHidesLocalPaths(t *testing.T) {
	for want, args := range map[string][]string{
		"go run ./test/cmd/sim -seeds 10":            {"/var/tmp/go-build1/b001/exe/sim", "-seeds", "10"},
		"go run ./test/cmd/chaos -data run1":         {"chaos", "-data", "/some/where/run1"},
		"go run ./test/cmd/chaos -data=run1 -for=5m": {"chaos", "-data=/some/where/run1", "-for=5m"},
		"go run ./test/cmd/sim -only 'a b'":          {"./sim", "-only", "a b"},
		`go run ./test/cmd/sim 'it'\''s'`:            {"./sim", "it's"},
	} {
		if got := CommandLine(args); got != want {
			t.Errorf("%q is recorded as %q, want %q", args, got, want)
		}
	}
}

func TestReplaceFileLeavesOnlyTheNewText(t *testing.T) {
	path := filepath.Join(t.TempDir(), "new", "results.json")
	writeFile(t, path, "the first text")
	writeFile(t, path, "the second")
	if text, err := os.ReadFile(path); err != nil || string(text) != "the second" {
		t.Errorf("the file holds %q, %v", text, err)
	}
	if files, err := os.ReadDir(filepath.Dir(path)); err != nil || len(files) != 1 {
		t.Errorf("the directory has %v, %v; want no temporary file", files, err)
	}
}

func writeFile(t *testing.T, path, text string) {
	t.Helper()
	if err := ReplaceFile(path, []byte(text)); err != nil {
		t.Fatal(err)
	}
}
