package paxos_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"paxos/paxos"
)

// threeSeeds are the acceptors and learners in a node's settings. Their Stamp is a hash of the acceptors.
var threeSeeds = paxos.Seeds{Acceptors: []paxos.NodeID{"a1", "a2", "a3"}, Learners: []paxos.NodeID{"l1", "l2"}}

func TestAConfigurationNamesEveryNodeOnce(t *testing.T) {
	for _, c := range []struct {
		config paxos.Seeds
		want   string
	}{
		{threeSeeds, ""},
		{paxos.Seeds{Acceptors: []paxos.NodeID{"a1"}}, ""},
		{paxos.Seeds{}, "at least one acceptor"},
		{paxos.Seeds{Learners: []paxos.NodeID{"l1"}}, "at least one acceptor"},
		{paxos.Seeds{Acceptors: []paxos.NodeID{"a1", "a2", "a1"}}, `node "a1" is named twice`},
		{paxos.Seeds{Acceptors: []paxos.NodeID{"a1"}, Learners: []paxos.NodeID{"a1"}}, `node "a1" is named twice`},
		{paxos.Seeds{Acceptors: []paxos.NodeID{"a1", ""}}, "1 to 63 characters"},
		{paxos.Seeds{Acceptors: []paxos.NodeID{"a1"}, Learners: []paxos.NodeID{"l 1"}},
			"only letters, digits and hyphens"},
	} {
		err := c.config.Check()
		if c.want == "" && err != nil || c.want != "" && (err == nil || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%v: %v, want %q", c.config, err, c.want)
		}
	}
}

func TestAnyTwoQuorumsShareAnAcceptor(t *testing.T) {
	for n := 1; n <= 9; n++ {
		c := paxos.Seeds{Acceptors: make([]paxos.NodeID, n)}
		if q := c.Quorum(); 2*q <= n || 2*(q-1) > n {
			t.Errorf("%d acceptors: Quorum = %d, want the smallest majority", n, q)
		}
	}
}

func TestStampDependsOnTheAcceptorsAndTheNumber(t *testing.T) {
	stamp := func(number paxos.Number, ids ...paxos.NodeID) paxos.Stamp {
		return paxos.Seeds{Number: number, Acceptors: ids}.Stamp()
	}
	base := stamp(0, "a1", "a2", "a3", "a4", "a5")
	if base != stamp(0, "a5", "a3", "a1", "a2", "a4") {
		t.Error("the order of the acceptors changes the stamp")
	}
	if base != (paxos.Seeds{Acceptors: []paxos.NodeID{"a1", "a2", "a3", "a4", "a5"},
		Learners: []paxos.NodeID{"l1"}}).Stamp() {
		t.Error("the learners change the stamp")
	}
	for name, other := range map[string]paxos.Stamp{
		"shrunk to three": stamp(0, "a1", "a2", "a3"), "one more": stamp(0, "a1", "a2", "a3", "a4", "a5", "a6"),
		"one renamed": stamp(0, "a1", "a2", "a3", "a4", "a6"), "another number": stamp(1, "a1", "a2", "a3", "a4", "a5"),
		"names run together": stamp(0, "a1a2", "a3", "a4", "a5"),
	} {
		if base == other {
			t.Errorf("%s: the stamp is the same", name)
		}
	}
	ids := []paxos.NodeID{"a3", "a1", "a2"}
	stamp(0, ids...)
	if !slices.Equal(ids, []paxos.NodeID{"a3", "a1", "a2"}) {
		t.Error("stamping sorted the configuration's own list")
	}
	if base.IsZero() || !(paxos.Stamp{}).IsZero() {
		t.Error("IsZero must be true only for the absent stamp")
	}
}

