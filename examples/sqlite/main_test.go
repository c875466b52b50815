package main

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"paxos/examples/sqlite/database"
	"paxos/replica/replicatest"
	"paxos/test/support/testutil"
)

func TestServiceAnswersSQL(t *testing.T) {
	c := replicatest.NewDiskCluster(t, 1, func(dir string) (*database.DB, error) { return database.Open(dir, 1) })
	routes := service{c.Replicas[0], c.Machines[0]}.routes()
	for _, step := range []struct {
		target, key, body string
		status            int
		want              string
	}{
		{"/execute", "", "\ufeffCREATE TABLE t(a UNIQUE);\r\n", http.StatusOK, "{}"},
		{"/execute", "k", `{"sql": "INSERT INTO t VALUES(?)", "args": [9007199254740993]}`, http.StatusOK,
			`"changes":1`},
		{"/execute", "k", `{"sql": "INSERT INTO t VALUES(?)", "args": [9007199254740993]}`, http.StatusOK,
			`"changes":1`},
		{"/execute", "k", "DELETE FROM t", http.StatusBadRequest, "used for another command"},
		{"/execute", "", "INSERT OR ROLLBACK INTO t SELECT a FROM t", http.StatusBadRequest, "UNIQUE"},
		{"/execute", "", `{"sql": "SELECT ?", "args": [[]]}`, http.StatusBadRequest, "an argument must be"},
		{"/execute", "", `{"query": "SELECT 1"}`, http.StatusBadRequest, "unknown field"},
		{"/query", "", "", http.StatusBadRequest, "empty"},
		{"/query", "", "DELETE FROM t", http.StatusBadRequest, "readonly"},
		{"/query", "", "SELECT a FROM t", http.StatusOK, `{"columns":["a"],"rows":[[9007199254740993]]}`},
		{"/query?stale", "", "SELECT 1", http.StatusOK, "[[1]]"},
	} {
		req, answer := httptest.NewRequest(http.MethodPost, step.target,
			strings.NewReader(step.body)), httptest.NewRecorder()
		req.Header.Set("Idempotency-Key", step.key)
		if routes.ServeHTTP(answer, req); answer.Code != step.status ||
			!strings.Contains(answer.Body.String(), step.want) {
			t.Errorf("%s %s: %d %s", step.target, step.body, answer.Code, answer.Body)
		}
	}
}

func TestInitFromRefusesInvalidOrIncompleteFiles(t *testing.T) {
	path := filepath.Join(t.TempDir(), "old.db")
	for _, step := range [][2]string{{path, "not a database file"}, {path + "-wal", "has a part of the data"}} {
		testutil.Must(t, os.WriteFile(step[0], []byte("a,b\n"), 0o600))
		if err := initFrom(t.Context(), nil, path); err == nil || !strings.Contains(err.Error(), step[1]) {
			t.Errorf("got %v, want %q", err, step[1])
		}
	}
}
