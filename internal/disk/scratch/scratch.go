// Package scratch creates temporary files that can be as large as the store. They belong on a real disk: /tmp is often
// in memory, and read-only in a container.
package scratch

import (
	"errors"
	"fmt"
	"os"

	"paxos/internal/base/human"
	"paxos/internal/disk/wal"
	"paxos/paxos"
)

// Hint is the remedy for every error of this package, and for a failed write to one of its files.
const Hint = "set TMPDIR to a writable directory on a disk with enough room"

// Dir returns TMPDIR if it is set, and otherwise the first of /var/tmp and os.TempDir that is usable. It fails unless a
// file of the given size can be created there. Pass 0 if the size is unknown.
func Dir(size int64) (string, error) {
	dirs := []string{"/var/tmp", os.TempDir()}
	if set := os.Getenv("TMPDIR"); set != "" {
		dirs = []string{set}
	}
	var first error
	for _, dir := range dirs {
		err := check(dir, size)
		if err == nil {
			return dir, nil
		} else if first == nil {
			first = err
		}
	}
	return "", first
}

func check(dir string, size int64) error {
	file, err := createIn(dir)
	if err != nil {
		return fmt.Errorf("no temporary file can be made: %w", err)
	}
	space, err := wal.SpaceOf(dir)
	if err = errors.Join(err, file.Close()); err == nil && space != (wal.Space{}) && space.Free < size {
		return fmt.Errorf("a temporary file needs %s, and %s has %s free", human.Bytes(paxos.Number(size)), dir,
			human.Bytes(paxos.Number(space.Free)))
	}
	return err
}

// Create returns a new file in Dir. The file has no name, so even a killed process leaves nothing behind.
func Create(size int64) (*os.File, error) {
	dir, err := Dir(size)
	if err != nil {
		return nil, err
	}
	return createIn(dir)
}

func createIn(dir string) (*os.File, error) {
	file, err := os.CreateTemp(dir, "paxos-")
	if err != nil {
		return nil, err
	}
	if err := os.Remove(file.Name()); err != nil { // #nosec G703 -- the operator names the directory
		return nil, errors.Join(err, file.Close())
	}
	return file, nil
}
