package learners

import (
	"bytes"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"paxos/internal/node"
	"paxos/internal/store"
	"paxos/internal/store/query"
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
		"a:9":     {"a:1"},
		"c:9 a:9": {"a:1"},
		"b:9":     {"b:2", "b:3"},
		"c:9":     {"a:1", "b:2", "b:3"},
		"":        {"a:1", "b:2", "b:3"},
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
		c.Loop = node.New(node.Options{Role: configuredRole{configuration: joining}, Now: time.Now})
		if got := c.addresses(); slices.Index(got, "a:1") != 2 {
			t.Errorf("%s asks %v, want a:1 last", id, got)
		}
	}
}

// answeringLearners is a transport to learners that answer every query, except for the one that is down.
type answeringLearners struct {
	down  string
	asked []string
}

// RoundTrip implements http.RoundTripper.
func (l *answeringLearners) RoundTrip(r *http.Request) (*http.Response, error) {
	if l.asked = append(l.asked, r.URL.Host); r.URL.Host == l.down {
		return nil, io.ErrUnexpectedEOF
	}
	body := (&query.Answer{}).Append(nil)
	return &http.Response{StatusCode: http.StatusOK, Header: http.Header{}, ContentLength: int64(len(body)),
		Body: io.NopCloser(bytes.NewReader(body))}, nil
}

func TestQueriesReturnToTheNearLearnerWhenItAnswersAgain(t *testing.T) {
	for _, id := range []paxos.NodeID{"client1", "m1-client"} {
		c := newClientAt(t, id, "a:9")
		near, far := "a:1", c.addresses()[1]
		for i, step := range []struct {
			after time.Duration
			down  string
			want  []string
		}{
			{0, near, []string{near, far}},
			{0, near, []string{far}},
			{nearAgainAfter, near, []string{near, far}},
			{0, "", []string{far}},
			{nearAgainAfter, "", []string{near}},
			{0, "", []string{near}},
		} {
			learners := &answeringLearners{down: step.down}
			c.http.Transport = learners
			c.turnedAt.Add(-int64(step.after))
			_, err := c.Query(t.Context(), store.Read{Timeout: time.Minute}, &query.Query{})
			if err != nil || !slices.Equal(learners.asked, step.want) {
				t.Fatalf("%s, step %d: asked %v, want %v; error: %v", id, i, learners.asked, step.want, err)
			}
		}
	}
}

func TestOneQueryProbesAndOnlyForANearerLearner(t *testing.T) {
	for address, want := range map[string]bool{"a:9": true, "b:9": false, "c:9": false} {
		c := newClientAt(t, "client1", address)
		c.turnTo(1)
		c.turnedAt.Add(-int64(nearAgainAfter))
		if first, second := c.probesNear(c.addressList()), c.probesNear(c.addressList()); first != want || second {
			t.Errorf("at %s: two queries probe: %v and %v, want %v and false", address, first, second, want)
		}
	}
}
