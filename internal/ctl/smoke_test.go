//go:build full

package ctl

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"paxos/client"
	"paxos/internal/cluster/diagnose"
	"paxos/internal/cluster/local"
	localcmd "paxos/internal/ctl/local"
	"paxos/test/support/ports"
	"paxos/test/support/testutil"
)

// sandbox runs paxosctl as separate processes against a local cluster, in a directory and on ports of its own.
type sandbox struct {
	t          *testing.T
	dir        string
	portOffset string
}

// command returns a paxosctl process that is not started yet, and the buffers of its standard output and error.
func (sb *sandbox) command(args ...string) (*exec.Cmd, *bytes.Buffer, *bytes.Buffer) {
	self, err := os.Executable()
	if err != nil {
		sb.t.Fatal(err)
	}
	cmd := exec.Command(self, args...)
	cmd.Env = append(os.Environ(), "BE_PAXOSCTL=1", "PAXOS_ENDPOINTS=127.0.0.1:1", "XDG_CONFIG_HOME="+sb.dir)
	var out, errs bytes.Buffer
	cmd.Stdout, cmd.Stderr, cmd.Dir = &out, &errs, sb.dir
	return cmd, &out, &errs
}

// run runs a command line with --data set to the sandbox's cluster.
func (sb *sandbox) run(args ...string) cliResult {
	sb.t.Helper()
	end := len(args)
	if dash := slices.Index(args, "--"); dash >= 0 {
		end = dash
	}
	cmd, out, errs := sb.command(slices.Insert(slices.Clone(args), end, "--data", filepath.Join(sb.dir, "data"))...)
	_ = cmd.Run()
	return cliResult{cmd.ProcessState.ExitCode(), out.String(), errs.String()}
}

// mustRun runs a command line, and fails the test unless it exits with code.
func (sb *sandbox) mustRun(code int, args ...string) cliResult {
	sb.t.Helper()
	got := sb.run(args...)
	if got.code != code {
		sb.t.Fatalf("paxosctl %s: want exit code %d, got %v", strings.Join(args, " "), code, got)
	}
	return got
}

// runUntil repeats a command line until it exits with code.
func (sb *sandbox) runUntil(code int, args ...string) {
	sb.t.Helper()
	var got cliResult
	for deadline := time.Now().Add(20 * time.Second); time.Now().Before(deadline); time.Sleep(50 * time.Millisecond) {
		if got = sb.run(args...); got.code == code {
			return
		}
	}
	sb.t.Fatalf("paxosctl %s: want exit code %d in the end, got %v", strings.Join(args, " "), code, got)
}

// startCluster starts the cluster in the background.
func (sb *sandbox) startCluster() {
	sb.t.Helper()
	got := sb.mustRun(ExitOK, "local", "up", "--detach", "-o", "json", "--port-offset", sb.portOffset,
		"--allow-unsafe-filesystem")
	var list []localcmd.NodeRow
	if err := json.Unmarshal([]byte(got.stdout), &list); err != nil || len(list) != 10 {
		sb.t.Fatalf("%v: %v", err, got)
	}
	leads := 0
	for _, n := range list {
		if n.Process != local.Running || n.Health != "ok" {
			sb.t.Errorf("%+v", n)
		}
		if n.Leads {
			leads++
		}
	}
	if leads != 1 || !strings.Contains(got.stderr, "Next:") {
		sb.t.Errorf("%d nodes lead, want 1 and a next step: %v", leads, got)
	}
}

func newSandbox(t *testing.T) *sandbox {
	t.Helper()
	sb := &sandbox{t, t.TempDir(), strconv.Itoa(ports.Offset(t))}
	t.Cleanup(sb.killAll)
	return sb
}

// killAll kills all nodes of the sandbox's cluster.
func (sb *sandbox) killAll() {
	if c, err := sb.cluster(); err == nil {
		_ = c.Kill()
	}
}

// cluster returns the sandbox's local cluster, or an error if there is none.
func (sb *sandbox) cluster() (*local.Cluster, error) {
	opts, found, err := local.LoadOptions(filepath.Join(sb.dir, "data"))
	if err != nil || !found {
		return nil, errors.Join(err, fs.ErrNotExist)
	}
	return local.New(opts)
}

