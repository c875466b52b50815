//go:build full

package scripts

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"paxos/test/support/testutil"
)

// TestBatsWithStubs runs the scripts' bats tests that need no cluster.
func TestBatsWithStubs(t *testing.T) {
	t.Parallel()
	tool, err := exec.LookPath("bats")
	if err != nil {
		t.Skip("bats is not installed")
	}
	testutil.DependOn(t, "../../scripts", "../../k8s", "../../.ci")
	files, err := filepath.Glob("../../scripts/test/*.bats")
	if err != nil || len(files) == 0 {
		t.Fatalf("there are no tests (%v)", err)
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		if bytes.Contains(text, []byte("need_nodes")) {
			continue // TestBats runs it with a cluster
		}
		t.Run(strings.TrimSuffix(filepath.Base(file), ".bats"), func(t *testing.T) {
			t.Parallel()
			if out, err := exec.Command(tool, file).CombinedOutput(); err != nil || bytes.Contains(out, []byte("# skip")) {
				t.Errorf("%v\n%s", err, out)
			}
		})
	}
}
