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

func (m *machine) nodeDirectory(id string) string { return filepath.Join(m.dir, "data", "data", id) }

// wantWords fails unless the output has all of the words, except those that begin with "!", which it must not have.
func (m *machine) wantWords(got result, words ...string) {
	m.t.Helper()
	for _, word := range words {
		if word, lacks := strings.CutPrefix(word, "!"); strings.Contains(got.out+got.err, word) == lacks {
			m.t.Fatalf("%q must be there: %v, in %v", word, !lacks, got)
		}
	}
}

func TestHintsLeadFromLostAcceptorsToRecover(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	m.must(ExitOK, "local", "up", "--detach", "--port-offset", m.offset, "--allow-unsafe-filesystem", "--",
		"--snapshot-slots=1")
	m.must(ExitOK, "put", "only", "copy")
	m.must(ExitOK, "backup", "old.backup")
	for range 10 { // until the learners' snapshots have the key
		m.must(ExitOK, "put", "later", "v")
	}
	m.must(ExitOK, "local", "down")
	acceptors := []string{"acceptor1", "acceptor2", "acceptor3"}
	for _, id := range acceptors {
		testutil.Must(t, os.RemoveAll(m.nodeDirectory(id)))
	}
	m.wantWords(m.must(ExitUnavailable, "local", "up", "--detach", "--timeout", "10m"), "are blank",
		"put their directories back; if the directories are lost for good")
	m.run(append([]string{"local", "start", "proposer1", "proposer2", "proposer3", "client1", "client2"},
		acceptors...)...)
	explained := m.must(ExitUnavailable, "explain")
	m.wantWords(explained, "paxosctl recover", "!paxosctl init --")
	if !strings.Contains(explained.err, "local start") || !strings.Contains(explained.err, "learner1") {
		t.Errorf("the first step is not to start the learners: %v", explained)
	}
	m.wantWords(m.must(ExitUnavailable, "init", "--timeout", "2s"), "learner1, learner2", "paxosctl recover", "--force")
	m.run("local", "start")
	m.wantWords(m.must(ExitConflict, "init", "--force"), "paxosctl recover")
	m.wantWords(m.must(ExitConflict, "restore", "old.backup"), "paxosctl recover", "!empty")
	m.wantWords(m.must(ExitUnavailable, "explain"), "paxosctl recover")
	m.must(ExitOK, "recover", "--accept-loss")
	m.wantWords(m.must(ExitOK, "get", "only"), "copy")
}

func TestHintsOfALocalClusterThatDoesNotStart(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	m.up()
	m.must(ExitOK, "put", "only", "copy")
	c, err := m.cluster()
	testutil.Must(t, err)
	m.must(ExitOK, "local", "down")
	client1, _ := c.Node("client1")
	other, err := net.Listen("tcp", client1.Address)
	testutil.Must(t, err)
	m.wantWords(m.run("local", "up", "--detach"), "stop that process, or choose other ports")
	testutil.Must(t, other.Close())

	saved := filepath.Join(m.dir, "data", "local.json")
	testutil.Must(t, os.WriteFile(saved, []byte("{"), 0o600))
	m.wantWords(m.run("local", "up", "--detach"), "remove it to use the defaults")
	testutil.Must(t, os.Remove(saved))
	m.up()
	m.until(ExitOK, "get", "only")
}

func readyz(t *testing.T, c *local.Cluster, id paxos.NodeID) string {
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
	m, other := newMachine(t), newMachine(t)
	other.up()
	other.must(ExitOK, "local", "down")
	m.up()
	c, err := m.cluster()
	testutil.Must(t, err)
	// swap gives stopped acceptors other directories, and returns those that they had.
	swap := func(from func(id string) string, ids ...string) (own func(id string) string) {
		kept := t.TempDir()
		m.must(ExitOK, append([]string{"local", "stop"}, ids...)...)
		for _, id := range ids {
			testutil.Must(t, os.Rename(m.nodeDirectory(id), filepath.Join(kept, id)))
			testutil.Must(t, os.CopyFS(m.nodeDirectory(id), os.DirFS(from(id))))
		}
		return func(id string) string { return filepath.Join(kept, id) }
	}
	refused := func(id paxos.NodeID, why string) {
		testutil.Until(t, string(id)+" says "+why, func() bool {
			said := readyz(t, c, id)
			if said == "ok" {
				t.Fatalf("%s is ready", id)
			}
			return strings.Contains(said, why)
		})
		m.wantWords(m.run("explain"), why, "new data directory")
	}

	own := swap(other.nodeDirectory, "acceptor2", "acceptor3")
	m.run("local", "start")
	refused("acceptor2", "is a member of cluster")
	refused("acceptor3", "is a member of cluster")
	swap(own, "acceptor2", "acceptor3")
	if said := readyz(t, c, "acceptor1"); said != "ok" {
		t.Errorf("the good acceptor: %s", said)
	}
	m.run("local", "start")
	m.until(ExitOK, "put", "a", "1")

	for range 2 {
		m.must(ExitOK, "local", "stop", "acceptor2")
		m.must(ExitOK, "local", "start")
		m.until(ExitOK, "put", "a", "1")
	}
	swap(own, "acceptor2") // by now a copy from three starts ago
	m.wantWords(m.run("local", "start"), "mute")
	refused("acceptor2", "rolled back or copied")
	m.wantWords(m.run("status"), "mute")
	m.until(ExitOK, "put", "a", "2")
}
