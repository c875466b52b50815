package wal

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
)

// AsideSuffix ends the names of files renamed by PutAside. Only paxosctl recover and restore read these files.
const AsideSuffix = ".aside"

// PutAside makes a data directory blank without deleting anything. It renames the files with the given endings, then
// the identity file, then the journal. With this order, a crash leaves a learner that can start or an acceptor that is
// visibly damaged. It never leaves an acceptor that has lost data but looks intact.
func PutAside(fsys FS, dir string, endings ...string) error {
	names, err := fsys.ReadDir(dir)
	if err != nil {
		return err
	}
	suffix := AsideSuffix
	isTaken := func(name string) bool { return slices.Contains(names, name+suffix) }
	for n := 2; slices.ContainsFunc(names, isTaken); n++ {
		suffix = fmt.Sprintf(".%d%s", n, AsideSuffix)
	}
	for _, suffixes := range [][]string{endings, {identityName}, {segmentSuffix}} {
		for _, name := range names {
			if !slices.ContainsFunc(suffixes, func(end string) bool { return strings.HasSuffix(name, end) }) {
				continue
			}
			path := filepath.Join(dir, name)
			if err := fsys.Rename(path, path+suffix); err != nil {
				return err
			}
		}
		if err := fsys.SyncDir(dir); err != nil {
			return err
		}
	}
	return nil
}
