package wal

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
)

// A node that joins a recovered cluster first writes its new files beside the old ones, through Next. It writes the new
// identity last, which commits the change: until then the old files are valid, and from then on Switch replaces them
// with the new files.

const nextSuffix = ".next"

// Next returns a view of fsys in which each directory has only the files that will replace the current ones.
func Next(fsys FS) FS { return nextFS{fsys} }

type nextFS struct{ FS }

func (n nextFS) Create(name string) (File, error) { return n.FS.Create(name + nextSuffix) }
func (n nextFS) Open(name string) (File, error)   { return n.FS.Open(name + nextSuffix) }
func (n nextFS) Rename(from, to string) error     { return n.FS.Rename(from+nextSuffix, to+nextSuffix) }
func (n nextFS) Remove(name string) error         { return n.FS.Remove(name + nextSuffix) }

func (n nextFS) ReadDir(dir string) (names []string, _ error) {
	all, err := n.FS.ReadDir(dir)
	for _, name := range all {
		if name, ok := strings.CutSuffix(name, nextSuffix); ok {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names, err
}

// DropNext removes the files of Next. It fails if they already include the identity.
func DropNext(fsys FS, dir string) error {
	names, err := Next(fsys).ReadDir(dir)
	if slices.Contains(names, identityName) {
		return fmt.Errorf("%s is about to switch to the state of a recovered cluster", dir)
	}
	for _, name := range names {
		if err == nil {
			err = Next(fsys).Remove(filepath.Join(dir, name))
		}
	}
	return err
}

// Switch replaces the current files by the files of Next if these include the identity, and otherwise removes the files
// of Next. PutAside first renames the old identity, the journal and the files whose names have the given endings. The
// new identity gets its name last, so after a crash the next call continues the switch. The directory must not be in
// use.
func Switch(fsys FS, dir string, endings ...string) error {
	names, err := fsys.ReadDir(dir)
	if err != nil {
		return err
	}
	if !slices.Contains(names, identityName+nextSuffix) {
		return DropNext(fsys, dir)
	}
	// The process that has renamed an identity may have died before it synced the directory.
	if err = fsys.SyncDir(dir); err == nil && slices.Contains(names, identityName) {
		err = PutAside(fsys, dir, endings...)
	}
	for _, isIdentity := range []bool{false, true} {
		for _, name := range names {
			if to, ok := strings.CutSuffix(name, nextSuffix); ok && err == nil && (to == identityName) == isIdentity {
				err = fsys.Rename(filepath.Join(dir, name), filepath.Join(dir, to))
			}
		}
		if err == nil {
			err = fsys.SyncDir(dir)
		}
	}
	return err
}
