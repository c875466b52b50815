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

// reader follows a page, at first installPage, in a directory that has only the files of the releases.
type reader struct {
	*world
	page, dir string
	// fence is the language of the page's blocks of commands, if it is not sh.
	fence string
	// changes are pairs of a word of the page and what the reader puts in its place.
	changes []string
}

// newReader returns a reader who has unpacked the archive, and so has paxosctl.
func (w *world) newReader() *reader {
	w.t.Helper()
	r := &reader{world: w, page: installPage, dir: w.t.TempDir(), changes: []string{"amd64", runtime.GOARCH}}
	for _, version := range pageVersions {
		dist := filepath.Join(w.releases, version)
		if _, err := os.Stat(dist); err != nil {
			w.do(2*scriptLimit, "scripts/release.sh", version, "--platforms", "linux/"+runtime.GOARCH, "--out", dist)
		}
		w.do(kubectlLimit, "cp", "-r", "-s", "-f", dist+"/.", r.dir)
	}
	r.follow("From the archive")
	return r
}

// follow runs the commands below a heading, and returns the last result.
func (r *reader) follow(heading string) (last process) {
	r.t.Helper()
	text, err := os.ReadFile(filepath.Join(root, r.page))
	r.must(err)
	page := strings.ReplaceAll(string(text), "```"+cmp.Or(r.fence, "sh"), "```sh")
	commands := markdown.CommandsUnder(page, heading)
	if len(commands) == 0 {
		r.t.Fatalf("%s has no commands under %q", r.page, heading)
	}
	for _, line := range commands {
		last = r.enter(line)
		r.t.Logf("%.0f s: %s", last.took.Seconds(), line)
	}
	return last
}

// enter runs a line that must succeed.
func (r *reader) enter(line string) process {
	r.t.Helper()
	p := r.try(line)
	if p.exit != 0 {
		r.t.Fatal(p)
	}
	return p
}

// try runs a line in a shell that has the variables and functions of the lines before.
func (r *reader) try(line string) process {
	r.t.Helper()
	const shell = `cd "$1"; touch .shell; . ./.shell; trap '{ export -p; declare -f; } >.shell' EXIT; eval "$2"`
	return r.run(scriptLimit, "", "bash", "-c", shell, "-", r.dir, strings.NewReplacer(r.changes...).Replace(line))
}
