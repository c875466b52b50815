//go:build full

package mutants

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// A mutant (a planted bug) that no simulation can detect names a Go test instead. The mutant is caught if that test
// passes without the bug and fails with it.
func TestNamedTestJudgesAMutantThatNoSimulationSees(t *testing.T) {
	root := fakeRepository(t)
	write := func(name, text string) string {
		path := filepath.Join(root, name)
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
		return path
	}
	product := write("it.go", "package small\n\nfunc It() int { return 1 }\n")
	write("it_test.go", "package small\n\nimport \"testing\"\n\nfunc TestIt(t *testing.T) {\n\tif It() != 1 {\n\t\tt.Error()\n\t}\n}\n\nfunc TestNever(t *testing.T) { t.Error() }\n")
	overlay := func(text string) string {
		return write("overlay.json", `{"Replace":{"`+product+`":"`+write("bug.txt", text)+`"}}`)
	}
	for name, c := range map[string]struct {
		source, test, wantErr string
		caught                bool
	}{
		"a bug is caught":            {"package small\n\nfunc It() int { return 2 }\n", ". TestIt", "", true},
		"a harmless change survives": {"package small\n\nfunc It() int { return 2 - 1 }\n", ". TestIt", "", false},
		"a build error":              {"package small\n", ". TestIt", "did not run", false},
		"a missing test":             {"package small\n", ". TestOther", "did not run", false},
		"a test that always fails":   {"package small\n", ". TestNever", "without a bug", false},
	} {
		v, err := judgeByTest(t.Context(), root, overlay(c.source), c.test)
		if v.Caught() != c.caught || (err == nil) != (c.wantErr == "") ||
			err != nil && !strings.Contains(err.Error(), c.wantErr) {
			t.Errorf("%s: verdict %+v, error %v; want caught = %v, error %q", name, v, err, c.caught, c.wantErr)
		}
	}
}
