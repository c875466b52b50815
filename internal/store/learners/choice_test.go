package learners

import (
	"slices"
	"strings"
	"testing"
	"time"

	"paxos/internal/node"
	"paxos/internal/security/tlsnet"
	"paxos/internal/store/storetest"
	"paxos/paxos"
)

// fixedBook has the addresses of each node, separated by spaces.
type fixedBook map[paxos.NodeID]string

func (b fixedBook) Addresses(id paxos.NodeID) []string { return strings.Fields(b[id]) }
func (fixedBook) Changed() <-chan struct{}             { return nil }

// newClientAt returns the client of a node at an address. One learner is on host a, and two are on host b.
func newClientAt(t *testing.T, id paxos.NodeID, address string) *Client {
	t.Helper()
	s, _ := storetest.New(t)
	s.Settings.ID, s.Settings.Learners = id, []string{"m1-learner", "m2-learner", "m3-learner"}
	book := fixedBook{id: address, "m1-learner": "a:1", "m2-learner": "b:2", "m3-learner": "b:3"}
	c := New(s.Shared, book, tlsnet.Dialer{}, nil)
	t.Cleanup(c.Close)
	return c
}

func TestLearnersOnTheSameHostAreAskedFirst(t *testing.T) {
	for address, want := range map[string][]string{
		"a:9":     {"a:1"},
		"c:9 a:9": {"a:1"},
		"b:9":     {"b:2", "b:3"},
		"c:9":     {"a:1", "b:2", "b:3"},
		"":        {"a:1", "b:2", "b:3"},
	} {
		var firsts []string
		for _, digit := range "123456789" {
			got := askOrder(newClientAt(t, paxos.NodeID("client"+string(digit)), address).ranking())
			if !slices.Equal(slices.Sorted(slices.Values(got)), []string{"a:1", "b:2", "b:3"}) {
				t.Fatalf("a client at %q asks %v, want each learner once", address, got)
			}
			firsts = append(firsts, got[0])
		}
		slices.Sort(firsts)
		if got := slices.Compact(firsts); !slices.Equal(got, want) {
			t.Errorf("clients at %q begin with %v, want %v", address, got, want)
		}
	}
}

func TestAMachinesOwnLearnerComesBeforeOthersOnItsHost(t *testing.T) {
	if got := askOrder(newClientAt(t, "m3-client", "b:9").ranking()); got[0] != "b:3" {
		t.Errorf("got %v, want b:3 first", got)
	}
}

// configuredRole is a role that knows a configuration. It cannot be run.
type configuredRole struct {
	paxos.Role
	configuration *paxos.Configuration
}

func (r configuredRole) Known() *paxos.Adoption {
	return &paxos.Adoption{Configuration: r.configuration}
}

func TestAJoiningLearnerIsAskedLastEvenOnTheSameHost(t *testing.T) {
	joining := &paxos.Configuration{
		Set:    paxos.Set{Learners: []paxos.NodeID{"m1-learner", "m2-learner", "m3-learner"}},
		Before: &paxos.Configuration{Set: paxos.Set{Learners: []paxos.NodeID{"m2-learner", "m3-learner"}}},
	}
	for _, id := range []paxos.NodeID{"client1", "m1-client"} {
		c := newClientAt(t, id, "a:9")
		c.node.Loop = node.New(node.Options{Role: configuredRole{configuration: joining}, Now: time.Now})
		if got := askOrder(c.ranking()); slices.Index(got, "a:1") != 2 {
			t.Errorf("%s asks %v, want a:1 last", id, got)
		}
	}
}

// The learners a, b and c are ranked in this order. Those beyond the first c.members are still joining, and count as
// lagging at best.
func TestLearnerIsChosenByConditionThenRank(t *testing.T) {
	for _, c := range []struct {
		conditions [3]int32
		members    int
		want       string
	}{
		{[3]int32{working, working, working}, 3, "a b c"},
		{[3]int32{lagging, working, working}, 3, "b c a"},
		{[3]int32{silent, lagging, lagging}, 3, "b c a"},
		{[3]int32{silent, silent, silent}, 3, "a b c"},
		{[3]int32{silent, lagging, working}, 2, "b c a"},
	} {
		r := ranking{members: c.members, learners: []*learner{{address: "a"}, {address: "b"}, {address: "c"}}}
		for i, l := range r.learners {
			l.condition.Store(c.conditions[i])
		}
		if got := strings.Join(askOrder(&r), " "); got != c.want {
			t.Errorf("conditions %v with %d members: got %s, want %s", c.conditions, c.members, got, c.want)
		}
	}
}

// askOrder returns the addresses in the order in which they would be asked.
func askOrder(r *ranking) (addresses []string) {
	var tried []*learner
	for l := r.choose(nil); l != nil; l = r.choose(tried) {
		tried, addresses = append(tried, l), append(addresses, l.address)
	}
	return addresses
}
