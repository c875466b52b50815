package testutil

import (
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
)

// Builder builds the programs that tests start. The zero value builds in the current module, with the flags of go test.
type Builder struct {
	Module string   // the directory in which the go command runs
	Env    []string // further variables
	Flags  []string // build flags
}

// Build puts the program of a main package into dir, and returns its path.
//
// A program is linked once for all tests: go run, unlike go build, keeps it in Go's build cache, under a hash of its
// sources and flags. Build has go run copy the program instead of starting it.
func (b Builder) Build(pkg, dir string) (string, error) {
	program, err := filepath.Abs(filepath.Join(dir, path.Base(pkg)))
	if err != nil {
		return "", err
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return "", err
	}
	cmd := exec.Command("go", slices.Concat([]string{"run"}, b.Flags, []string{"-exec", "cp -f", pkg, program})...)
	cmd.Dir = b.Module
	cmd.Env = append(cmd.Environ(), b.Env...)
	if out, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("build %s: %w\n%s", pkg, err, out)
	}
	return program, nil
}
