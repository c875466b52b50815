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

// offered finds the command line in a hint, as a user would copy it.
var offered = regexp.MustCompile(`paxosctl [^;#\n]+`)

// paste runs the first command line that a failure suggests, unchanged, in a shell. It reports false if there is none.
func (m *machine) paste(failed result) (did string, ok bool) {
	m.t.Helper()
	lines := strings.Split(strings.TrimSpace(failed.err), "\n")
	line := offered.FindString(lines[len(lines)-1])
	if line == "" {
		return "", false
	}
	self, err := os.Executable()
	if err != nil {
		m.t.Fatal(err)
	}
	cmd := exec.Command("sh", "-c", `paxosctl() { "$SELF" "$@"; }; `+line)
	cmd.Env, cmd.Dir = append(os.Environ(), "BE_PAXOSCTL=1", "SELF="+self), m.dir
	out, err := cmd.CombinedOutput()
	if err != nil {
		m.t.Errorf("%s: %v\n%s", line, err, out)
	}
	return line, true
}

// The test breaks a cluster in several ways, and follows a command's hints until the command succeeds. That may take
// one hint for each role, and one for paused nodes.
func TestFollowingHintsRepairsTheCluster(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	m.dir = filepath.Join(m.dir, "it's mine")
	if err := os.Mkdir(m.dir, 0o755); err != nil {
		t.Fatal(err)
	}
	m.up()
	for _, trouble := range []string{
		"down",
		"kill learner1 learner2",
		"pause learner1 learner2",
		"stop client1 client2",
		"kill acceptor1 acceptor3; pause proposer1 proposer2 proposer3; kill learner1 learner2 client1",
	} {
		for _, asks := range []string{"status", "explain"} {
			for words := range strings.SplitSeq(trouble, "; ") {
				m.must(ExitOK, append([]string{"local"}, strings.Fields(words)...)...)
			}
			m.until(ExitUnavailable, asks)
			var did []string
			for range 5 {
				got := m.run(asks)
				if got.code == ExitOK {
					break
				}
				line, ok := m.paste(got)
				if !ok {
					t.Errorf("%s, %s: it offers nothing: %v", trouble, asks, got)
					break
				}
				did = append(did, line)
			}
			t.Logf("%s, %s: %s", trouble, asks, strings.Join(did, "; "))
			m.until(ExitOK, asks)
			m.must(ExitOK, "put", "a", "b")
			m.must(ExitOK, "get", "a")
			m.must(ExitOK, "local", "resume")
			m.must(ExitOK, "local", "start")
		}
	}
	m.stopsAllTheSame()
}

// stopsAllTheSame checks that "local down" continues after Ctrl-C. Half a cluster is useless, and nodes that do not
// stop in time would be killed.
func (m *machine) stopsAllTheSame() {
	m.t.Helper()
	ctx, interrupt := context.WithCancel(m.t.Context())
	interrupt()
	got := run(ctx, nil, "local", "down", "--data", filepath.Join(m.dir, "data"))
	if got.code != ExitOK || !strings.Contains(got.err, "stopped; the data stays") {
		m.t.Errorf("down: %v", got)
	}
}
