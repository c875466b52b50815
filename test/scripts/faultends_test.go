//go:build release

package scripts

import (
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
)

// scripts/fault-test.sh runs drills: it injects a fault into a Kubernetes cluster, for example by scaling acceptors to
// zero, and then repairs it. The script must scale the acceptors up again even if its terminal is closed, or the reader
// of its output exits. An exit code of 128+n means that signal n ended it.
func TestFaultTestRepairsTheClusterWithoutATerminal(t *testing.T) {
	t.Parallel()
	// A child inherits ignored signals, so under nohup the script would never get SIGHUP. Handling the signal here
	// prevents that.
	hangups := make(chan os.Signal, 1)
	signal.Notify(hangups, syscall.SIGHUP)
	defer signal.Stop(hangups)
	for _, end := range []struct {
		name    string
		codes   []int
		signals []os.Signal
	}{
		{"the reader ends", []int{141}, nil},
		// The code depends on what bash notices first: SIGHUP, or the closed pipe.
		{"the terminal is closed", []int{129, 141}, []os.Signal{syscall.SIGHUP, syscall.SIGHUP}},
		{"another Ctrl-C while it is put back", []int{130}, []os.Signal{syscall.SIGINT, syscall.SIGINT}},
	} {
		t.Run(end.name, func(t *testing.T) {
			k := newFakeKubernetes(t, newPrivateCluster(t))
			cmd := script{name: "fault-test.sh", env: k.env()}.command(t, "--seconds", "25", "--writers", "2", "quorum")
			r, w, err := os.Pipe()
			if err != nil {
				t.Fatal(err)
			}
			cmd.Stdout, cmd.Stderr = w, w
			if err := cmd.Start(); err != nil {
				t.Fatal(err)
			}
			_ = w.Close()
			defer func() { // the script's writers run until it is reaped
				_ = cmd.Process.Kill()
				_ = cmd.Wait()
			}()
			k.awaitCall(t, " scale --replicas=0")
			for i, s := range end.signals {
				if i > 0 {
					k.awaitCall(t, " scale --replicas=1")
				}
				if err := cmd.Process.Signal(s); err != nil {
					t.Error(err)
				}
				if s == syscall.SIGHUP {
					_ = r.Close()
				}
			}
			if len(end.signals) == 0 {
				_ = r.Close()
			}
			_ = cmd.Wait()
			_ = r.Close()
			if !slices.Contains(end.codes, cmd.ProcessState.ExitCode()) {
				t.Errorf("%v, want an exit code of %d", cmd.ProcessState, end.codes)
			}
			for name, zero := range k.scaledToZero {
				if zero {
					t.Errorf("%s was left at zero", name)
				}
			}
			k.checkKubectlExited(t)
		})
	}
}

// awaitCall waits until kubectl was called with arguments that match the pattern.
func (k *fakeKubernetes) awaitCall(t *testing.T, pattern string) {
	t.Helper()
	for deadline := time.Now().Add(scriptTimeout); !k.wasCalled(t, pattern); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("kubectl %s was not called within %v", pattern, scriptTimeout)
		}
	}
}

// The script retries scaling a node up until it exits. With --keep it saves the findings of its drills, and --check
// evaluates them again.
func TestFaultTestRetriesScalingAndKeepsItsResults(t *testing.T) {
	t.Parallel()
	c := newPrivateCluster(t)
	k := newFakeKubernetes(t, c)
	k.scaleUpFailures["acceptor1"] = 3
	dir := filepath.Join(t.TempDir(), "kept")
	s := script{name: "fault-test.sh", env: k.env()}
	s.run(t, "--seconds", "1", "--writers", "2", "--keep", dir, "acceptor").want(t, 1,
		"acceptor1 could not be scaled back", "acceptor: FAILED in ",
		"VERDICT: FAIL: 0 things are wrong with the history, 2 with the drills")
	if k.scaledToZero["acceptor1"] || k.scaleUpFailures["acceptor1"] != 0 {
		t.Error("acceptor1 was left at zero")
	}
	awaitLeader(t, c)
	check := s.run(t, "--check", dir)
	check.want(t, 1, "  acceptor: FAILED: kubectl refused", "  -: FAILED: not everything could be scaled back",
		"VERDICT: FAIL: 0 things are wrong with the history, 2 with the drills")
	k.checkKubectlExited(t)
}

// The script must ask for confirmation before it breaks a cluster that may be somebody else's.
func TestFaultTestAsksBeforeItBreaksAForeignCluster(t *testing.T) {
	t.Parallel()
	c := newPrivateCluster(t)
	k := newFakeKubernetes(t, c)
	k.contextName = "prod"
	s := script{name: "fault-test.sh", env: k.env("PAXOS_CONTEXT=prod")}
	s.run(t, "leader").want(t, 2, "prod is not a local kind or minikube cluster", "--yes")
	if _, err := exec.LookPath("script"); err == nil {
		path, err := filepath.Abs(filepath.Join(scriptsDir, s.name))
		if err != nil {
			t.Fatal(err)
		}
		for answer, code := range map[string]int{"n\n": 5, "\n": 5, "sim\n": 5, "\x04": 5, "y\n": 0} {
			cmd := s.command(t)
			interactive := exec.CommandContext(t.Context(), "script", "-qec",
				path+" --seconds 1 --writers 2 leader", "/dev/null")
			interactive.Env, interactive.Dir, interactive.Stdin = cmd.Env, cmd.Dir, strings.NewReader(answer)
			out, _ := interactive.CombinedOutput()
			if got := interactive.ProcessState.ExitCode(); got != code ||
				!strings.Contains(string(out), "namespace paxos of the context prod") ||
				strings.Contains(string(out), "Nothing was broken.") == (code == 0) {
				t.Errorf("%q: exit code %d, want %d: %s", answer, got, code, out)
			}
			if code != 0 && k.wasCalled(t, "delete pod") {
				t.Fatalf("%q: something was broken", answer)
			}
			k.calls = nil
		}
	}
	if k.wasCalled(t, " scale ") {
		t.Error("something was scaled")
	}
	s.run(t, "--yes", "--seconds", "1", "--writers", "2", "leader").want(t, 0, "VERDICT: PASS")
	k.checkKubectlExited(t)
}
