//go:build full && linux

package chaos

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"paxos/internal/audit"
	"paxos/paxos"
)

// command.finish decides the exit code of a run that should check 100 operations.
func TestInterruptedRunNeitherFailsNorPasses(t *testing.T) {
	interrupted, cancel := context.WithCancel(context.Background())
	cancel()
	for name, c := range map[string]struct {
		ctx      context.Context
		err      error
		failures []string
		done     int64 // operations that were checked
		code     int
		output   string
		kept     bool // the directory of a failure exists, and must be kept
	}{
		"interrupted": {interrupted, context.Canceled, nil, 0, 1,
			"interrupted after 0 of 100 operations", false},
		"interrupted in the second cluster": {interrupted, context.Canceled, nil, 60, 1,
			"interrupted after 60 of 100 operations", false},
		"interrupted after the end": {interrupted, nil, nil, 100, 0, "nothing was wrong", false},
		"passed":                    {context.Background(), nil, nil, 100, 0, "nothing was wrong", false},
		"out of time": {context.Background(), nil, nil, 60, 1,
			"too little happened: 60 operations, and 100 were to be", false},
		"interrupted after a failure": {interrupted, context.Canceled, []string{"x"}, 0, 1,
			"what a failure left behind", true},
		"error": {context.Background(), errors.New("y"), nil, 60, 1,
			"what a failure left behind", true},
		"error that left no files": {context.Background(), errors.New("y"), nil, 0, 1, "", false},
	} {
		dir := filepath.Join(t.TempDir(), "out")
		if err := os.MkdirAll(filepath.Join(dir, map[bool]string{true: "failed-1"}[c.kept]), 0o755); err != nil {
			t.Fatal(err)
		}
		var out, errs bytes.Buffer
		command := command{operations: 100, out: dir, stderr: &errs, began: time.Now()}
		code := command.finish(c.ctx, c.err, c.failures,
			map[string]int64{"operations": c.done, "clusters": c.done / 50},
			&out)
		_, statErr := os.Stat(dir)
		if code != c.code || !strings.Contains(out.String(), c.output) ||
			strings.Contains(out.String(), "left behind") != c.kept || (statErr == nil) != c.kept {
			t.Errorf("%s: exit code %d, %s%s, %v", name, code, &out, &errs, statErr)
		}
	}
}

// The audit replays the traces that the processes have written. It must report a node without a trace, and an acceptor
// that found its disk damaged.
func TestAuditFailsIfANodeIsMissing(t *testing.T) {
	configuration := paxos.Seeds{Acceptors: []paxos.NodeID{"acceptor1"}, Learners: []paxos.NodeID{"learner1"}}
	member := paxos.Identity{Standing: paxos.Member, Cluster: paxos.ClusterID{1}, Node: "acceptor1", Store: 5,
		Config: configuration, Stores: []paxos.StoreOf{{Acceptor: "acceptor1", Store: 5}}}
	for want, c := range map[string]struct {
		learner paxos.NodeID
		mute    string
	}{
		"": {"learner1", ""},
		"audit: learner1, or a process of it that used 0 ballots, left no trace":               {"learner2", ""},
		"audit: 1 times an acceptor that was a member found its disk blank, mute or another's": {"learner1", "damaged"},
	} {
		dir := t.TempDir()
		for _, id := range []paxos.NodeID{"acceptor1", c.learner} {
			w, err := audit.Create(dir, audit.Start{Node: id, Process: 1, Seeds: configuration, Started: time.Now()})
			if err == nil && id == "acceptor1" {
				err = w.Found(member, nil, c.mute)
			}
			if err := errors.Join(err, w.Close()); err != nil {
				t.Fatal(err)
			}
		}
		replay, err := audit.ReadDir(dir)
		if err != nil {
			t.Fatal(err)
		}
		r := &run{report: silentReport(), totals: map[string]int64{}}
		r.checkReplay(replay)
		var found []string
		for _, f := range r.report.allFindings() {
			if !strings.HasPrefix(f, "too little happened") {
				found = append(found, f)
			}
		}
		if got := strings.Join(found, "\n"); got != want {
			t.Errorf("found %q, want %q", got, want)
		}
	}
}
