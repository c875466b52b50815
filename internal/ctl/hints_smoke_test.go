//go:build release

package ctl

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// A sandbox (smoke_test.go) runs paxosctl as a real process against a local cluster of its own.

// hintCommand matches the command line in a hint, as a user would copy it.
var hintCommand = regexp.MustCompile(`paxosctl [^;#\n]+`)

// runHint runs the first command line that a failure suggests, unchanged, in a shell. It reports false if there is
// none.
func (sb *sandbox) runHint(failed cliResult) (command string, ok bool) {
	sb.t.Helper()
	lines := strings.Split(strings.TrimSpace(failed.stderr), "\n")
	line := hintCommand.FindString(lines[len(lines)-1])
	if line == "" {
		return "", false
	}
	self, err := os.Executable()
	if err != nil {
		sb.t.Fatal(err)
	}
	cmd := exec.Command("sh", "-c", `paxosctl() { "$SELF" "$@"; }; `+line)
	cmd.Env, cmd.Dir = append(os.Environ(), "BE_PAXOSCTL=1", "SELF="+self), sb.dir
	out, err := cmd.CombinedOutput()
	if err != nil {
		sb.t.Errorf("%s: %v\n%s", line, err, out)
	}
	return line, true
}

// The test breaks a cluster in several ways, and follows a command's hints until the command succeeds. That may take
// one hint for each role, and one for paused nodes.
func TestFollowingHintsRepairsTheCluster(t *testing.T) {
	t.Parallel()
	sb := newSandbox(t)
	sb.dir = filepath.Join(sb.dir, "it's mine")
	if err := os.Mkdir(sb.dir, 0o755); err != nil {
		t.Fatal(err)
	}
	sb.startCluster()
	for _, fault := range []string{
		"down",
		"kill learner1 learner2",
		"pause learner1 learner2",
		"stop client1 client2",
		"kill acceptor1 acceptor3; pause proposer1 proposer2 proposer3; kill learner1 learner2 client1",
	} {
		for _, command := range []string{"status", "explain"} {
			for words := range strings.SplitSeq(fault, "; ") {
				sb.mustRun(ExitOK, append([]string{"local"}, strings.Fields(words)...)...)
			}
			sb.runUntil(ExitUnavailable, command)
			var followed []string
			for range 5 {
				got := sb.run(command)
				if got.code == ExitOK {
					break
				}
				line, ok := sb.runHint(got)
				if !ok {
					t.Errorf("%s, %s: the hint has no command: %v", fault, command, got)
					break
				}
				followed = append(followed, line)
			}
			t.Logf("%s, %s: %s", fault, command, strings.Join(followed, "; "))
			sb.runUntil(ExitOK, command)
			sb.mustRun(ExitOK, "put", "a", "b")
			sb.mustRun(ExitOK, "get", "a")
			sb.mustRun(ExitOK, "local", "resume")
			sb.mustRun(ExitOK, "local", "start")
		}
	}
	sb.checkDownIgnoresInterrupt()
}

// checkDownIgnoresInterrupt checks that "local down" continues after Ctrl-C. Half a cluster is useless, and nodes that
// do not stop in time would be killed.
func (sb *sandbox) checkDownIgnoresInterrupt() {
	sb.t.Helper()
	ctx, interrupt := context.WithCancel(sb.t.Context())
	interrupt()
	got := run(ctx, nil, "local", "down", "--data", filepath.Join(sb.dir, "data"))
	if got.code != ExitOK || !strings.Contains(got.stderr, "stopped; the data stays") {
		sb.t.Errorf("down: %v", got)
	}
}
