package figures

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"time"
)

// NewLeg returns the Leg (one finished run) of this process, with its command line, commit, date and duration.
func NewLeg(started time.Time) Leg {
	return Leg{Command: commandLine(os.Args), Commit: Commit(), Date: today(),
		Seconds: float64(time.Since(started).Milliseconds()) / 1000, Sums: map[string]int64{}}
}

func today() string { return time.Now().UTC().Format(time.DateOnly) }

// Commit returns the short hash of HEAD, followed by "+" if the working tree differs from it, or "unknown" outside a
// repository. The result is cached. A long run should call it at the start, because HEAD may move before the run ends.
var Commit = sync.OnceValue(func() string { return commit(".") })

// excludedResults excludes the files that a run writes, so that they do not make the next run's tree count as changed.
var excludedResults = []string{
	":(top,exclude)docs/figures", ":(top,exclude)docs/design/testing.md", ":(top,exclude)docs/design/performance.md",
}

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

// commandLine returns a command line as one would type it at the top of the repository, wherever go run has built the
// program. It keeps only the last part of an absolute path, to hide the machine's directories.
func commandLine(args []string) string {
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
