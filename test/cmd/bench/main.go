// Command bench measures our cluster side by side with other systems, such as etcd; see -h. The benchmark is a separate
// module, to keep their dependencies out of this one. This command builds it into bin/bench and executes it.
package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
)

func main() {
	root, err := findRepoRoot()
	if err == nil {
		err = buildAndExec(root, os.Args[1:])
	}
	fmt.Fprintln(os.Stderr, "bench:", err)
	os.Exit(1)
}

// findRepoRoot returns the root of the repository that contains the current directory.
func findRepoRoot() (string, error) {
	cwd, err := os.Getwd()
	if err != nil {
		return "", err
	}
	for dir := cwd; ; dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, "test", "bench", "go.mod")); err == nil {
			return dir, nil
		}
		if dir == filepath.Dir(dir) {
			return "", fmt.Errorf("%s is not in the repository: there is no test/bench/go.mod in it or above", cwd)
		}
	}
}

// buildAndExec builds the bench and replaces this process with it, so that it gets the signals and the terminal, and
// sets the exit code. It returns only on error.
func buildAndExec(root string, args []string) error {
	bin := filepath.Join(root, "bin", "bench")
	// The trailing slash makes go build create the directory.
	build := exec.Command("go", "build", "-C", filepath.Join(root, "test", "bench"),
		"-o", bin+string(filepath.Separator), ".")
	build.Stdout, build.Stderr = os.Stderr, os.Stderr
	if err := build.Run(); err != nil {
		return fmt.Errorf("building bench: %w", err)
	}
	program := filepath.Join(bin, "bench")
	return syscall.Exec(program, append([]string{program}, args...), append(os.Environ(), "PAXOS_BENCH_ROOT="+root))
}
