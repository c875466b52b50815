package ctl

import (
	"strings"
	"testing"

	"paxos/client"
	"paxos/paxos"
)

// A fakeCluster (explain_test.go) is a set of servers with health reports that a test sets. A scenario is a fault in
// it, with the exit code that paxosctl explain must then return.

var threeAcceptors, fourAcceptors = []paxos.NodeID{"acceptor1", "acceptor2", "acceptor3"},
	[]paxos.NodeID{"acceptor1", "acceptor2", "acceptor3", "acceptor4"}

// addAcceptor4 simulates a mistake in the ConfigMap, after which acceptor1 and the proposers were restarted.
func (fc *fakeCluster) addAcceptor4() {
	fc.clearLeader(0)
	for _, id := range []paxos.NodeID{"proposer1", "proposer2", "proposer3"} {
		fc.forgetCluster(id)
		fc.state[id]["acceptors_needed"] = 3
		for _, a := range fourAcceptors {
			fc.setView(id, string(a), map[string]any{})
		}
	}
	fc.health["acceptor1"].Status = "mute"
	fc.health["acceptor1"].Why = "the disk was made for the acceptors [acceptor1 acceptor2 acceptor3], " +
		"the configuration says [acceptor1 acceptor2 acceptor3 acceptor4]"
	for id, health := range fc.health {
		health.Acceptors = threeAcceptors
		if id == "acceptor1" || strings.HasPrefix(string(id), "proposer") {
			health.Acceptors = fourAcceptors
		}
	}
}

// Add scenarios to the table in explain_test.go.
func init() {
	scenarios["acceptor-added"] = scenario{(*fakeCluster).addAcceptor4, ExitUnavailable}
	scenarios["one-learner-has-another-list"] = scenario{func(fc *fakeCluster) {
		for _, health := range fc.health {
			health.Acceptors = threeAcceptors
		}
		fc.health["learner2"].Acceptors = fourAcceptors
		fc.forgetCluster("learner2")
	}, ExitOK}
	scenarios["rolling-upgrade"] = scenario{(*fakeCluster).upgradeClients, ExitOK}
	scenarios["disk-full-as-it-says"] = scenario{func(fc *fakeCluster) {
		fc.health["acceptor3"].Disk = &client.Disk{Full: true, Used: 95_000_000_000, Size: 100_000_000_000,
			Free: 5_000_000_000, Path: "/data/paxos",
			Why: "the file system at /data has 5000000000 of 100000000000 bytes free: " +
				"remove other files; deleting keys does not help"}
	}, ExitOK}
}

// The commands that explain suggests correct the ConfigMap, and restart the nodes that read the wrong one.
func TestExplainCorrectsAWrongAcceptorListWithoutDeleting(t *testing.T) {
	t.Chdir(t.TempDir())
	fc := newFakeCluster(t)
	fc.addAcceptor4()
	fc.deployOnKube()
	got := run(t.Context(), nil, "explain", "--kube")
	for _, want := range []string{
		"writes: NO: nodes were started with different lists of acceptors, and refuse each other: " +
			"proposer1, proposer2, proposer3, acceptor1 with acceptor1, acceptor2, acceptor3, acceptor4; " +
			"the cluster has acceptor1, acceptor2, acceptor3\n",
		"quorum: 2 of 3 acceptors; 2 vote, 0 more may fail\n",
		"\n  kubectl --context here -n paxos patch configmap paxos-config --type merge " +
			"-p '{\"data\":{\"PAXOS_ACCEPTORS\":\"acceptor1,acceptor2,acceptor3\"}}'  # ",
		"\n  kubectl --context here -n paxos rollout restart deployment proposer1 proposer2 proposer3 acceptor1  ",
	} {
		if !strings.Contains(got.stdout, want) {
			t.Errorf("want %q", want)
		}
	}
	for _, bad := range []string{"deploy-paxos-k8s.sh", "cleanup", "human", "\n  acceptor4"} {
		if strings.Contains(got.stdout+got.stderr, bad) {
			t.Errorf("the output must not contain %q", bad)
		}
	}
	if got.code != ExitUnavailable || t.Failed() {
		t.Fatalf("unexpected result: %v", got)
	}
}

// upgradeClients gives only the client services the new version.
func (fc *fakeCluster) upgradeClients() {
	for id, health := range fc.health {
		health.Version = "1734c60"
		if strings.HasPrefix(string(id), "client") {
			health.Version = "0b28590"
		}
	}
}

// explain trusts a node's own advice about its disk, and suggests deletes only if the node gives none.
func TestExplainAdvisesDeletesOnlyIfTheyFreeSpace(t *testing.T) {
	t.Chdir(t.TempDir())
	for why, wantAdvice := range map[string]bool{"remove other files; deleting keys does not help": false,
		"delete keys and compact": false, "": true} {
		fc := newFakeCluster(t)
		fc.health["acceptor3"].Disk = &client.Disk{Full: true, Why: why}
		fc.health["acceptor2"].Disk = fc.health["acceptor3"].Disk // one full disk would not stop writes
		_, entry := fc.start(func(_ int, address string) string { return address })
		got := run(t.Context(), nil, "explain", "--endpoints", entry)
		if got.code != ExitUnavailable || strings.Contains(got.stdout+got.stderr, "paxosctl compact") != wantAdvice ||
			!strings.Contains(got.stdout, "acceptor3 has no room: "+why) {
			t.Errorf("%q: want deletes advised: %v\n%v", why, wantAdvice, got)
		}
	}
}
