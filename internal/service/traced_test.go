package service_test

import (
	"os"
	"path/filepath"
	"testing"

	"paxos/internal/audit"
	"paxos/test/support/testcluster"
	"paxos/test/support/testutil"
)

// Each node writes a trace of its records and messages, and package audit checks the traces against the rules of Paxos.
// They cover writes, snapshots, a truncation, and a restart of the learner.
func TestTracesOfRealNodesPassTheAudit(t *testing.T) {
	dir := t.TempDir()
	t.Setenv(audit.TraceVariable, dir)
	sent := 0
	testcluster.Run(t, fourNodes, func(t *testing.T, c *testcluster.Cluster) {
		l := c.Host("learner1")
		sent = appendUntil(t, c, "truncated",
			func() bool { return l.Metric(l.Role, "paxos_snapshot_previous_slot") > 0 })
		l.Stop()
		l.Start()
		appendValue(c, "and on")
		for _, name := range []string{"client1", "learner1", "proposer1", "acceptor1"} {
			c.Host(name).Stop()
		}
	})
	got, err := audit.ReadDir(dir)
	testutil.Must(t, err)
	for _, o := range got.Objections() {
		t.Error(o)
	}
	n := got.Counts()
	if len(got.Files) != 5 || len(got.Missing()) != 0 || n.Processes != 5 || n.Commands < int64(sent) || n.Votes != n.Chosen || n.Applied < n.Chosen ||
		n.Elections == 0 || n.Placements < int64(sent) || n.Found != 1 || n.Installed != 2 || n.Floors == 0 {
		t.Errorf("%d values were sent, and %d traces have %+v", sent, len(got.Files), n)
	}
}

func TestNodeExitsIfItCannotCreateItsTrace(t *testing.T) {
	path := filepath.Join(t.TempDir(), "file")
	testutil.Must(t, os.WriteFile(path, nil, 0o600))
	t.Setenv(audit.TraceVariable, filepath.Join(path, "x"))
	testcluster.Run(t, fourHosts, func(t *testing.T, c *testcluster.Cluster) {
		_ = wantExit(t, start(c.Host("proposer1")), audit.TraceVariable)
	})
}
