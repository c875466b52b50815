//go:build full

package browser

import (
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"

	"paxos/test/support/harness"
	"paxos/test/support/ports"
	"paxos/test/support/testutil"
)

const uiDir = "../../internal/page/ui"

func TestPageShowsEveryView(t *testing.T) { t.Parallel(); runJSTest(t, "views.test.js") }

// runJSTest runs one JavaScript test file with Node.js. It skips the test if a tool is missing.
func runJSTest(t *testing.T, file string, env ...string) {
	for _, program := range []string{"node", "chromium"} {
		if _, err := exec.LookPath(program); err != nil {
			t.Skip(err)
		}
	}
	if _, err := os.Stat(filepath.Join(uiDir, "node_modules")); err != nil {
		t.Skip("run npm ci in internal/page/ui first")
	}
	testutil.DependOn(t, filepath.Join(uiDir, "static"), filepath.Join(uiDir, "test"))
	offset, dir := ports.Offset(t), harness.Dir(t)
	cmd := exec.CommandContext(t.Context(), "node", "--test-reporter=spec", filepath.Join("test", file))
	cmd.Dir = uiDir
	cmd.Env = append(append(os.Environ(), env...), "PAXOSCTL="+harness.Program(t, dir), "PAXOS_TEST_DIR="+dir,
		"PAXOS_PORT_OFFSET="+strconv.Itoa(offset))
	out, err := cmd.CombinedOutput()
	t.Logf("%s", out)
	testutil.Must(t, err)
}