func TestALocalClusterFromUpToDown(t *testing.T) {
	t.Parallel()
	sb := newSandbox(t)
	sb.mustRun(ExitNotFound, "local", "status")
	sb.mustRun(ExitNotFound, "send", "too early")
	sb.startCluster()
	var sent client.Sent
	got := sb.mustRun(ExitOK, "send", "teste123", "--key", "k", "-o", "json")
	if err := json.Unmarshal([]byte(got.stdout), &sent); err != nil || sent.Slot == 0 || sent.Status != "applied" {
		t.Errorf("%v: %v", err, got)
	}
	sb.mustRun(ExitConflict, "send", "another", "--key", "k")
	sb.mustRun(ExitConflict, "burn", "k")
	sb.mustRun(ExitOK, "outcome", fmt.Sprintf("%v/%d", sent.Session, sent.Sequence))
	sb.mustRun(ExitNotFound, "outcome", "a/b")
	// Only the latest events are kept, and the following steps produce many.
	if got := sb.mustRun(ExitOK, "logs", "--kind", "elected"); !strings.Contains(got.stdout, "elected") {
		t.Errorf("unexpected result: %v", got)
	}
	sb.checkStoreCommands()
	sb.checkExportImport()
	sb.checkBackupIsCurrent()
	for args, want := range map[string]string{
		"read": "teste123", "leader": "127.0.0.1:", "members": "acceptor3", "status": "leads with ballot", "init": "before", "explain": "writes: yes, through proposer", "audit": "objections: none",
		"local status": "leads", "local up": "leads",
	} {
		if got := sb.mustRun(ExitOK, strings.Fields(args)...); !strings.Contains(got.stdout, want) {
			t.Errorf("%s: %q is missing: %v", args, want, got)
		}
	}
	sb.mustRun(ExitOK, "local", "kill", "acceptor1", "acceptor2")
	sb.mustRun(ExitConflict, "local", "pause", "acceptor1")
	sb.mustRun(ExitNotFound, "local", "kill", "acceptor9")
	sb.runUntil(ExitUnavailable, "send", "too few")
	sb.runUntil(ExitUnavailable, "status")
	sb.checkExplain()
	sb.mustRun(ExitOK, "local", "start", "acceptor1")
	sb.runUntil(ExitOK, "send", "enough again", "--key", "again")
	sb.mustRun(ExitOK, "local", "pause", "proposer1", "learner1")
	sb.checkPausedNodesReported()
	sb.mustRun(ExitConflict, "local", "up", "--port-offset", "1")
	sb.mustRun(ExitConflict, "local", "up", "--", "--log-level", "debug")
	sb.mustRun(ExitUsage, "local", "up", "--", "--id", "x")
	if got := sb.mustRun(ExitOK, "local", "resume"); strings.Contains(got.stdout, "acceptor1") ||
		!strings.Contains(got.stdout, "learner1") {
		t.Errorf("resume must list only the paused nodes: %v", got)
	}
	if got := sb.mustRun(ExitOK, "local", "resume"); !strings.Contains(got.stderr, "no node is paused") {
		t.Errorf("nothing to resume: %v", got)
	}
	sb.checkPortsAreTaken()
	sb.mustRun(ExitOK, "local", "stop", "client1", "client2")
	if got := sb.mustRun(ExitUnavailable, "read"); !strings.Contains(got.stderr, "client1 client2") ||
		strings.Count(got.stderr, "refused") != 2 {
		t.Errorf("read without a client service: %v", got)
	}
	sb.mustRun(ExitOK, "local", "down")
	sb.mustRun(ExitOK, "local", "down")
	if got := sb.mustRun(ExitUnavailable, "send", "too late"); !strings.Contains(got.stderr, "paxosctl local start") ||
		strings.Contains(got.stderr, "client1") {
		t.Errorf("send to a stopped cluster: %v", got)
	}
}

// checkPortsAreTaken checks that a second cluster cannot start on the same ports.
func (sb *sandbox) checkPortsAreTaken() {
	sb.t.Helper()
	other := &sandbox{sb.t, sb.t.TempDir(), sb.portOffset}
	holder := "which a process outside this cluster uses"
	if runtime.GOOS == "linux" { // Linux reports a process's directory
		holder = "\npaxosctl local down --data "
	}
	got := other.mustRun(ExitError, "local", "up", "--port-offset", other.portOffset)
	if !strings.Contains(got.stderr, holder) || got.stdout != "" {
		sb.t.Errorf("ports that are taken: %v", got)
	}
}

// checkExplain checks the output while acceptor1 and acceptor2 are killed.
func (sb *sandbox) checkExplain() {
	sb.t.Helper()
	got := sb.mustRun(ExitUnavailable, "explain")
	for _, want := range []string{"writes: NO: 1 of 3 acceptors answers and 2 are needed\n", "paxosctl local start --data ", " acceptor1 acceptor2  # acceptor1: stopped; acceptor2: stopped\n", "silent for "} {
		if !strings.Contains(got.stdout, want) {
			sb.t.Errorf("want %q: %v", want, got)
		}
	}
	var e diagnose.Explanation
	if got := sb.mustRun(ExitUnavailable, "explain", "-o", "json"); json.Unmarshal([]byte(got.stdout), &e) != nil ||
		e.Quorum.Voting != 1 || len(e.Acceptors) != 3 || len(e.Acceptors[2].SeenBy) != 3 {
		sb.t.Errorf("unexpected result: %v", got)
	}
	for proposer, seen := range e.Acceptors[0].SeenBy {
		if seen.Answering || !seen.Heard || seen.SilentMillis == 0 {
			sb.t.Errorf("%s sees %+v", proposer, seen)
		}
	}
}

