//go:build e2e

package e2e

import (
	"bytes"
	"context"
	"fmt"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"k8s.io/client-go/kubernetes"

	"paxos/client"
	"paxos/test/support/history"
)

// testEnv is the kind cluster that all drills (test scenarios) share, with the current drill's testing.T.
type testEnv struct {
	t      *testing.T
	kube   *kubernetes.Clientset
	client *client.Client
	// history has the outcomes of all drills' writes since the data was last wiped, so that a later drill cannot lose
	// an old value unnoticed.
	history *history.History
	// scratch is a directory for the files that the commands of drillDocumentedCommands create. It is removed after
	// that drill.
	scratch string
	// releases is a directory for the releases that drills build.
	releases string
}

func (w *testEnv) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

// within waits until ok returns true, and logs how long that took beside bound, the expected maximum. It fails only at
// five times the bound, so that a slow host passes.
func (w *testEnv) within(bound time.Duration, what string, ok func() bool) time.Duration {
	w.t.Helper()
	return w.withinSince(time.Now(), bound, what, ok)
}

// withinSince is within, counted from an earlier moment.
func (w *testEnv) withinSince(began time.Time, bound time.Duration, what string, ok func() bool) time.Duration {
	w.t.Helper()
	for ; !ok(); time.Sleep(50 * time.Millisecond) {
		if time.Since(began) > 5*bound {
			w.t.Fatalf("%s: not within %v, five times the bound", what, 5*bound)
		}
	}
	took := time.Since(began).Round(10 * time.Millisecond)
	if took > 5*bound {
		w.t.Fatalf("%s: %v, more than five times the bound of %v", what, took, bound)
	}
	w.t.Logf("%s: bound %v: %v", what, bound, took)
	return took
}

// commandResult is a program's output and exit code.
type commandResult struct {
	line           string
	stdout, stderr string
	exit           int
	took           time.Duration
}

// String returns the command, its exit code and its output.
func (p commandResult) String() string {
	return fmt.Sprintf("%s: exit code %d after %v\nstdout:\n%s\nstderr:\n%s", p.line, p.exit,
		p.took.Round(time.Millisecond), p.stdout, p.stderr)
}

// output returns the output of both streams.
func (p commandResult) output() string { return p.stdout + p.stderr }

// run runs a program in the module's root; input is its stdin. After limit it terminates the program and its children,
// and the exit code is then -1.
func (w *testEnv) run(limit time.Duration, input string, args ...string) commandResult {
	w.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	c := exec.CommandContext(ctx, args[0], args[1:]...)
	var stdout, stderr bytes.Buffer
	c.Dir, c.Stdin, c.Stdout, c.Stderr = root, strings.NewReader(input), &stdout, &stderr
	c.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	c.Cancel = func() error { return syscall.Kill(-c.Process.Pid, syscall.SIGTERM) }
	c.WaitDelay = 5 * time.Second
	began := time.Now()
	err := c.Run()
	if c.ProcessState == nil {
		w.t.Fatalf("%s: %v", strings.Join(args, " "), err)
	}
	return commandResult{strings.Join(args, " "), stdout.String(), stderr.String(), c.ProcessState.ExitCode(),
		time.Since(began)}
}

// mustRun is like run, for a program that must succeed.
func (w *testEnv) mustRun(limit time.Duration, args ...string) commandResult {
	w.t.Helper()
	p := w.run(limit, "", args...)
	if p.exit != 0 {
		w.t.Fatalf("the command failed: %v", p)
	}
	return p
}

// kubectlLimit is for one call of kubectl.
const kubectlLimit = 60 * time.Second

// tryKubectl runs kubectl in this cluster and namespace. It may fail.
func (w *testEnv) tryKubectl(args ...string) commandResult {
	w.t.Helper()
	return w.run(kubectlLimit, "", append([]string{"kubectl", "--context", kubectx, "--namespace", namespace},
		args...)...)
}

func (w *testEnv) kubectl(args ...string) commandResult {
	w.t.Helper()
	p := w.tryKubectl(args...)
	if p.exit != 0 {
		w.t.Fatalf("the command failed: %v", p)
	}
	return p
}

// paxosctl runs a command of paxosctl against the cluster from outside, as a user does.
func (w *testEnv) paxosctl(args ...string) commandResult {
	w.t.Helper()
	return w.run(kubectlLimit, "", append([]string{paxosctlPath(w.t), "--kube", "--context", kubectx}, args...)...)
}
