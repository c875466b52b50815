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

// output runs a program that must succeed.
func output(t testing.TB, program string, args ...string) string {
	t.Helper()
	var complaints bytes.Buffer
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Stderr = &complaints
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s %s: %v\n%s%s", program, strings.Join(args, " "), err, out, &complaints)
	}
	return string(out)
}

var mainPackages = map[string]string{
	"etcd":    "go.etcd.io/etcd/server/v3",
	"etcdctl": "go.etcd.io/etcd/etcdctl/v3",
	"etcdutl": "go.etcd.io/etcd/etcdutl/v3",
}

// built has the paths of the programs that are up to date. A test builds its programs before it calls t.Parallel.
var built = map[string]string{}

// program builds paxosctl or one of mainPackages, once, and returns its path.
func program(t testing.TB, name string) string {
	t.Helper()
	switch dir := cacheDir(t, "bin"); {
	case built[name] != "":
	case name == "paxosctl":
		built[name] = harness.Program(t, dir, "-C", "../..") // with the libraries of its own go.mod
	default:
		output(t, "go", "build", noDebugInfo, "-o", filepath.Join(dir, name), mainPackages[name])
		built[name] = filepath.Join(dir, name)
	}
	return built[name]
}

// module is a third-party module with tests.
type module struct {
	path    string
	name    string   // of its directory in testdata, whose files replace its own
	removed []string // patterns of files that do not compile beside these
	edits   []string // pairs of texts: in the tests at its top, the second replaces the first
	// dropped is a replace directive of its own go.mod. If it is set, the module is built with that file, not ours.
	dropped string
}

// prepare copies the module into the cache, with our files. It returns the copy, and a go.mod that uses it, because the
// go command allows no overlay for a file in the module cache.
func (m module) prepare(t *testing.T) (dir, modFile string) {
	t.Helper()
	var source struct{ Dir, Version string }
	testutil.Must(t, json.Unmarshal([]byte(output(t, "go", "mod", "download", "-json", m.path)), &source))
	home := cacheDir(t, m.name+"-"+source.Version)
	dir, modFile = filepath.Join(home, "module"), filepath.Join(home, "go.mod")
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
	if m.dropped != "" {
		output(t, "go", "mod", "edit", "-C", dir, "-dropreplace", m.dropped)
		return dir, ""
	}
	sums := append(readFile(t, "go.sum"), readFile(t, filepath.Join(dir, "go.sum"))...)
	testutil.Must(t, os.WriteFile(modFile, readFile(t, "go.mod"), 0o644),
		os.WriteFile(filepath.Join(home, "go.sum"), sums, 0o644))
	output(t, "go", "mod", "edit", "-replace", m.path+"="+dir, modFile)
	return dir, modFile
}

func readFile(t testing.TB, path string) []byte {
	t.Helper()
	content, err := os.ReadFile(path)
	testutil.Must(t, err)
	return content
}
