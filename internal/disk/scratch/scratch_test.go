package scratch

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestFileIsInTMPDIRAndHasNoName(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("TMPDIR", dir)
	file, err := Create(1)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	if left, _ := os.ReadDir(dir); filepath.Dir(file.Name()) != dir || len(left) > 0 {
		t.Errorf("created %s; want it in %s, and unlinked, but found %v", file.Name(), dir, left)
	}
	if _, err := Create(1 << 60); err == nil || !strings.Contains(err.Error(), dir) {
		t.Errorf("Create of a file that cannot fit = %v, want an error that names the directory", err)
	}
	t.Setenv("TMPDIR", filepath.Join(dir, "missing"))
	if _, err := Create(0); err == nil {
		t.Error("Create succeeded although TMPDIR does not exist")
	}
}
