package wal

import (
	"path/filepath"
	"slices"
	"strings"
)

// AsideSuffix ends the names of files that a node has put aside. Nothing reads them; people may delete them.
const AsideSuffix = ".aside"

// PutAside makes a data directory blank and deletes nothing: it renames the identity, the journal, and the files with
// the given endings. The identity goes first. So what a crash leaves is damage, and never a disk that has forgotten
// something and looks whole.
func PutAside(fsys FS, dir string, endings ...string) error {
	names, err := fsys.ReadDir(dir)
	if err != nil {
		return err
	}
	isIdentity := func(name string) bool { return name == identityName }
	isData := func(name string) bool {
		return slices.ContainsFunc(append(endings, segmentSuffix), func(end string) bool {
			return strings.HasSuffix(name, end)
		})
	}
	for _, is := range []func(string) bool{isIdentity, isData} {
		for _, name := range names {
			if path := filepath.Join(dir, name); is(name) {
				if err := fsys.Rename(path, path+AsideSuffix); err != nil {
					return err
				}
			}
		}
		if err := fsys.SyncDir(dir); err != nil {
			return err
		}
	}
	return nil
}
