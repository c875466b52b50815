//go:build release

package ctl

import (
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"paxos/internal/cluster/local"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// A sandbox (smoke_test.go) runs paxosctl as a real process against a local cluster of its own.

func (sb *sandbox) nodeDirectory(id string) string { return filepath.Join(sb.dir, "data", "data", id) }

// checkOutput fails unless the output contains each of the texts. A text that begins with "!" must be absent instead.
func (sb *sandbox) checkOutput(got cliResult, texts ...string) {
	sb.t.Helper()
	for _, word := range texts {
		if word, mustLack := strings.CutPrefix(word, "!"); strings.Contains(got.stdout+got.stderr, word) == mustLack {
			sb.t.Fatalf("want the output to contain %q: %v; got %v", word, !mustLack, got)
		}
	}
}

func TestHintsLeadFromLostAcceptorsToRecover(t *testing.T) {
	t.Parallel()
	sb := newSandbox(t)
	sb.mustRun(ExitOK, "local", "up", "--detach", "--port-offset", sb.portOffset, "--allow-unsafe-filesystem", "--",
		"--snapshot-slots=1")
	sb.mustRun(ExitOK, "put", "only", "copy")
	sb.mustRun(ExitOK, "backup", "old.backup")
	for range 10 { // until the learners' snapshots have the key
		sb.mustRun(ExitOK, "put", "later", "v")
	}
	sb.mustRun(ExitOK, "local", "down")
	acceptors := []string{"acceptor1", "acceptor2", "acceptor3"}
	for _, id := range acceptors {
		testutil.Must(t, os.RemoveAll(sb.nodeDirectory(id)))
	}
	sb.checkOutput(sb.mustRun(ExitUnavailable, "local", "up", "--detach", "--timeout", "10m"), "are blank",
		"put their directories back; if the directories are lost for good")
	sb.run(append([]string{"local", "start", "proposer1", "proposer2", "proposer3", "client1", "client2"},
		acceptors...)...)
	explanation := sb.mustRun(ExitUnavailable, "explain")
	sb.checkOutput(explanation, "paxosctl recover", "!paxosctl init --")
	if !strings.Contains(explanation.stderr, "local start") || !strings.Contains(explanation.stderr, "learner1") {
		t.Errorf("the first step is not to start the learners: %v", explanation)
	}
	sb.checkOutput(sb.mustRun(ExitUnavailable, "init", "--timeout", "2s"), "learner1, learner2", "paxosctl recover",
		"--force")
	sb.run("local", "start")
	sb.checkOutput(sb.mustRun(ExitConflict, "init", "--force"), "paxosctl recover")
	sb.checkOutput(sb.mustRun(ExitConflict, "restore", "old.backup"), "paxosctl recover", "!empty")
	sb.checkOutput(sb.mustRun(ExitUnavailable, "explain"), "paxosctl recover")
	sb.mustRun(ExitOK, "recover", "--accept-loss")
	sb.checkOutput(sb.mustRun(ExitOK, "get", "only"), "copy")
}

func TestHintsOfALocalClusterThatDoesNotStart(t *testing.T) {
	t.Parallel()
	sb := newSandbox(t)
	sb.startCluster()
	sb.mustRun(ExitOK, "put", "only", "copy")
	c, err := sb.cluster()
	testutil.Must(t, err)
	sb.mustRun(ExitOK, "local", "down")
	client1, _ := c.Node("client1")
	other, err := net.Listen("tcp", client1.Address)
	testutil.Must(t, err)
	sb.checkOutput(sb.run("local", "up", "--detach"), "stop that process, or choose other ports")
	testutil.Must(t, other.Close())

	saved := filepath.Join(sb.dir, "data", "local.json")
	testutil.Must(t, os.WriteFile(saved, []byte("{"), 0o600))
	sb.checkOutput(sb.run("local", "up", "--detach"), "remove it to use the defaults")
	testutil.Must(t, os.Remove(saved))
	sb.startCluster()
	sb.runUntil(ExitOK, "get", "only")
}

// getReadyz returns a node's answer to GET /readyz, or the error's text.
func getReadyz(t *testing.T, c *local.Cluster, id paxos.NodeID) string {
	n, _ := c.Node(id)
	response, err := http.Get("http://" + n.Address + "/readyz")
	if err != nil {
		return err.Error()
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	testutil.Must(t, err)
	return strings.TrimSpace(string(text))
}

func TestAcceptorWhoseVotesDoNotCountIsNotReady(t *testing.T) {
	t.Parallel()
	sb, other := newSandbox(t), newSandbox(t)
	other.startCluster()
	other.mustRun(ExitOK, "local", "down")
	sb.startCluster()
	c, err := sb.cluster()
	testutil.Must(t, err)
	// swap stops acceptors, and replaces their directories with copies of others. It returns where their previous
	// directories are.
	swap := func(from func(id string) string, ids ...string) (original func(id string) string) {
		kept := t.TempDir()
		sb.mustRun(ExitOK, append([]string{"local", "stop"}, ids...)...)
		for _, id := range ids {
			testutil.Must(t, os.Rename(sb.nodeDirectory(id), filepath.Join(kept, id)))
			testutil.Must(t, os.CopyFS(sb.nodeDirectory(id), os.DirFS(from(id))))
		}
		return func(id string) string { return filepath.Join(kept, id) }
	}
	checkNotReady := func(id paxos.NodeID, why string) {
		testutil.Until(t, string(id)+" says "+why, func() bool {
			answer := getReadyz(t, c, id)
			if answer == "ok" {
				t.Fatalf("%s is ready", id)
			}
			return strings.Contains(answer, why)
		})
		sb.checkOutput(sb.run("explain"), why, "new data directory")
	}

	original := swap(other.nodeDirectory, "acceptor2", "acceptor3")
	sb.run("local", "start")
	checkNotReady("acceptor2", "is a member of cluster")
	checkNotReady("acceptor3", "is a member of cluster")
	swap(original, "acceptor2", "acceptor3")
	if answer := getReadyz(t, c, "acceptor1"); answer != "ok" {
		t.Errorf("the good acceptor: %s", answer)
	}
	sb.run("local", "start")
	sb.runUntil(ExitOK, "put", "a", "1")

	for range 2 {
		sb.mustRun(ExitOK, "local", "stop", "acceptor2")
		sb.mustRun(ExitOK, "local", "start")
		sb.runUntil(ExitOK, "put", "a", "1")
	}
	swap(original, "acceptor2") // by now a copy from three starts ago
	sb.checkOutput(sb.run("local", "start"), "mute")
	checkNotReady("acceptor2", "rolled back or copied")
	sb.checkOutput(sb.run("status"), "mute")
	sb.runUntil(ExitOK, "put", "a", "2")
}
