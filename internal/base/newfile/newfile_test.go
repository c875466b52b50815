package newfile

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestFileGetsItsNameOnlyWhenComplete(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "key")
	check := func(when, content string, mode fs.FileMode) {
		t.Helper()
		text, err := os.ReadFile(path)
		if err != nil || string(text) != content {
			t.Errorf("%s: content = %q, %v; want %q", when, text, err, content)
		}
		if info, err := os.Stat(path); err != nil || info.Mode().Perm() != mode {
			t.Errorf("%s: mode = %v, %v; want %v", when, info.Mode(), err, mode)
		}
	}
	if err := os.WriteFile(path, []byte("old"), 0o644); err != nil {
		t.Fatal(err)
	}
	f, err := Create(path, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := f.WriteString("half"); err != nil {
		t.Fatal(err)
	}
	check("while it is written", "old", 0o644)
	failure := errors.New("no more")
	if err := f.Finish(failure); !errors.Is(err, failure) {
		t.Error(err)
	}
	check("after a failure", "old", 0o644)
	if err := Write(path, []byte("new"), 0o600); err != nil {
		t.Fatal(err)
	}
	check("written", "new", 0o600)

	entries, err := os.ReadDir(dir)
	var names []string
	for _, e := range entries {
		names = append(names, e.Name())
	}
	if diff := cmp.Diff([]string{"key"}, names); err != nil || diff != "" {
		t.Error(err, diff)
	}
}
