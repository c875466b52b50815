package ctl

import (
	"encoding/json"
	"strings"
	"testing"

	"paxos/client"
	"paxos/internal/cluster/diagnose"
	"paxos/internal/ctl/cli"
	"paxos/paxos"
)

// runStatus runs paxosctl status on a healthy fake cluster, after setUp has changed it.
func runStatus(t *testing.T, setUp func(*fakeCluster), words ...string) cliResult {
	t.Helper()
	t.Chdir(t.TempDir())
	fc := newFakeCluster(t)
	setUp(fc)
	_, entry := fc.start(func(_ int, address string) string { return address })
	return run(t.Context(), nil, append([]string{"status", "--endpoints", entry}, words...)...)
}

func TestStatusShowsAFullDisk(t *testing.T) {
	for name, x := range map[string]struct {
		setUp func(*fakeCluster)
		hint  string
	}{
		"the acceptor reports the full disk": {func(fc *fakeCluster) {
			fc.health["acceptor3"].Disk = &client.Disk{Full: true, Used: 95, Size: 100, Free: 5, Path: "/data",
				Why: "/data is full: give it room"}
		}, "/data is full: give it room\n"},
		"only the leader reports the full disk": {func(fc *fakeCluster) {
			fc.setView("proposer2", "acceptor3", map[string]any{"answering": true, "disk_full": true})
		}, "paxosctl compact --keep 1\n"},
	} {
		got := runStatus(t, x.setUp)
		if got.code != ExitOK || !strings.Contains(got.stdout, "its disk is full") {
			t.Errorf("%s, and a quorum has room: %v", name, got)
		}
		got = runStatus(t, func(fc *fakeCluster) {
			x.setUp(fc)
			fc.setView("proposer2", "acceptor1", map[string]any{"answering": false})
		})
		if got.code != ExitUnavailable || !strings.HasSuffix(got.stderr, x.hint) || !strings.HasPrefix(got.stderr,
			"the disk of acceptor3 is full: nothing can be written") ||
			!strings.Contains(got.stdout, "its disk is full") {
			t.Errorf("%s: %v", name, got)
		}
	}
	// An acceptor's own report overrides the leader's older view.
	got := runStatus(t, func(fc *fakeCluster) {
		fc.setView("proposer2", "acceptor3", map[string]any{"answering": true, "disk_full": true})
		fc.health["acceptor3"].Disk = &client.Disk{}
	})
	if got.code != ExitOK || strings.Contains(got.stdout, "full") {
		t.Errorf("there is room again: %v", got)
	}
}

func TestStatusShowsTheVersionOfEachNode(t *testing.T) {
	versions := map[paxos.NodeID]string{"proposer1": "v1.2.0 0b28590d8281", "acceptor1": "(devel) 0b28590d8281", "learner1": "(devel)",
		"client1": "v0.0.0-20261222210000-70efbf123456 70efbf123456"}
	setUp := func(fc *fakeCluster) {
		for id, version := range versions {
			fc.health[id].Version = version
		}
	}
	got := runStatus(t, setUp)
	for id, want := range map[string]string{"proposer1": " v1.2.0 ", "acceptor1": " 0b28590d8281 ", "learner1": " (devel) ", "client1": " 70efbf123456 ", "client2": " - "} {
		_, row, _ := strings.Cut(got.stdout, "\n"+id+" ")
		if row, _, _ = strings.Cut(row, "\n"); !strings.Contains(row, want) {
			t.Errorf("%s: no %q in %q", id, want, row)
		}
	}
	var st diagnose.Status
	if got := runStatus(t, setUp, "-o", "json"); json.Unmarshal([]byte(got.stdout), &st) != nil ||
		st.Nodes[0].Health.Version != versions["proposer1"] {
		t.Errorf("unexpected result: %v", got)
	}
}

func TestStatusOfAClusterWithoutClientServices(t *testing.T) {
	got := runStatus(t, func(fc *fakeCluster) { fc.kill("client1", "client2") })
	if got.code != ExitUnavailable || !strings.HasPrefix(got.stderr, "no client service answers") {
		t.Errorf("unexpected result: %v", got)
	}
}

func TestPrintedCommandLinesNameTheDirectory(t *testing.T) {
	env := cli.NewEnv(Streams{}, Commands)
	env.Data, env.DataGiven = "it's mine", true
	for text, want := range map[string]string{
		"see paxosctl status, or paxosctl local status": `see paxosctl status --data 'it'\''s mine', or paxosctl local status --data 'it'\''s mine'`,
		"paxosctl backup show x, paxosctl backup x":     `paxosctl backup show x, paxosctl backup --data 'it'\''s mine' x`,
		"paxosctl local start --data x":                 "paxosctl local start --data x",
		"paxosctl tour says it, paxosctl nothing, not":  "paxosctl tour says it, paxosctl nothing, not",
	} {
		if got := env.AddClusterFlags(text); got != want {
			t.Errorf("%s\nis %s\nwant %s", text, got, want)
		}
	}
	if env.DataGiven = false; env.AddClusterFlags("paxosctl status") != "paxosctl status" {
		t.Error("the hint names a directory that was not given")
	}
	if got := run(t.Context(), nil, "del", "a", "b", "--data", "my data"); !strings.Contains(got.stderr,
		"paxosctl del --data 'my data' --end b a") {
		t.Errorf("unexpected result: %v", got)
	}
}
