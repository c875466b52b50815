//go:build full

package service_test

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"paxos/test/support/testutil"
)

// The four programs differ only in their role, so the test builds only the acceptor.
func TestProgramReportsUsageErrorsWithExitCodes(t *testing.T) {
	t.Parallel()
	testutil.DependOn(t, "../../cmd/acceptor")
	program, err := testutil.Builder{}.Build("paxos/cmd/acceptor", t.TempDir())
	testutil.Must(t, err)
	for name, c := range map[string]struct {
		args []string
		env  string
		code int
		want string
	}{
		"an unknown flag":       {[]string{"--nonsense"}, "", 2, "unknown flag: --nonsense"},
		"an argument":           {[]string{"now"}, "", 2, `"now" is not expected: a node takes flags only`},
		"no data directory":     {nil, "", 2, "--data is required"},
		"a wrong value":         {[]string{"--data", "x", "--tick", "2s"}, "", 2, "--tick: 2s is not between 1ms and 1s"},
		"a size with a unit":    {[]string{"--disk-limit-bytes", "10GB"}, "", 2, `-bytes="10GB": write a number`},
		"a unit in a variable":  {nil, "PAXOS_DISK_LIMIT_BYTES=10GB", 2, `_BYTES="10GB": write a number`},
		"no duration":           {[]string{"--data", "x", "--tick", "2"}, "", 2, "--tick"},
		"a wrong environment":   {[]string{"--data", "x"}, "PAXOS_TICK=soon", 2, `PAXOS_TICK="soon"`},
		"help":                  {[]string{"--help"}, "", 0, "(default 400ms)"},
		"a version":             {[]string{"--version"}, "", 0, "acceptor version"},
		"a directory in a file": {[]string{"--data", "/dev/null/x"}, "", 1, "data directory /dev/null/x"},
	} {
		cmd := exec.Command(program, c.args...)
		cmd.Env = append(os.Environ(), c.env)
		out, _ := cmd.CombinedOutput()
		if code := cmd.ProcessState.ExitCode(); code != c.code || !strings.Contains(string(out), c.want) {
			t.Errorf("%s: it exits with %d and says:\n%s", name, code, out)
		}
		if c.code == 2 && strings.Count(string(out), "\n") != 2 {
			t.Errorf("%s: not one sentence and a hint:\n%s", name, out)
		}
	}
}
