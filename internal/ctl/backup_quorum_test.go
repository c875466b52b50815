package ctl

import (
	"net/http"
	"strings"
	"testing"

	"paxos/client"
	"paxos/paxos"
)

func TestBackupWithoutAQuorumFailsAndSuggestsStale(t *testing.T) {
	t.Chdir(t.TempDir())
	slow := startServer(t, func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
	addr := serveJSON(t, http.StatusOK, client.Members{Members: []client.Member{
		{ID: "learner1", Role: paxos.LearnerRole, REST: serveProblem(t, 503, "no-quorum", "no quorum"), State: "alive"},
		{ID: "learner2", Role: paxos.LearnerRole, REST: slow, State: "alive"},
	}})
	got := runBackup(t, addr, "b", "--timeout", "1s", "-o", "json")
	if got.code != ExitUnavailable || !strings.Contains(got.stderr, `"detail":"no quorum"`) ||
		!strings.Contains(got.stderr, "use --stale") {
		t.Errorf("unexpected result: %v", got)
	}
}
