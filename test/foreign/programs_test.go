package foreign

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"paxos/internal/cluster/local"
	"paxos/paxos"
	"paxos/test/support/harness"
	"paxos/test/support/ports"
	"paxos/test/support/testutil"
)

// TestPrograms runs programs that people keep on etcd and Consul, each through a failover of the store.
func TestPrograms(t *testing.T) {
	programs := map[string]func(*testing.T, *local.Cluster){"consul": consulTool}
	if !testing.Short() {
		programs["OpenTofu"] = openTofu
		programs["Patroni"] = patroni
		programs["Vault on Consul"] = vaultOnConsul
		programs["Vault on etcd"] = vaultOnEtcd
	}
	for name, run := range programs {
		t.Run(name, func(t *testing.T) { run(t, startCluster(t, local.Options{PortOffset: ports.Offset(t)})) })
	}
}

// installed returns a command that runs in dir. Its update check is off, and it gets no variable of the user that
// could name another address.
func installed(ctx context.Context, t testing.TB, dir, name string, args ...string) *exec.Cmd {
	t.Helper()
	if _, err := exec.LookPath(name); err != nil {
		t.Fatalf("%v: docs/design/testing.md says how to install it", err)
	}
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Dir, cmd.Env = dir, []string{"PATH=" + os.Getenv("PATH"), "HOME=" + dir, "CHECKPOINT_DISABLE=1"}
	return cmd
}

func mustRun(t *testing.T, dir, name string, args ...string) string {
	t.Helper()
	out, err := installed(patient(t), t, dir, name, args...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s %s: %v\n%s", name, strings.Join(args, " "), err, out)
	}
	return strings.TrimSpace(string(out))
}

// daemon is a program that runs until it is stopped or the test ends.
type daemon struct {
	harness.Process
	cmd *exec.Cmd
}

func startDaemon(t testing.TB, cmd *exec.Cmd) *daemon {
	t.Helper()
	d := &daemon{cmd: cmd}
	d.Log, d.Command = filepath.Join(t.TempDir(), "log"), func() *exec.Cmd { return cmd }
	testutil.Must(t, d.Start(func(error) {})) // it may exit on its own
	t.Cleanup(func() {
		d.stop()
		if t.Failed() {
			t.Logf("%s:\n%s", cmd, lastLines(string(readFile(t, d.Log))))
		}
	})
	return d
}

func (d *daemon) stop() {
	if d.Signal(syscall.SIGTERM, true) != nil || !d.Exits(30*time.Second) {
		_ = d.End(syscall.SIGKILL) // nothing stronger is left to try
	}
}

func (d *daemon) waitFor(t *testing.T, text string) {
	t.Helper()
	eventually(t, fmt.Sprintf("%s prints %q", d.cmd, text), func() bool {
		return strings.Contains(string(readFile(t, d.Log)), text)
	})
}

func (d *daemon) wantSuccess(t *testing.T) {
	t.Helper()
	if !d.Exits(patience) {
		t.Fatalf("%s does not end", d.cmd)
	}
	if !d.cmd.ProcessState.Success() {
		t.Fatalf("%s: %v", d.cmd, d.cmd.ProcessState)
	}
}

// eventually waits longer than testutil.Until, and asks less often: these programs take seconds for a step.
func eventually(t testing.TB, what string, holds func() bool) {
	t.Helper()
	for ctx := patient(t); !holds(); time.Sleep(200 * time.Millisecond) {
		if ctx.Err() != nil {
			t.Fatalf("waited in vain until %s", what)
		}
	}
}

// failOver kills the leader and the other nodes named, and waits for the next leader.
func failOver(t *testing.T, cluster *local.Cluster, others ...paxos.NodeID) {
	t.Helper()
	leader, err := cluster.WaitLeader(patient(t))
	testutil.Must(t, err, cluster.Kill(append(others, leader)...))
	_, err = cluster.WaitLeader(patient(t))
	testutil.Must(t, err)
}

func writeFile(t testing.TB, dir, name, format string, args ...any) {
	t.Helper()
	testutil.Must(t, os.WriteFile(filepath.Join(dir, name), fmt.Appendf(nil, format, args...), 0o644))
}

// holdUntilDone is a shell command that keeps its caller's lock until the file "done" exists.
const holdUntilDone = "echo holding; until [ -e done ]; do sleep 0.1; done"

func consulTool(t *testing.T, cluster *local.Cluster) {
	dir, address := t.TempDir(), "-http-addr="+cluster.Of(paxos.ClientRole)[0].Consul
	start := func(args ...string) *daemon {
		return startDaemon(t, installed(context.Background(), t, dir, "consul", args...))
	}
	mustRun(t, dir, "consul", "kv", "put", address, "-flags=7", "app/mode", "before")
	for command, want := range map[string]string{"members": "proposer3", "info": "known_servers = 3",
		"operator raft list-peers": "leader"} {
		if got := mustRun(t, dir, "consul", append(strings.Fields(command), address)...); !strings.Contains(got, want) {
			t.Errorf("consul %s prints no %q:\n%s", command, want, got)
		}
	}
	watch := start("watch", address, "-type=key", "-key=app/mode", "cat")
	watch.waitFor(t, "YmVmb3Jl") // before
	first := start("lock", address, "job", holdUntilDone)
	first.waitFor(t, "holding")
	second := start("lock", address, "job", "test -e done")

	failOver(t, cluster)
	mustRun(t, dir, "consul", "kv", "put", address, "-flags=7", "app/mode", "after")
	watch.waitFor(t, "YWZ0ZXI=") // after
	writeFile(t, dir, "done", "")
	first.wantSuccess(t)
	second.wantSuccess(t)
	if log := string(readFile(t, second.Log)); log != "" {
		t.Errorf("the second holder ran too early: %s", log)
	}
	if dump := mustRun(t, dir, "consul", "kv", "export", address, "app/"); !strings.Contains(dump, `"flags": 7`) {
		t.Errorf("export printed %s", dump)
	}
}

func openTofu(t *testing.T, cluster *local.Cluster) {
	dir := t.TempDir()
	writeFile(t, dir, "main.tf", `
terraform {
  backend "consul" {
    address = %q
    path    = "tofu/state"
  }
}
resource "terraform_data" "slow" {
  input = "stored"
  provisioner "local-exec" { command = %q }
}
output "result" { value = terraform_data.slow.output }
`, cluster.Of(paxos.ClientRole)[0].Consul, holdUntilDone)
	mustRun(t, dir, "tofu", "init")
	apply := startDaemon(t, installed(context.Background(), t, dir, "tofu", "apply", "-auto-approve", "-no-color"))
	apply.waitFor(t, "(local-exec): holding")

	failOver(t, cluster)
	out, err := installed(patient(t), t, dir, "tofu", "plan").CombinedOutput()
	if err == nil || !strings.Contains(string(out), "Error acquiring the state lock") {
		t.Errorf("a second run was not locked out: %v\n%s", err, out)
	}
	writeFile(t, dir, "done", "")
	apply.wantSuccess(t)
	if got := mustRun(t, dir, "tofu", "output", "-raw", "result"); got != "stored" {
		t.Errorf("the state has %q", got)
	}
}
