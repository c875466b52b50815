package ctl

import (
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"paxos/client"
	"paxos/internal/cluster/diagnose"
	"paxos/paxos"
	"paxos/test/support/ports"
)

// fakeCluster is a cluster of fake nodes whose health reports the test sets.
type fakeCluster struct {
	t      *testing.T
	health map[paxos.NodeID]*client.Health // nil: the node does not answer
	state  map[paxos.NodeID]map[string]any
	order  []paxos.NodeID
	// pending are nodes on Kubernetes whose pods are not scheduled, and why.
	pending map[paxos.NodeID]string
}

// roleByInitial maps the first letter of a node's id to its role.
var roleByInitial = map[string]paxos.RoleName{"p": paxos.ProposerRole, "a": paxos.AcceptorRole, "l": paxos.LearnerRole,
	"c": paxos.ClientRole}

// newFakeCluster returns a healthy cluster: proposer2 leads with ballot 7.
func newFakeCluster(t *testing.T) *fakeCluster {
	fc := &fakeCluster{t: t, health: map[paxos.NodeID]*client.Health{}, state: map[paxos.NodeID]map[string]any{}}
	fc.order = []paxos.NodeID{"proposer1", "proposer2", "proposer3", "acceptor1", "acceptor2", "acceptor3", "learner1",
		"learner2", "client1", "client2"}
	for _, id := range fc.order {
		role := roleByInitial[string(id[:1])]
		fc.health[id] = &client.Health{Node: id, Role: role, Cluster: paxos.ClusterID{7}, Status: "ok", Version: "v7"}
		ballot := map[string]any{"number": "7", "proposer": "proposer2", "start": "0000000000000001"}
		switch role {
		case paxos.ProposerRole:
			fc.state[id] = map[string]any{"phase": "following", "leader": "proposer2", "acceptors_answering": 3,
				"acceptors_needed": 2, "acceptors": []any{}}
			for _, a := range []string{"acceptor1", "acceptor2", "acceptor3"} {
				fc.setView(id, a, map[string]any{"answering": true, "heard": true, "standing": "member"})
			}
		case paxos.AcceptorRole:
			fc.state[id] = map[string]any{"standing": "member", "promise": ballot}
		case paxos.LearnerRole:
			fc.state[id] = map[string]any{"applied_watermark": "42"}
		default:
			fc.state[id] = map[string]any{"leader": "proposer2", "pending": 1}
		}
	}
	fc.state["proposer2"]["phase"], fc.state["proposer2"]["leading"] = "leading", true
	fc.state["proposer2"]["ballot"] = map[string]any{"number": "7", "proposer": "proposer2",
		"start": "0000000000000001"}
	return fc
}

// setView sets how a proposer sees an acceptor. A view has the JSON fields of api.Seen: "heard" means that the acceptor
// has answered at some time, and "answering" that it does so now.
func (fc *fakeCluster) setView(proposer paxos.NodeID, acceptor string, view map[string]any) {
	view["node"] = acceptor
	list, _ := fc.state[proposer]["acceptors"].([]any)
	for i, old := range list {
		if old.(map[string]any)["node"] == acceptor {
			list[i] = view
			return
		}
	}
	fc.state[proposer]["acceptors"] = append(list, view)
}

// setAllViews sets how every proposer sees an acceptor.
func (fc *fakeCluster) setAllViews(acceptor string, fields map[string]any) {
	for _, id := range []paxos.NodeID{"proposer1", "proposer2", "proposer3"} {
		fc.setView(id, acceptor, map[string]any{})
		view := map[string]any{}
		for name, value := range fields {
			view[name] = value
		}
		fc.setView(id, acceptor, view)
	}
}

// kill makes these nodes stop answering.
func (fc *fakeCluster) kill(ids ...paxos.NodeID) {
	for _, id := range ids {
		fc.health[id] = nil
	}
}

