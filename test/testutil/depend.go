package testutil

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

// sourceTypes are the extensions of the files that programs and scripts are made of.
var sourceTypes = []string{".go", ".mod", ".sh", ".bash", ".bats", ".yaml"}

// DependOn makes go test drop the cached result of this package when a source file below one of the directories
// changes. The go command notes the files that a test opens, but not those that a compiler or a shell reads for it.
func DependOn(t testing.TB, dirs ...string) {
	t.Helper()
	for _, dir := range dirs {
		Must(t, filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
			switch {
			case err != nil:
				return err
			case entry.Name() == ".git" || entry.Name() == "paxos-data":
				return filepath.SkipDir
			case slices.Contains(sourceTypes, filepath.Ext(path)):
				_, err = os.Stat(path)
			}
			return err
		}))
	}
}
