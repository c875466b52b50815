package local

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
)

// InstallProgram copies a program into the cluster's directory, and returns the copy's path. Nodes need the copy to
// restart: "go run" removes its program when it ends, and a rebuild would change it. The same program is copied only
// once. Copies of other programs are removed, which does not affect processes that run them.
func InstallProgram(dir, program string) (string, error) {
	dir, err := filepath.Abs(filepath.Join(dir, "bin"))
	if err != nil {
		return "", err
	}
	if err := os.MkdirAll(dir, 0o750); err != nil {
		return "", err
	}
	in, err := os.Open(program)
	if err != nil {
		return "", err
	}
	defer func() { _ = in.Close() }()
	hash := sha256.New()
	if _, err := io.Copy(hash, in); err != nil {
		return "", err
	}
	path := filepath.Join(dir, "paxosctl-"+hex.EncodeToString(hash.Sum(nil))[:16])
	if _, err := os.Stat(path); err == nil {
		return path, nil
	}
	unlock, err := lock(filepath.Dir(dir))
	if err != nil {
		return "", err
	}
	defer unlock()
	others, err := fs.Glob(os.DirFS(dir), "paxosctl-*")
	if err != nil {
		return "", err
	}
	if err := copyTo(path, in); err != nil {
		return "", err
	}
	for _, other := range others {
		if other != filepath.Base(path) {
			_ = os.Remove(filepath.Join(dir, other))
		}
	}
	return path, nil
}

// copyTo copies a program to path atomically.
func copyTo(path string, in *os.File) error {
	if _, err := in.Seek(0, io.SeekStart); err != nil {
		return err
	}
	out, err := os.CreateTemp(filepath.Dir(path), "new-*")
	if err != nil {
		return err
	}
	_, err = io.Copy(out, in)
	err = errors.Join(err, out.Chmod(0o755), out.Close())
	if err == nil {
		err = os.Rename(out.Name(), path)
	}
	if err != nil {
		_ = os.Remove(out.Name())
	}
	return err
}
