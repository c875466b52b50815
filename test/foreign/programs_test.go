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

// TestPrograms runs programs that store their data in etcd or Consul, each through a failover of the store.
func TestPrograms(t *testing.T) {
	programs := map[string]func(*testing.T, *local.Cluster){"consul": testConsulTool}
	if !testing.Short() {
		programs["OpenTofu"] = testOpenTofu
		programs["Patroni"] = testPatroni
		programs["Vault on Consul"] = testVaultOnConsul
		programs["Vault on etcd"] = testVaultOnEtcd
	}
	for name, run := range programs {
		t.Run(name, func(t *testing.T) { run(t, startCluster(t, local.Options{PortOffset: ports.Offset(t)})) })
	}
}

// installedCommand returns a command that runs an installed program in dir. It turns off the program's update check,
// and passes none of the user's environment variables that could point to another server.
func installedCommand(ctx context.Context, t testing.TB, dir, name string, args ...string) *exec.Cmd {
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
	out, err := installedCommand(timeoutContext(t), t, dir, name, args...).CombinedOutput()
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
	if !d.Exits(waitTimeout) {
		t.Fatalf("%s does not end", d.cmd)
	}
	if !d.cmd.ProcessState.Success() {
		t.Fatalf("%s: %v", d.cmd, d.cmd.ProcessState)
	}
}

// eventually waits until condition is true. It waits longer than testutil.Until and polls less often, because these
// programs take seconds for a step.
func eventually(t testing.TB, what string, condition func() bool) {
	t.Helper()
	for ctx := timeoutContext(t); !condition(); time.Sleep(200 * time.Millisecond) {
		if ctx.Err() != nil {
			t.Fatalf("timed out waiting until %s", what)
		}
	}
}

// failOver kills the leader and the given other nodes, and waits for the next leader.
func failOver(t *testing.T, cluster *local.Cluster, others ...paxos.NodeID) {
	t.Helper()
	leader, err := cluster.WaitLeader(timeoutContext(t))
	testutil.Must(t, err, cluster.Kill(append(others, leader)...))
	_, err = cluster.WaitLeader(timeoutContext(t))
	testutil.Must(t, err)
}

func writeFile(t testing.TB, dir, name, format string, args ...any) {
	t.Helper()
	testutil.Must(t, os.WriteFile(filepath.Join(dir, name), fmt.Appendf(nil, format, args...), 0o644))
}

// holdUntilDone is a shell command that keeps its caller's lock until the file "done" exists.
const holdUntilDone = "echo holding; until [ -e done ]; do sleep 0.1; done"

func testConsulTool(t *testing.T, cluster *local.Cluster) {
	dir, address := t.TempDir(), "-http-addr="+cluster.NodesWithRole(paxos.ClientRole)[0].Consul
	start := func(args ...string) *daemon {
		return startDaemon(t, installedCommand(context.Background(), t, dir, "consul", args...))
	}
	mustRun(t, dir, "consul", "kv", "put", address, "-flags=7", "app/mode", "before")
	for command, want := range map[string]string{"members": "proposer3", "info": "known_servers = 3",
		"operator raft list-peers": "leader"} {
		if got := mustRun(t, dir, "consul", append(strings.Fields(command), address)...); !strings.Contains(got, want) {
			t.Errorf("consul %s prints no %q:\n%s", command, want, got)
		}
	}
	watch := start("watch", address, "-type=key", "-key=app/mode", "cat")
	watch.waitFor(t, "YmVmb3Jl") // "before" in base64
	first := start("lock", address, "job", holdUntilDone)
	first.waitFor(t, "holding")
	second := start("lock", address, "job", "test -e done")

	failOver(t, cluster)
	mustRun(t, dir, "consul", "kv", "put", address, "-flags=7", "app/mode", "after")
	watch.waitFor(t, "YWZ0ZXI=") // "after" in base64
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

func testOpenTofu(t *testing.T, cluster *local.Cluster) {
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
`, cluster.NodesWithRole(paxos.ClientRole)[0].Consul, holdUntilDone)
	mustRun(t, dir, "tofu", "init")
	apply := startDaemon(t, installedCommand(context.Background(), t, dir, "tofu", "apply", "-auto-approve",
		"-no-color"))
	apply.waitFor(t, "(local-exec): holding")

	failOver(t, cluster)
	out, err := installedCommand(timeoutContext(t), t, dir, "tofu", "plan").CombinedOutput()
	if err == nil || !strings.Contains(string(out), "Error acquiring the state lock") {
		t.Errorf("a second run was not locked out: %v\n%s", err, out)
	}
	writeFile(t, dir, "done", "")
	apply.wantSuccess(t)
	if got := mustRun(t, dir, "tofu", "output", "-raw", "result"); got != "stored" {
		t.Errorf("the stored output = %q, want \"stored\"", got)
	}
}
