//go:build e2e

package e2e

import (
	"cmp"
	"os"
	"path/filepath"
	"runtime"
	"strings"

	"paxos/test/support/markdown"
)

const installPage = "docs/operate/install.md"

// pageVersions are the releases that installPage names. Both are built from the last commit.
var pageVersions = []string{"1.0.0", "1.0.1"}

// docRunner runs the commands of a page, by default installPage, in a directory that has only the files of the
// releases.
type docRunner struct {
	*testEnv
	page, dir string
	// fence is the language of the page's blocks of commands, if it is not sh.
	fence string
	// replacements are pairs of a text in the page and the text to run instead.
	replacements []string
}

// newDocRunner returns a docRunner that has unpacked the release's archive, and so has paxosctl.
func (w *testEnv) newDocRunner() *docRunner {
	w.t.Helper()
	r := &docRunner{testEnv: w, page: installPage, dir: w.t.TempDir(), replacements: []string{"amd64", runtime.GOARCH}}
	for _, version := range pageVersions {
		dist := filepath.Join(w.releases, version)
		if _, err := os.Stat(dist); err != nil {
			w.mustRun(2*scriptLimit, "scripts/release.sh", version, "--platforms", "linux/"+runtime.GOARCH, "--out",
				dist)
		}
		w.mustRun(kubectlLimit, "cp", "-r", "-s", "-f", dist+"/.", r.dir)
	}
	r.runSection("From the archive")
	return r
}

// runSection runs the commands below a heading, named as for markdown.CommandsUnder, and returns the last result.
func (r *docRunner) runSection(headings ...string) (last commandResult) {
	r.t.Helper()
	text, err := os.ReadFile(filepath.Join(root, r.page))
	r.must(err)
	page := strings.ReplaceAll(string(text), "```"+cmp.Or(r.fence, "sh"), "```sh")
	commands := markdown.CommandsUnder(page, headings...)
	if len(commands) == 0 {
		r.t.Fatalf("%s has no commands under %q", r.page, headings)
	}
	for _, line := range commands {
		last = r.mustShell(line)
		r.t.Logf("%.0f s: %s", last.took.Seconds(), line)
	}
	return last
}

// mustShell runs a line that must succeed.
func (r *docRunner) mustShell(line string) commandResult {
	r.t.Helper()
	p := r.shell(line)
	if p.exit != 0 {
		r.t.Fatal(p)
	}
	return p
}

// shell runs a line in a shell that has the variables and functions of the lines before.
func (r *docRunner) shell(line string) commandResult {
	r.t.Helper()
	const shell = `cd "$1"; touch .shell; . ./.shell; trap '{ export -p; declare -f; } >.shell' EXIT; eval "$2"`
	return r.run(scriptLimit, "", "bash", "-c", shell, "-", r.dir, strings.NewReplacer(r.replacements...).Replace(line))
}
