package learners

import (
	"slices"
	"strings"
	"testing"
	"time"

	"paxos/internal/store/storetest"
	"paxos/internal/tlsnet"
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
	c := New(s.Node, book, tlsnet.Dialer{}, Meters{})
	t.Cleanup(c.Close)
	return c
}

func TestLearnersOnTheSameHostAreAskedFirst(t *testing.T) {
	for address, want := range map[string][]string{
		"a:9": {"a:1"},
		"b:9": {"b:2", "b:3"},
		"c:9": {"a:1", "b:2", "b:3"},
		"":    {"a:1", "b:2", "b:3"},
	} {
		var firsts []string
		for _, digit := range "123456789" {
			got := newClientAt(t, paxos.NodeID("client"+string(digit)), address).addresses()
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
	if got := newClientAt(t, "m3-client", "b:9").addresses(); got[0] != "b:3" {
		t.Errorf("got %v, want b:3 first", got)
	}
}

func TestQueriesReturnOnlyToANearerLearner(t *testing.T) {
	for _, c := range []struct {
		address string
		after   time.Duration
		want    int
	}{
		{"a:9", 0, 1}, {"a:9", nearAgainAfter, 0}, {"b:9", nearAgainAfter, 1}, {"c:9", nearAgainAfter, 1},
	} {
		client := newClientAt(t, "client1", c.address)
		client.turnTo(1)
		client.turnedAt.Add(-int64(c.after))
		if _, got := client.queryOrder(); got != c.want {
			t.Errorf("at %s, %v after a failure: learner %d is first, want %d", c.address, c.after, got, c.want)
		}
	}
}
