package testutil

import (
	"io/fs"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// productDirs are the directories that the programs are built from.
var productDirs = []string{
	"acceptor", "client", "cmd", "gossip", "internal", "learner", "paxos", "proposer", "replica",
}

// DependOn makes go test drop the cached result of this package when a file below one of the directories changes.
// The go command does not see what a compiler or a shell reads for a test, but it notes the size and time of every
// entry of a directory that the test lists. Do not pass the repository's root: every git command changes it.
func DependOn(t testing.TB, dirs ...string) {
	t.Helper()
	for _, dir := range dirs {
		Must(t, filepath.WalkDir(dir, func(_ string, _ fs.DirEntry, err error) error { return err }))
	}
}

// DependOnProduct calls DependOn with all sources of the programs. Use it in a test that builds one of them.
func DependOnProduct(t testing.TB) {
	t.Helper()
	root := Root(t)
	for _, dir := range productDirs {
		DependOn(t, filepath.Join(root, dir))
	}
}

// Root returns the directory of the repository.
func Root(t testing.TB) string {
	t.Helper()
	root, err := exec.Command("go", "list", "-m", "-f", "{{.Dir}}", "paxos").Output()
	Must(t, err)
	return strings.TrimSpace(string(root))
}