func TestHeaderRefusesMessagesForOthers(t *testing.T) {
	x, y, none := paxos.ClusterID{1}, paxos.ClusterID{2}, paxos.ClusterID{}
	stamp, other := threeSeeds.Stamp(), paxos.Seeds{Acceptors: []paxos.NodeID{"a1"}}.Stamp()
	ordinary := []paxos.Message{
		paxos.Prepare{}, paxos.Promise{}, paxos.Accept{}, paxos.Accepted{}, paxos.Nack{}, paxos.Heartbeat{}, paxos.Heard{},
		paxos.Highest{}, paxos.HighestIs{}, paxos.Learn{}, paxos.CatchUp{}, paxos.Chosen{}, paxos.Voted{}, paxos.Finish{},
		paxos.Propose{}, paxos.Proposed{}, paxos.Refused{}, paxos.Notify{}, paxos.Handover{},
	}
	survey := []paxos.Message{paxos.Survey{}, paxos.Surveyed{}}
	formation := []paxos.Message{paxos.Init{}, paxos.Initialised{}, paxos.Form{}, paxos.Formed{}, paxos.Enroll{}}
	local := []paxos.Message{paxos.Directory{}, paxos.Submit{}, paxos.Settled{}}
	for _, c := range []struct {
		name       string
		own, sent  paxos.ClusterID
		pass, stop [][]paxos.Message
	}{
		{"the same cluster", x, x, [][]paxos.Message{ordinary, survey, formation, local}, nil},
		{"another cluster", x, y, [][]paxos.Message{formation, local}, [][]paxos.Message{ordinary, survey}},
		{"the sender knows none", x, none, [][]paxos.Message{survey, formation, local}, [][]paxos.Message{ordinary}},
		{"the node knows none", none, x, [][]paxos.Message{survey, formation, local}, [][]paxos.Message{ordinary}},
		{"neither knows one", none, none, [][]paxos.Message{survey, formation, local}, [][]paxos.Message{ordinary}},
	} {
		h := paxos.Header{Node: "a1", Cluster: c.own, Config: stamp}
		for _, m := range slices.Concat(c.pass...) {
			if err := h.Check(paxos.Envelope{From: "p", To: "a1", Cluster: c.sent, Config: stamp,
				Message: m}); err != nil {
				t.Errorf("%s: %T: %v", c.name, m, err)
			}
		}
		for _, m := range slices.Concat(c.stop...) {
			if err := h.Check(paxos.Envelope{From: "p", To: "a1", Cluster: c.sent, Config: stamp,
				Message: m}); err == nil || !strings.Contains(err.Error(), "cluster") {
				t.Errorf("%s: %T: %v", c.name, m, err)
			}
		}
		for _, m := range slices.Concat(ordinary, survey, formation) {
			if err := h.Check(paxos.Envelope{To: "a2", Cluster: c.sent, Config: stamp, Message: m}); err == nil ||
				err.Error() != "this is a1, not a2" {
				t.Errorf("%T for another node: %v", m, err)
			}
			if err := h.Check(paxos.Envelope{To: "a1", Cluster: c.sent, Config: other, Message: m}); err == nil ||
				!strings.Contains(err.Error(), "configuration") {
				t.Errorf("%T under another configuration: %v", m, err)
			}
		}
	}
}

func TestHeaderAddressesOutgoingMessages(t *testing.T) {
	h := paxos.Header{Node: "a1", Cluster: paxos.ClusterID{1}, Config: threeSeeds.Stamp()}
	want := paxos.Envelope{From: "a1", To: "p1", Cluster: paxos.ClusterID{1}, Config: threeSeeds.Stamp(),
		Message: paxos.Init{}}
	if got := h.Envelope("p1", paxos.Init{}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestAHeaderErrorNamesBothClusters(t *testing.T) {
	err := (&paxos.HeaderError{Field: "cluster", Got: "", Want: "0100"}).Error()
	if err != "this node belongs to cluster 0100, not (none yet)" {
		t.Error(err)
	}
}

// Tells reports whether an acceptor sends a slot's value to the learners, and not just its digest.
func TestEveryQuorumHasAValueSenderAndSendersAreMinimal(t *testing.T) {
	for n := 1; n <= 7; n++ {
		c := paxos.Seeds{}
		for i := range n {
			c.Acceptors = append(c.Acceptors, paxos.NodeID(fmt.Sprint("a", (i*3)%n, "x", i))) // in no order
		}
		valuesSent := map[paxos.NodeID]int{}
		for slot := paxos.Slot(1); slot <= paxos.Slot(7*n); slot++ {
			senders, largeSenders := 0, 0
			for _, id := range c.Acceptors {
				if c.Unformed().Tells(id, slot, false) {
					senders++
					valuesSent[id]++
				}
				if c.Unformed().Tells(id, slot, true) {
					largeSenders++
				}
			}
			if silent := n - senders; silent != c.Quorum()-1 || largeSenders != 1 {
				t.Fatalf("of %d acceptors, %d omit the value of slot %d, and %d send it if it is large", n, silent,
					slot, largeSenders)
			}
		}
		for _, id := range c.Acceptors {
			if valuesSent[id] != valuesSent[c.Acceptors[0]] {
				t.Errorf("of %d acceptors, some send more values than others: %v", n, valuesSent)
			}
		}
	}
}
