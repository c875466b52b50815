package backup

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"paxos/client"
	"paxos/internal/base/exit"
	"paxos/internal/cluster/diagnose"
	"paxos/internal/ctl/cli"
	"paxos/internal/ctl/plans"
	"paxos/kv"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

func TestPausesGrowWithinThePeriodAndBackupsDoNotPileUp(t *testing.T) {
	for _, every := range []time.Duration{time.Second, time.Minute, time.Hour, 24 * time.Hour} {
		times := timetable{every: every}
		last := time.Duration(0)
		for range 100 {
			pause := times.afterFailure()
			if longest := min(every/4, longestPause); pause <= last && pause != longest || pause > longest ||
				last == 0 && pause > firstPause {
				t.Fatalf("--every %v: a pause of %v after one of %v", every, pause, last)
			}
			last = pause
		}
		for took, want := range map[time.Duration]time.Duration{0: every, every / 4: 3 * every / 4, every: every,
			5 * every / 2: every / 2} {
			if got := times.afterBackup(took); got != want {
				t.Errorf("--every %v: after a backup that took %v the next one is in %v, not %v",
					every, took, got, want)
			}
		}
		if pause := times.afterFailure(); pause > firstPause {
			t.Errorf("--every %v: after a backup the first pause is %v", every, pause)
		}
	}
}

// Nodes of release 1 know neither endpoint, and say so in this way.
func TestNodesThatCannotRestoreAreNamed(t *testing.T) {
	old := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/problem+json")
		if r.URL.Path == "/begin" {
			w.WriteHeader(http.StatusNotFound)
			_, _ = io.WriteString(w, `{"type":"urn:paxos:not-found","status":404,"detail":"acceptor1 has no /begin"}`)
			return
		}
		w.WriteHeader(http.StatusMethodNotAllowed)
		_, _ = io.WriteString(w, `{"type":"urn:paxos:wrong-method","status":405,"detail":"/snapshot takes no PUT"}`)
	}))
	defer old.Close()
	c, err := client.New([]string{old.URL})
	testutil.Must(t, err)
	defer c.Close()
	r := &restoreCmd{Env: cli.NewEnv(cli.Streams{Out: io.Discard, Err: io.Discard}, nil)}
	at := func(id paxos.NodeID) []diagnose.NodeStatus {
		return []diagnose.NodeStatus{{Target: diagnose.Target{ID: id, Address: old.URL}}}
	}
	plan := plans.Restore{Cluster: paxos.ClusterID{1}, Acceptors: at("acceptor1"), Learners: at("learner1"),
		Needed: 1}
	err = r.refuseOlder(t.Context(), &cli.Cluster{Client: c}, plan)
	if cli.ExitCode(err) != exit.Conflict ||
		!strings.Contains(err.Error(), "acceptor1 runs a release that cannot restore") {
		t.Errorf("an acceptor: %v", err)
	}
	_, err = r.installState(t.Context(), &cli.Cluster{Client: c}, plan, &loadedBackup{}, kv.New().View().Successor(0))
	if cli.ExitCode(err) != exit.Conflict ||
		!strings.Contains(err.Error(), "learner1 runs a release that cannot restore") {
		t.Errorf("a learner: %v", err)
	}
}

func TestRestoreWarnsOfRevisionsThatMayBeTooLongOrTooLow(t *testing.T) {
	short, _ := kv.NewImporter().Finish(7)
	long, _ := kv.NewImporter().Finish(kv.FirstLongRevision)
	for _, c := range []struct {
		state     *kv.View
		year      int
		revisions plans.Revisions
		want      string
	}{
		{short, 2030, plans.ShortRevisions, ""},
		{short, 2099, plans.ShortRevisions, "this machine's clock"},
		{long, 2030, plans.ShortRevisions, "restore --prefix"},
		{kv.New().View(), 2030, plans.ShortRevisions, "--long-revisions"},
		{kv.New().View(), 2030, plans.LongRevisions, ""},
	} {
		next := c.state.Successor(uint64(time.Date(c.year, 1, 1, 0, 0, 0, 0, time.UTC).UnixMicro()))
		got := (&loadedBackup{state: c.state}).revisionWarning(plans.Restore{Revisions: c.revisions}, next)
		if !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("revision %d in %d: got %q, want %q", c.state.Revision(), c.year, got, c.want)
		}
	}
}