// forgetCluster makes these nodes forget their cluster.
func (fc *fakeCluster) forgetCluster(ids ...paxos.NodeID) {
	for _, id := range ids {
		fc.health[id].Status, fc.health[id].Cluster = "waiting", paxos.ClusterID{}
		fc.health[id].Why = "no quorum of acceptors has said yet which cluster this is"
	}
}

// wipeDisks gives these acceptors empty disks. They know of no member.
func (fc *fakeCluster) wipeDisks(ids ...paxos.NodeID) {
	fc.forgetCluster(ids...)
	for _, id := range ids {
		fc.state[id] = map[string]any{"standing": "blank"}
		fc.health[id].Why = "the disk is blank: waiting for the cluster to be initialised (paxosctl init)"
		fc.setAllViews(string(id), map[string]any{"heard": true, "silent_ms": "200", "standing": "blank"})
	}
}

// clearLeader makes all proposers followers. answering is how many acceptors answer each of them.
func (fc *fakeCluster) clearLeader(answering int) {
	for _, id := range []paxos.NodeID{"proposer1", "proposer2", "proposer3"} {
		s := fc.state[id]
		s["phase"], s["leading"], s["leader"], s["acceptors_answering"] = "following", false, "", answering
	}
	fc.state["client1"]["leader"], fc.state["client2"]["leader"] = "", ""
}

// start starts the nodes, and returns their addresses. entry is an extra server that lists the members, as gossip
// would. gossip maps a node's index and real address to the address in that list.
func (fc *fakeCluster) start(gossip func(i int, address string) string) (addresses map[paxos.NodeID]string,
	entry string) {
	fc.t.Helper()
	addresses = map[paxos.NodeID]string{}
	members := client.Members{Node: "client1"}
	for i, id := range fc.order {
		addresses[id] = ports.Closed(fc.t)
		if health := fc.health[id]; health != nil {
			health.State = fc.state[id]
			addresses[id] = serveJSON(fc.t, http.StatusOK, health)
		}
		members.Members = append(members.Members,
			client.Member{ID: id, Role: roleByInitial[string(id[:1])], REST: gossip(i, addresses[id]), State: "alive"})
	}
	return addresses, serveJSON(fc.t, http.StatusOK, members)
}

var muteView = map[string]any{"heard": true, "silent_ms": "1200", "standing": "mute"}

// scenario is a fault to set up in a healthy cluster, and the exit code that explain must then return.
type scenario struct {
	setUp func(*fakeCluster)
	code  int
}