// checkPausedNodesReported checks that commands answer at once, and what they print, while proposer1 and learner1 are
// paused and acceptor2 is stopped.
func (sb *sandbox) checkPausedNodesReported() {
	sb.t.Helper()
	for _, args := range [][]string{{"local", "start", "learner1", "proposer1"}, {"local", "up"}} {
		got := sb.mustRun(ExitConflict, args...)
		if !strings.Contains(got.stderr, "are paused\npaxosctl local resume --data ") {
			sb.t.Errorf("%s: %v", args, got)
		}
	}
	got := sb.mustRun(ExitOK, "local", "start")
	if !strings.Contains(got.stderr, "proposer1, learner1 stay paused") || !strings.Contains(got.stdout, "STATE") ||
		!strings.Contains(got.stdout, "acceptor2") {
		sb.t.Errorf("local start: %v", got)
	}
	sb.runUntil(ExitOK, "leader") // the paused proposer may have been the leader
	leader := sb.mustRun(ExitOK, "leader")
	if got := sb.mustRun(ExitOK, "local", "stop", "leader"); !strings.Contains(leader.stdout,
		strings.Fields(got.stdout)[4]) {
		sb.t.Errorf("the leader was %v, but local stop leader printed %v", leader, got)
	}
	sb.mustRun(ExitOK, "local", "start")
}

// startInForeground starts "local up", and waits until its standard error contains until. The returned function
// reads that output.
func (sb *sandbox) startInForeground(until string) (*exec.Cmd, func() string) {
	sb.t.Helper()
	cmd, _, _ := sb.command("local", "up", "--port-offset", sb.portOffset, "--allow-unsafe-filesystem", "--data",
		filepath.Join(sb.dir, "data"))
	path := filepath.Join(sb.t.TempDir(), "stderr")
	f, err := os.Create(path)
	if err != nil {
		sb.t.Fatal(err)
	}
	defer func() { _ = f.Close() }()
	cmd.Stderr = f
	if err := cmd.Start(); err != nil {
		sb.t.Fatal(err)
	}
	stderr := func() string {
		text, _ := os.ReadFile(path)
		return string(text)
	}
	for deadline := time.Now().Add(30 * time.Second); !strings.Contains(stderr(),
		until); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(deadline) {
			sb.t.Fatalf("standard error never had %q:\n%s", until, stderr())
		}
	}
	return cmd, stderr
}

// checkExit waits for the process, and checks its exit code and that no node is left running.
func (sb *sandbox) checkExit(cmd *exec.Cmd, code int, stderr func() string) {
	sb.t.Helper()
	ctx, cancel := context.WithTimeout(sb.t.Context(), testutil.Patience)
	defer cancel()
	stop := context.AfterFunc(ctx, func() { _ = cmd.Process.Kill() })
	_ = cmd.Wait()
	stop()
	if got := cmd.ProcessState.ExitCode(); got != code {
		sb.t.Errorf("exit code %d, want %d:\n%s", got, code, stderr())
	}
	opts, _, err := local.LoadOptions(filepath.Join(sb.dir, "data"))
	if err != nil {
		sb.t.Fatal(err)
	}
	c, err := local.New(opts)
	if err != nil {
		sb.t.Fatal(err)
	}
	for _, n := range c.Nodes() {
		for deadline := time.Now().Add(5 * time.Second); c.State(n.ID).Status != local.Stopped; time.Sleep(10 * time.Millisecond) {
			if time.Now().After(deadline) {
				sb.t.Fatalf("%s outlives its parent", n.ID)
			}
		}
	}
}

func TestForegroundClusterEndsWithItsParent(t *testing.T) {
	t.Parallel()
	sb := newSandbox(t)
	early, stderr := sb.startInForeground("waiting for")
	_ = early.Process.Signal(syscall.SIGINT)
	sb.checkExit(early, ExitInterrupted, stderr)

	up, stderr := sb.startInForeground("Ctrl-C stops")
	sb.mustRun(ExitOK, "send", "kept")
	sb.mustRun(ExitOK, "local", "stop", "client2")
	sb.mustRun(ExitOK, "local", "start", "client2")
	_ = up.Process.Signal(syscall.SIGINT)
	sb.checkExit(up, ExitOK, stderr)

	killed, stderr := sb.startInForeground("Ctrl-C stops")
	if got := sb.mustRun(ExitOK, "read"); !strings.Contains(got.stdout, "kept") {
		t.Errorf("data is kept between runs: %v", got)
	}
	_ = killed.Process.Kill()
	sb.checkExit(killed, -1, stderr)
}
