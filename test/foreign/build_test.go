package foreign

import (
	"bytes"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"paxos/test/support/harness"
	"paxos/test/support/testutil"
)

// noDebugInfo is a build flag that halves the time of linking, and recompiles nothing.
const noDebugInfo = "-ldflags=-w"

// cacheDir returns a directory that outlives the tests, so that programs are built only once.
func cacheDir(t testing.TB, name string) string {
	t.Helper()
	dir, err := os.UserCacheDir()
	dir = filepath.Join(dir, "paxos-foreign", name)
	testutil.Must(t, err, os.MkdirAll(dir, 0o755))
	return dir
}

// mustOutput runs a program and returns its standard output. The test fails if the program does.
func mustOutput(t testing.TB, program string, args ...string) string {
	t.Helper()
	var stderr bytes.Buffer
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s %s: %v\n%s%s", program, strings.Join(args, " "), err, out, &stderr)
	}
	return string(out)
}

// mainPackages maps etcd's programs to their import paths.
var mainPackages = map[string]string{
	"etcd":    "go.etcd.io/etcd/server/v3",
	"etcdctl": "go.etcd.io/etcd/etcdctl/v3",
	"etcdutl": "go.etcd.io/etcd/etcdutl/v3",
}

// builtPrograms maps the programs that this run has built to their paths. It has no lock, so a test must build its
// programs before it calls t.Parallel.
var builtPrograms = map[string]string{}

// buildProgram builds paxosctl or one of mainPackages, once, and returns its path.
func buildProgram(t testing.TB, name string) string {
	t.Helper()
	switch dir := cacheDir(t, "bin"); {
	case builtPrograms[name] != "":
	case name == "paxosctl":
		builtPrograms[name] = harness.Program(t, dir, "-C", "../..") // with the libraries of its own go.mod
	default:
		mustOutput(t, "go", "build", noDebugInfo, "-o", filepath.Join(dir, name), mainPackages[name])
		builtPrograms[name] = filepath.Join(dir, name)
	}
	return builtPrograms[name]
}

// module is a third-party module with tests.
type module struct {
	path    string
	name    string   // the directory in testdata whose files replace the module's own
	removed []string // patterns of the module's files that do not compile with the replacements
	edits   []string // old and new strings, in pairs, to replace in the module's top-level tests
	// dropReplace names a replace directive to remove from the module's go.mod. If it is set, the module is built with
	// its own go.mod instead of ours.
	dropReplace string
}

// prepare copies the module into the cache and adds our files from testdata. It returns the copy's directory and a
// go.mod that uses the copy. A copy is needed because the go command allows no overlay for a file in the module cache.
func (m module) prepare(t *testing.T) (dir, modFile string) {
	t.Helper()
	var source struct{ Dir, Version string }
	testutil.Must(t, json.Unmarshal([]byte(mustOutput(t, "go", "mod", "download", "-json", m.path)), &source))
	moduleCache := cacheDir(t, m.name+"-"+source.Version)
	dir, modFile = filepath.Join(moduleCache, "module"), filepath.Join(moduleCache, "go.mod")
	if _, err := os.Stat(dir); errors.Is(err, fs.ErrNotExist) {
		partial := dir + ".partial"
		testutil.Must(t, os.RemoveAll(partial), os.CopyFS(partial, os.DirFS(source.Dir)), os.Rename(partial, dir))
	}
	eachFile := func(pattern string, do func(name string) error) {
		names, err := filepath.Glob(filepath.Join(dir, pattern))
		for testutil.Must(t, err); len(names) > 0; names = names[1:] {
			testutil.Must(t, do(names[0]))
		}
	}
	for _, pattern := range m.removed {
		eachFile(pattern, os.Remove)
	}
	eachFile("*_test.go", func(name string) error {
		return os.WriteFile(name, []byte(strings.NewReplacer(m.edits...).Replace(string(readFile(t, name)))), 0o644)
	})
	ours := filepath.Join("testdata", m.name)
	testutil.Must(t, fs.WalkDir(os.DirFS(ours), ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		return os.WriteFile(filepath.Join(dir, name), readFile(t, filepath.Join(ours, name)), 0o644)
	}))
	if m.dropReplace != "" {
		mustOutput(t, "go", "mod", "edit", "-C", dir, "-dropreplace", m.dropReplace)
		return dir, ""
	}
	sums := append(readFile(t, "go.sum"), readFile(t, filepath.Join(dir, "go.sum"))...)
	testutil.Must(t, os.WriteFile(modFile, readFile(t, "go.mod"), 0o644),
		os.WriteFile(filepath.Join(moduleCache, "go.sum"), sums, 0o644))
	mustOutput(t, "go", "mod", "edit", "-replace", m.path+"="+dir, modFile)
	return dir, modFile
}

func readFile(t testing.TB, path string) []byte {
	t.Helper()
	content, err := os.ReadFile(path)
	testutil.Must(t, err)
	return content
}