// scenarios has the faults by name. The expected output of each is in testdata/explain/NAME.txt.
var scenarios = map[string]scenario{
	"healthy": {func(*fakeCluster) {}, ExitOK},
	"one-acceptor-down": {func(fc *fakeCluster) {
		fc.kill("acceptor1")
		fc.setAllViews("acceptor1", map[string]any{"heard": true, "silent_ms": "125000"})
		fc.state["proposer2"]["acceptors_answering"] = 2
	}, ExitOK},
	"two-acceptors-down": {func(fc *fakeCluster) {
		fc.kill("acceptor1", "acceptor2")
		fc.clearLeader(1)
		fc.setAllViews("acceptor1", map[string]any{"heard": true, "silent_ms": "3240"})
		fc.setAllViews("acceptor2", map[string]any{})
	}, ExitUnavailable},
	"all-down": {func(fc *fakeCluster) { fc.kill(fc.order...) }, ExitUnavailable},
	"not-initialised": {func(fc *fakeCluster) {
		fc.clearLeader(0)
		fc.forgetCluster(fc.order...)
		fc.wipeDisks("acceptor1", "acceptor2", "acceptor3")
	}, ExitUnavailable},
	"lost-disk": {func(fc *fakeCluster) {
		const why = "this disk is blank, and acceptor2 is a member of cluster 07: it is taken in as a new one when " +
			"that has version 2"
		fc.health["acceptor1"].Status, fc.health["acceptor1"].Why = "mute", why
		fc.state["acceptor1"] = map[string]any{"standing": "blank"}
		fc.setAllViews("acceptor1", map[string]any{"heard": true, "silent_ms": "200", "standing": "blank", "why": why})
		fc.setView("proposer3", "acceptor1",
			map[string]any{"heard": true, "silent_ms": "200", "standing": "member", "stranger": true})
		fc.state["proposer2"]["acceptors_answering"] = 2
	}, ExitOK},
	"damaged-disks": {func(fc *fakeCluster) {
		fc.clearLeader(1)
		for _, id := range []paxos.NodeID{"acceptor2", "acceptor3"} {
			fc.health[id].Status, fc.health[id].Why = "mute", "segment 3 is damaged at byte 4096"
			fc.state[id]["standing"] = "mute"
			fc.setAllViews(string(id), muteView)
		}
	}, ExitUnavailable},
	"disk-full": {func(fc *fakeCluster) {
		fc.setView("proposer2", "acceptor3", map[string]any{"answering": true, "heard": true, "disk_full": true})
	}, ExitOK},
	"clone": {func(fc *fakeCluster) { // one proposer and one learner have noticed the clone
		why := "it went back: it had 9000 records before, and 8000 when start 7 began"
		fc.setView("proposer2", "acceptor3",
			map[string]any{"heard": true, "silent_ms": "200", "standing": "member", "cloned": why})
		fc.state["proposer2"]["acceptors_answering"] = 2
		fc.state["learner1"]["clones"] = []any{map[string]any{"node": "acceptor3", "why": why}}
	}, ExitOK},
	"clone-that-only-a-learner-saw": {func(fc *fakeCluster) {
		fc.clearLeader(1)
		fc.kill("acceptor1", "proposer2", "proposer3")
		fc.state["learner2"]["clones"] = []any{map[string]any{"node": "acceptor3",
			"why": "two processes began with one state of it: start 7 is both run 1 and run 2"}}
	}, ExitUnavailable},
	"no-learner": {func(fc *fakeCluster) {
		fc.kill("learner1")
		fc.health["learner2"].Status, fc.health["learner2"].Why = "waiting",
			"the log is truncated below slot 90, and the state is older"
		fc.state["learner2"]["behind_truncated_log"] = "90"
	}, ExitUnavailable},
	"no-proposer": {func(fc *fakeCluster) { fc.kill("proposer1", "proposer2", "proposer3") }, ExitUnavailable},
	"no-client":   {func(fc *fakeCluster) { fc.kill("client1", "client2") }, ExitUnavailable},
	"cut-off": {func(fc *fakeCluster) { // two acceptors answer paxosctl, but not the proposers
		fc.clearLeader(1)
		fc.setAllViews("acceptor1", map[string]any{"heard": true, "silent_ms": "9000"})
		fc.setAllViews("acceptor2", map[string]any{"heard": true, "silent_ms": "9000"})
	}, ExitUnavailable},
	"leader-left-alone": {func(fc *fakeCluster) { // the leader has lost its quorum, but not stepped down
		fc.state["proposer2"]["acceptors_answering"] = 1
	}, ExitUnavailable},
	"election": {func(fc *fakeCluster) { fc.clearLeader(3) }, ExitUnavailable},
	"after-a-start": {func(fc *fakeCluster) { // the proposers have only just started
		fc.clearLeader(0)
		for _, id := range []paxos.NodeID{"proposer1", "proposer2", "proposer3"} {
			fc.state[id]["fresh"] = true
		}
		fc.setAllViews("acceptor2", map[string]any{})
		fc.setAllViews("acceptor3", map[string]any{})
	}, ExitUnavailable},
	"election-after-a-start": {func(fc *fakeCluster) { // one proposer has only just started
		fc.clearLeader(0)
		fc.state["proposer1"]["fresh"] = true
	}, ExitUnavailable},
	"disk-was-full": {func(fc *fakeCluster) { // only an earlier leader saw a full disk
		fc.setView("proposer1", "acceptor3",
			map[string]any{"answering": true, "heard": true, "standing": "member", "disk_full": true})
	}, ExitOK},
	"all-disks-lost": {func(fc *fakeCluster) {
		fc.clearLeader(0)
		fc.forgetCluster("proposer1", "proposer2", "proposer3")
		fc.wipeDisks("acceptor1", "acceptor2", "acceptor3")
	}, ExitUnavailable},
	"two-disks-lost": {func(fc *fakeCluster) { // the silent third acceptor may still have its disk
		fc.clearLeader(0)
		fc.forgetCluster("proposer1", "proposer2", "proposer3", "learner1")
		fc.wipeDisks("acceptor1", "acceptor2")
		fc.kill("acceptor3")
	}, ExitUnavailable},
	"one-blank-the-others-silent": {func(fc *fakeCluster) {
		fc.clearLeader(0)
		fc.forgetCluster("proposer1", "proposer2", "proposer3", "learner1", "learner2", "client1", "client2")
		fc.wipeDisks("acceptor1")
		fc.kill("acceptor2", "acceptor3")
	}, ExitUnavailable},
	"blank-and-no-proposer": {func(fc *fakeCluster) {
		fc.kill("proposer1", "proposer2", "proposer3")
		fc.forgetCluster("learner1", "learner2", "client1", "client2")
		fc.wipeDisks("acceptor1", "acceptor2", "acceptor3")
	}, ExitUnavailable},
	"being-formed": {func(fc *fakeCluster) {
		fc.clearLeader(0)
		fc.forgetCluster("proposer1", "proposer2", "proposer3", "learner1", "learner2", "client1", "client2")
		fc.wipeDisks("acceptor1", "acceptor2")
		fc.state["acceptor1"]["standing"], fc.health["acceptor1"].Cluster = "forming", paxos.ClusterID{9}
		fc.kill("acceptor3")
	}, ExitUnavailable},
	"gossip-forgot": {func(fc *fakeCluster) { // gossip knows one acceptor; no node reports how many exist
		fc.kill("proposer1", "proposer2", "proposer3")
		fc.order = []paxos.NodeID{"proposer1", "acceptor1", "learner1", "client1"}
	}, ExitUnavailable},
}

