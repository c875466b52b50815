//go:build release

package scripts

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"paxos/paxos"
)

// TestFaultTest runs scripts/fault-test.sh against a fake Kubernetes. The script runs drills: each injects one fault,
// such as scaling an acceptor to zero, while writers run. The test then removes an acknowledged write from the saved
// results, and --check must detect that.
func TestFaultTest(t *testing.T) {
	t.Parallel()
	c := newPrivateCluster(t)
	k := newFakeKubernetes(t, c)
	dir := filepath.Join(t.TempDir(), "kept")
	s := script{name: "fault-test.sh", env: k.env()}
	got := s.run(t, "--seconds", "1", "--keep", dir)
	t.Log(got.out)
	got.want(t, 0, "acceptor: ok in ", "quorum: ok in ", "acceptors: ok in ", "all: ok in ", "leader: ok in ",
		"longest pause without a successful write",
		"recovered: a write succeeds", "VERDICT: PASS: ")
	// A busy machine is slow, so the script reports an exceeded time bound, but does not fail.
	for _, bound := range []string{`takes part again, .* 10 s`, `is answered with HTTP status 50[34] \(.+\): .* 2 s`,
		`a new leader, proposer\d: .* 3 s`, `after the pods were ready: .* 10 s`} {
		if !regexp.MustCompile(bound).MatchString(got.out) {
			t.Errorf("the output has no time bound that matches %s", bound)
		}
	}
	k.checkKubectlExited(t)
	if len(k.scaledToZero) == 0 {
		t.Error("nothing was scaled")
	}
	for name, zero := range k.scaledToZero {
		if zero {
			t.Errorf("%s was left at zero", name)
		}
	}
	again := s.run(t, "--check", dir)
	again.want(t, 0, "VERDICT: PASS: ")
	s.run(t, "--check", dir, "--lang", "pt").want(t, 0, "VERDICT: PASS: ", "escritas confirmadas")
	s.run(t, "--keep", dir).want(t, 2, "holds an earlier run")
	// Edit the results as a user would: remove one line from one learner's log.
	history := readLines(t, filepath.Join(dir, "history"))
	acknowledged := regexp.MustCompile(`^1\t(fault-[0-9a-f]+-1-[0-9]+)\t.*\tapplied\t`)
	var value string
	for _, line := range history {
		if m := acknowledged.FindStringSubmatch(line); m != nil {
			value = m[1]
		}
	}
	log := filepath.Join(dir, "log.learner2")
	var kept []string
	for _, line := range readLines(t, log) {
		if !strings.HasSuffix(line, "\t"+value) {
			kept = append(kept, line)
		}
	}
	if err := os.WriteFile(log, []byte(strings.Join(kept, "\n")+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	s.run(t, "--check", dir).want(t, 1, "LOST: "+value, "LEARNERS DIFFER", "VERDICT: FAIL: ")
}

func readLines(t *testing.T, name string) []string {
	t.Helper()
	b, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return strings.Split(strings.TrimSpace(string(b)), "\n")
}

// The script must detect each violation that the fake Kubernetes causes during a drill.
func TestFaultTestSeesFaults(t *testing.T) {
	t.Parallel()
	c := newPrivateCluster(t)
	k := newFakeKubernetes(t, c)
	s := script{name: "fault-test.sh", env: k.env()}
	// Scaling acceptor1 down also stops acceptor2, so the drill that removes one acceptor loses the quorum.
	k.linkedNodes = map[paxos.NodeID]paxos.NodeID{"acceptor1": "acceptor2"}
	got := s.run(t, "--seconds", "2", "--writers", "2", "acceptor")
	got.want(t, 1, " writes did not succeed", "acceptor: FAILED in ",
		"VERDICT: FAIL: 0 things are wrong with the history, 1 with the drills")
	// Now nodes keep running when scaled to zero, so writes succeed during the quorum drill. Pods also restart.
	k.linkedNodes, k.restartsPods = nil, true
	k.ignoresScaling = true
	s.run(t, "--seconds", "1", "--writers", "2", "quorum").want(t, 1, "acknowledged without a quorum", "was restarted",
		"quorum: FAILED in ", "VERDICT: FAIL: 0 things")
	k.checkKubectlExited(t)
}

// The script refuses to break a cluster that is already degraded. It repairs a cluster that a drill has broken, however
// the script ends.
func TestFaultTestRefuses(t *testing.T) {
	t.Parallel()
	c := newPrivateCluster(t)
	k := newFakeKubernetes(t, c)
	s := script{name: "fault-test.sh", env: k.env()}
	s.run(t, "--help").want(t, 0, "VERDICT: FAIL")
	for _, bad := range [][]string{{"nonsense"}, {"--seconds", "x"}, {"--writers", "0"}, {"--keep", ""},
		{"--check", "/nonexistent"}, {"--what"}} {
		s.run(t, bad...).want(t, 2)
	}
	s.run(t, "--context", "nowhere").want(t, 5, "nowhere")
	s.run(t, "--check", t.TempDir()).want(t, 1, "cannot check", "VERDICT: FAIL")
	k.scaledToZero["learner1"] = true
	s.run(t).want(t, 5, "Nothing was broken", "learner1: its Deployment has 0 replicas")
	k.scaledToZero["learner1"] = false
	if k.wasCalled(t, "scale") {
		t.Error("something was scaled")
	}
	awaitLeader(t, c)
	cmd := s.command(t, "--seconds", "25", "--writers", "2", "acceptor")
	var out strings.Builder
	cmd.Stdout, cmd.Stderr = &out, &out
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	k.awaitCall(t, "scale --replicas=0")
	if err := cmd.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	err := cmd.Wait()
	if exit, ok := err.(*exec.ExitError); !ok || exit.ExitCode() != 143 {
		t.Errorf("%v: %s", err, out.String())
	}
	if !k.wasCalled(t, "scale --replicas=1 deployment/acceptor1") || k.scaledToZero["acceptor1"] {
		t.Errorf("acceptor1 was not scaled up again: %s", out.String())
	}
	k.checkKubectlExited(t)
}
