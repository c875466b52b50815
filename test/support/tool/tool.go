// Package tool holds what the commands in test/cmd share: how they parse their flags, and how the bench and the mutants
// record their results. It runs no tests, and is not part of the product.
package tool

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// ParseFlags parses the flags of a command. If it has printed the help, or the flags are wrong, ok
// is false and code is the exit code.
func ParseFlags(flags *flag.FlagSet, usage string, args []string, stdout io.Writer) (code int, ok bool) {
	stderr := flags.Output()
	flags.Usage = func() {}
	switch err := flags.Parse(args); {
	case errors.Is(err, flag.ErrHelp):
		flags.SetOutput(stdout)
		fmt.Fprint(stdout, usage)
		flags.PrintDefaults()
		return 0, false
	case err != nil:
		fmt.Fprintf(stderr, "%s: see -h\n", flags.Name())
		return 2, false
	}
	return 0, true
}

// Commit returns the short hash of HEAD, followed by "+" if the working tree differs from it, or "unknown" outside a
// repository. A long run should call it at the start, because HEAD may move before the run ends.
func Commit() string { return commit(".") }

// excludedResults excludes the files that a run writes, so that they do not make the next run's tree count as changed.
var excludedResults = []string{":(top,exclude)docs/figures", ":(top,exclude)docs/design/performance.md"}

func commit(dir string) string {
	git := func(args ...string) (string, error) {
		out, err := exec.Command("git", append([]string{"-C", dir}, args...)...).Output()
		return strings.TrimSpace(string(out)), err
	}
	hash, err := git("rev-parse", "--short", "HEAD")
	if err != nil {
		return "unknown"
	}
	changed, err := git(append([]string{"status", "--porcelain", "--", ":(top)"}, excludedResults...)...)
	if err != nil || changed != "" {
		return hash + "+"
	}
	return hash
}

// CommandLine returns a command line as one would type it at the top of the repository, wherever go run has built the
// program. It keeps only the last part of an absolute path, to hide the machine's directories.
func CommandLine(args []string) string {
	words := []string{"go run ./test/cmd/" + filepath.Base(args[0])}
	for _, a := range args[1:] {
		flag, value, assigned := strings.Cut(a, "=")
		switch {
		case filepath.IsAbs(a):
			a = filepath.Base(a)
		case assigned && filepath.IsAbs(value):
			a = flag + "=" + filepath.Base(value)
		}
		if a == "" || strings.ContainsAny(a, " \t\n'\"\\$&|;<>()*?[]#~`") {
			a = "'" + strings.ReplaceAll(a, "'", `'\''`) + "'"
		}
		words = append(words, a)
	}
	return strings.Join(words, " ")
}

// ReplaceFile replaces a file's content atomically. It creates the directory if necessary.
func ReplaceFile(path string, text []byte) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	temp, err := os.CreateTemp(filepath.Dir(path), filepath.Base(path)+".*")
	if err != nil {
		return err
	}
	defer os.Remove(temp.Name()) // after a success, the file has been renamed
	_, err = temp.Write(text)
	err = errors.Join(err, temp.Chmod(0o644), temp.Sync(), temp.Close())
	if err != nil {
		return err
	}
	return os.Rename(temp.Name(), path)
}