func TestExplainNamesTheCauseOfEachFault(t *testing.T) {
	golden, err := filepath.Abs(filepath.Join("testdata", "explain"))
	if err != nil {
		t.Fatal(err)
	}
	t.Chdir(t.TempDir()) // a directory without a local cluster
	for name, sc := range scenarios {
		t.Run(name, func(t *testing.T) {
			fc := newFakeCluster(t)
			sc.setUp(fc)
			addresses, entry := fc.start(func(_ int, address string) string { return address })
			got := run(t.Context(), nil, "explain", "--endpoints", entry)
			text := got.stdout + "---\n" + got.stderr
			for id, address := range addresses {
				text = strings.ReplaceAll(text, address, "ADDRESS-OF-"+string(id))
			}
			if got.code != sc.code {
				t.Errorf("want exit code %d: %v", sc.code, got)
			}
			file := filepath.Join(golden, name+".txt")
			if *update {
				if err := os.MkdirAll(golden, 0o755); err != nil {
					t.Fatal(err)
				}
				if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
					t.Fatal(err)
				}
			}
			want, err := os.ReadFile(file)
			if err != nil || string(want) != text {
				t.Errorf("%s (go test ./internal/ctl -run TestExplain -update writes it): %v\n%s", file, err, text)
			}
			asJSON := run(t.Context(), nil, "explain", "-o", "json", "--endpoints", entry)
			var e diagnose.Explanation
			if err := json.Unmarshal([]byte(asJSON.stdout), &e); err != nil || asJSON.code != sc.code ||
				e.Writes.Possible != (sc.code == ExitOK) ||
				!strings.HasPrefix(got.stdout, "writes: "+e.Writes.Sentence+"\n") {
				t.Errorf("%v: %v", err, asJSON)
			}
		})
	}
}
