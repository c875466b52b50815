//go:build release

package integration

import (
	"context"
	"errors"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"paxos/client"
	"paxos/internal/base/exit"
	"paxos/internal/cluster/local"
	"paxos/paxos"
	"paxos/test/support/harness"
	"paxos/test/support/users"
)

// startSecure brings up a cluster with TLS, a gossip key, and a user who may access the keys with these prefixes.
func startSecure(t *testing.T, prefixes ...string) *cluster {
	t.Helper()
	c := startClusterAsGiven(t, local.Options{TLS: true})
	c.enableUsers(prefixes...)
	return c
}

// ctl runs paxosctl in the cluster's directory, and returns its exit code and its output.
func (c *cluster) ctl(line string) (int, string) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), harness.Patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, paxosctlPath, strings.Fields(line)...)
	cmd.Dir = c.Dir()
	out, err := cmd.CombinedOutput()
	if !errors.As(err, new(*exec.ExitError)) {
		c.must(err)
	}
	return cmd.ProcessState.ExitCode(), string(out)
}

// ctlStep is a command line of paxosctl, with its expected exit code and a part of its expected output.
type ctlStep struct {
	line       string
	code       int
	wantOutput string
}

// runSteps repeats each command line until it has the expected result, because the cluster needs a moment to notice a
// fault.
func (c *cluster) runSteps(steps []ctlStep) {
	c.t.Helper()
	for _, step := range steps {
		for began := time.Now(); ; time.Sleep(50 * time.Millisecond) {
			code, out := c.ctl(step.line + " --data " + c.Dir())
			if code == step.code && strings.Contains(out, step.wantOutput) {
				break
			}
			if time.Since(began) > 20*time.Second {
				c.t.Fatalf("paxosctl %s: want exit code %d and %q, got %d:\n%s",
					step.line, step.code, step.wantOutput, code,
					out)
			}
		}
	}
}

// The test rehearses an operator's commands (kill, pause, restart, explain, back up) on a cluster with TLS and a user.
func TestDrillsPassWithTLSAndUsers(t *testing.T) {
	t.Parallel()
	c := startSecure(t, "ann/", "values/")
	c.must(os.WriteFile(filepath.Join(c.Dir(), "password"), []byte(users.Password), 0o600))
	const asUser = " --password-file password --user " + users.Name
	c.runSteps([]ctlStep{
		{"put ann/color green" + asUser, exit.OK, ""},
		{"put color green" + asUser, exit.Denied, "may not write"},
		{"local kill leader", exit.OK, "proposer"},
		{"send first --key 1" + asUser, exit.OK, ""},
		{"local kill acceptor1 acceptor2", exit.OK, ""},
		{"explain", exit.Unavailable, "1 of 3 acceptors answers"},
		{"send second --key 2" + asUser, exit.Unavailable, ""},
		{"local start", exit.OK, "acceptor2"},
		{"local pause leader learner1", exit.OK, ""},
		{"send second --key 2" + asUser, exit.OK, ""},
		{"local resume", exit.OK, "learner1"},
		{"local down", exit.OK, ""},
		{"local up --detach", exit.OK, "leads"},
		{"get ann/color" + asUser, exit.OK, "green"},
		{"read" + asUser, exit.OK, "second"},
		{"backup a.backup" + asUser, exit.Denied, ""},
		{"backup a.backup", exit.OK, ""},
		{"status", exit.OK, "leads with ballot"},
		{"explain", exit.OK, "writes: yes"},
		{"audit", exit.OK, "objections: none"},
	})
}

// Without TLS, paxosctl local up has no certificate, so its own test write and read are denied.
func TestLocalClusterWithUsersAndNoTLSRestarts(t *testing.T) {
	t.Parallel()
	c := startClusterAsGiven(t, local.Options{})
	c.enableUsers()
	c.must(c.Kill())
	c.runSteps([]ctlStep{{"local up --detach", exit.OK, "leads"}})
}

func TestNodeWithTLSAndNoGossipKeyWarns(t *testing.T) {
	t.Parallel()
	c := newCluster(t, local.Options{TLS: true, Args: []string{"--gossip-key-file="}})
	c.must(c.Start())
	c.Within(5*time.Second, "client1 logs the warning",
		func() bool { return strings.Contains(c.readLog("client1"), noGossipKey) })
}

const noGossipKey = "TLS does not cover gossip"

func (c *cluster) readLog(id paxos.NodeID) string {
	text, err := os.ReadFile(c.LogFile(id))
	c.must(err)
	return string(text)
}

// A node caches for a second that users are disabled, and meanwhile sends its queries to learners without a user. That
// must not make it refuse a request with a valid password.
func TestUserIsNotRefusedWhileAnotherNodeEnablesUsers(t *testing.T) {
	t.Parallel()
	c := startClusterAsGiven(t, local.Options{})
	c.Authorization = client.Basic(users.Name, users.Password)
	ctx, root, enabled := harness.Context(t), c.StoreWith([]paxos.NodeID{"client1"}), make(chan error, 1)
	go func() { enabled <- users.Enable(ctx, root, "") }()
	for roundsAfterEnable := 0; roundsAfterEnable < 3; roundsAfterEnable += len(enabled) {
		// This leaves the body unread, so each request uses a new connection.
		for _, id := range []paxos.NodeID{"learner1", "learner2", "client2"} {
			if c.status(id, "/kv/key") == http.StatusUnauthorized {
				t.Fatalf("%s refuses the right password", id)
			}
		}
	}
	c.must(<-enabled)
}

// mustCtl runs paxosctl once, and returns its output. It fails the test unless the exit code is 0.
func (c *cluster) mustCtl(line string) string {
	c.t.Helper()
	code, out := c.ctl(line + " --data " + c.Dir())
	if strings.HasPrefix(line, "local ") {
		c.reload()
	}
	if code != 0 {
		c.t.Fatalf("paxosctl %s: exit code %d:\n%s", line, code, out)
	}
	return out
}

// reload rereads the cluster's options, after paxosctl has added or removed nodes.
func (c *cluster) reload() {
	c.t.Helper()
	o, _, err := local.LoadOptions(c.Dir())
	c.must(err)
	o.Program = c.Options.Program
	c.SetOptions(o)
}

// clone returns a handle on the same processes, whose options change independently.
func (c *cluster) clone() *cluster {
	base := *c.Cluster
	return &cluster{&base, c.t}
}
