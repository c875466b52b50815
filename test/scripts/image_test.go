//go:build release

package scripts

import (
	"bufio"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// TestTheImageBuildsFromItsContext runs the Dockerfile's build with exactly the
// files that .dockerignore sends to a Docker engine.
func TestTheImageBuildsFromItsContext(t *testing.T) {
	t.Parallel()
	context, out := t.TempDir(), t.TempDir()
	ignored := readIgnored(t)
	copyContext(t, context, ignored)
	build := strings.ReplaceAll(buildInstruction(t), "/out/", out+"/")
	run := exec.Command("sh", "-c", "mkdir -p "+out+"/usr/local/bin && "+build)
	run.Dir = context
	run.Env = append(os.Environ(), "VERSION=v1-from-context", "COMMIT=0123abcd")
	if output, err := run.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", build, err, output)
	}
	for _, program := range []string{"proposer", "acceptor", "learner", "client", "paxosctl", "kubectl-paxos"} {
		output, err := exec.Command(filepath.Join(out, "usr/local/bin", program), "--version").CombinedOutput()
		if err != nil || !strings.Contains(string(output), "v1-from-context") {
			t.Errorf("%s --version: %v\n%s", program, err, output)
		}
	}
}

// The test compares .dockerignore with the import graph. A missing directory breaks the image. An extra directory
// causes new images for changes that are in no program.
func TestDockerContextMatchesTheImportGraph(t *testing.T) {
	t.Parallel()
	list := exec.Command("go", "list", "-deps", "-f", "{{if .Module}}{{if .Module.Main}}{{.ImportPath}}{{end}}{{end}}", "./cmd/node", "./cmd/paxosctl")
	list.Dir, list.Stderr = repository, os.Stderr
	output, err := list.Output()
	if err != nil {
		t.Fatal(err)
	}
	want := []string{"go.mod", "go.sum"}
	for imported := range strings.FieldsSeq(string(output)) {
		_, inside, _ := strings.Cut(imported, "/")
		directory, _, _ := strings.Cut(inside, "/")
		want = append(want, directory)
	}
	slices.Sort(want)
	var got []string
	for _, pattern := range readIgnored(t) {
		if name, ok := strings.CutPrefix(pattern, "!"); ok {
			got = append(got, name)
		}
	}
	slices.Sort(got)
	if want = slices.Compact(want); !slices.Equal(got, want) {
		t.Errorf(".dockerignore lets through\n%q, the programs need\n%q", got, want)
	}
}

// buildInstruction returns the Dockerfile's RUN instruction that compiles the programs.
func buildInstruction(t *testing.T) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(repository, "Dockerfile"))
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(strings.ReplaceAll(string(text), "\\\n", " ")) {
		if command, ok := strings.CutPrefix(line, "RUN "); ok && strings.Contains(command, "go build") {
			return strings.TrimSpace(command)
		}
	}
	t.Fatal("the Dockerfile has no RUN with go build")
	return ""
}

// readIgnored returns the patterns of .dockerignore.
func readIgnored(t *testing.T) []string {
	t.Helper()
	file, err := os.Open(filepath.Join(repository, ".dockerignore"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	var patterns []string
	for lines := bufio.NewScanner(file); lines.Scan(); {
		if line := strings.TrimSpace(lines.Text()); line != "" && !strings.HasPrefix(line, "#") {
			patterns = append(patterns, line)
		}
	}
	return patterns
}

// inContext reports whether a Docker engine gets the file. The last pattern that matches the file, or a directory above
// it, decides.
func inContext(patterns []string, name string) bool {
	in := true
	for _, pattern := range patterns {
		pattern, negated := strings.CutPrefix(pattern, "!")
		expression := strings.NewReplacer(`\*\*/`, `(.*/)?`, `\*`, `[^/]*`).Replace(regexp.QuoteMeta(pattern))
		if regexp.MustCompile("^" + expression + "(/.*)?$").MatchString(name) {
			in = negated
		}
	}
	return in
}

func copyContext(t *testing.T, to string, patterns []string) {
	t.Helper()
	source := os.DirFS(repository)
	err := fs.WalkDir(source, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		in := name == "." || inContext(patterns, name)
		if entry.IsDir() && !in { // .dockerignore lets only top-level names back in
			return fs.SkipDir
		}
		if entry.IsDir() || !in {
			return nil
		}
		text, err := fs.ReadFile(source, name)
		if err != nil {
			return err
		}
		if err := os.MkdirAll(filepath.Join(to, path.Dir(name)), 0o700); err != nil {
			return err
		}
		return os.WriteFile(filepath.Join(to, name), text, 0o600)
	})
	if err != nil {
		t.Fatal(err)
	}
}
