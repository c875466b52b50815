//go:build full

package tool

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

func git(t *testing.T, dir string, args ...string) {
	t.Helper()
	if out, err := exec.Command("git", append([]string{"-C", dir}, args...)...).CombinedOutput(); err != nil {
		t.Fatalf("git %v: %v\n%s", args, err, out)
	}
}

func TestACommitIsMarkedWhenTheTreeDiffers(t *testing.T) {
	dir := t.TempDir()
	if got := commit(dir); got != "unknown" {
		t.Errorf("commit outside a repository = %q, want unknown", got)
	}
	git(t, dir, "init", "-q")
	writeFile(t, filepath.Join(dir, "a.go"), "package a\n")
	git(t, dir, "add", ".")
	git(t, dir, "-c", "user.name=t", "-c", "user.email=t@example.org", "commit", "-qm", "one")
	clean := commit(dir)
	if len(clean) < 7 || strings.HasSuffix(clean, "+") {
		t.Errorf("commit of a clean tree = %q, want a hash without +", clean)
	}
	writeFile(t, filepath.Join(dir, "docs/figures/mutants.json"), "{}")
	writeFile(t, filepath.Join(dir, "docs/design/performance.md"), "# Performance\n")
	if got := commit(dir); got != clean {
		t.Errorf("commit with only generated results changed = %q, want %q", got, clean)
	}
	writeFile(t, filepath.Join(dir, "b.go"), "package a\n")
	if got := commit(filepath.Join(dir, "docs")); got != clean+"+" {
		t.Errorf("with a new file, seen from a directory below: %q, want %q", got, clean+"+")
	}
}
