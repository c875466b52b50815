package ctl

import (
	"strings"
	"testing"

	"paxos/client"
	"paxos/paxos"
)

var three, four = []paxos.NodeID{"acceptor1", "acceptor2", "acceptor3"}, []paxos.NodeID{"acceptor1", "acceptor2", "acceptor3", "acceptor4"}

// addAcceptor4 simulates a mistake in the ConfigMap, after which acceptor1 and the proposers were restarted.
func (h *hamlet) addAcceptor4() {
	h.nobodyLeads(0)
	for _, id := range []paxos.NodeID{"proposer1", "proposer2", "proposer3"} {
		h.startedAnew(id)
		h.state[id]["acceptors_needed"] = 3
		for _, a := range four {
			h.sees(id, string(a), map[string]any{})
		}
	}
	h.health["acceptor1"].Status = "mute"
	h.health["acceptor1"].Why = "the disk was made for the acceptors [acceptor1 acceptor2 acceptor3], the configuration says [acceptor1 acceptor2 acceptor3 acceptor4]"
	for id, health := range h.health {
		health.Acceptors = three
		if id == "acceptor1" || strings.HasPrefix(string(id), "proposer") {
			health.Acceptors = four
		}
	}
}

func init() {
	explainScenes["acceptor-added"] = explainScene{(*hamlet).addAcceptor4, ExitUnavailable}
	explainScenes["one-learner-has-another-list"] = explainScene{func(h *hamlet) {
		for _, health := range h.health {
			health.Acceptors = three
		}
		h.health["learner2"].Acceptors = four
		h.startedAnew("learner2")
	}, ExitOK}
	explainScenes["rolling-upgrade"] = explainScene{(*hamlet).upgrade, ExitOK}
	explainScenes["disk-full-as-it-says"] = explainScene{func(h *hamlet) {
		h.health["acceptor3"].Disk = &client.Disk{Full: true, Used: 95_000_000_000, Size: 100_000_000_000, Free: 5_000_000_000, Path: "/data/paxos", Why: "the file system at /data has 5000000000 of 100000000000 bytes free: remove other files; deleting keys does not help"}
	}, ExitOK}
}

// The commands that explain suggests correct the ConfigMap, and restart the nodes that read the wrong one.
func TestExplainCorrectsAWrongAcceptorListWithoutDeleting(t *testing.T) {
	t.Chdir(t.TempDir())
	h := newHamlet(t)
	h.addAcceptor4()
	h.onKube()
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
		if !strings.Contains(got.out, want) {
			t.Errorf("want %q", want)
		}
	}
	for _, bad := range []string{"deploy-paxos-k8s.sh", "cleanup", "human", "\n  acceptor4"} {
		if strings.Contains(got.out+got.err, bad) {
			t.Errorf("%q is of no help", bad)
		}
	}
	if got.code != ExitUnavailable || t.Failed() {
		t.Fatalf("%v", got)
	}
}

// upgrade gives only the client services the new version.
func (h *hamlet) upgrade() {
	for id, health := range h.health {
		health.Version = "1734c60"
		if strings.HasPrefix(string(id), "client") {
			health.Version = "0b28590"
		}
	}
}

// explain trusts a node's own advice.
func TestDeletesAreAdvisedWhereTheyMakeRoom(t *testing.T) {
	t.Chdir(t.TempDir())
	for why, helps := range map[string]bool{"remove other files; deleting keys does not help": false, "delete keys and compact": false, "": true} {
		h := newHamlet(t)
		h.health["acceptor3"].Disk = &client.Disk{Full: true, Why: why}
		h.health["acceptor2"].Disk = h.health["acceptor3"].Disk // one full disk would not stop writes
		_, entry := h.start(func(_ int, address string) string { return address })
		got := run(t.Context(), nil, "explain", "--endpoints", entry)
		if got.code != ExitUnavailable || strings.Contains(got.out+got.err, "paxosctl compact") != helps || !strings.Contains(got.out, "acceptor3 has no room: "+why) {
			t.Errorf("%q: want deletes advised: %v\n%v", why, helps, got)
		}
	}
}
