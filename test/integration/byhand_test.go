//go:build release

package integration

import (
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"

	"paxos/internal/cluster/local"
	"paxos/paxos"
	"paxos/test/support/harness"
	"paxos/test/support/testutil"
)

// docs/guides/course.md shows how to run a round of Paxos by hand, with curl. This test runs those commands on a
// cluster that already has a log, a replaced member and a new leader. The helper manual writes keys before and after
// them, and checks that none is lost.
func TestByHandGuideWorksAfterHistoryAndChangedMembers(t *testing.T) {
	onNodesAndMachines(t, func(t *testing.T, c *cluster) {
		c.AwaitVersion(paxos.Reads) // the newest cluster version
		c.mustCtl("send before")
		lines := []string{"local add acceptor4", "member replace acceptor1=acceptor4", "local remove acceptor1"}
		if c.leader().Machine() != "" {
			lines = []string{"local add m4", "member replace m1=m4", "local remove m1"}
		}
		for _, line := range lines {
			c.mustCtl(line)
		}
		manual := c.NewManualProposer()
		leader := c.leader()
		c.must(c.Kill(leader))
		manual.Write()
		testutil.Must(t, c.Start(leader), c.WaitAnswering(harness.Context(t), nil))
		nodes := map[paxos.RoleName][]paxos.NodeID{}
		for _, role := range paxos.Roles() {
			nodes[role] = c.IDs(role)
		}
		addressOf := func(id paxos.NodeID) string { return c.At(id, "") }
		harness.CourseLessons{Root: "../..", Nodes: nodes, Address: addressOf}.Run(t)
		manual.CheckAll(c.audit)
		var got []string
		all, _ := c.Values(nodes[paxos.LearnerRole][0])
		for _, v := range all {
			got = append(got, v.Value)
			// These are the value sent above, and then the values that the guide's lessons get chosen.
		}
		want := []string{"before", "blue", "after blue", "yellow", "after yellow", "truce"}
		if !slices.Equal(got, want) {
			t.Errorf("the log has %q, want %q", got, want)
		}
	})
}

// Each case is an invalid request that a reader of the guide might send, and a part of the error that it must get.
func TestByHandMistakesGetHelpfulErrors(t *testing.T) {
	t.Parallel()
	c := startClusterAsGiven(t, local.Options{})
	for _, x := range []struct {
		to               paxos.NodeID
		path, body, want string
	}{
		{"proposer1", "/hold?for=1h", ``, "from 1s to 30m"},
		{"acceptor1", "/prepare", `{"ballot":"one"}`, `ballot`},
		{"acceptor1", "/prepare", `{"ballot":1,"proposer":"João"}`, `field \"proposer\"`},
		{"acceptor1", "/prepare", `{"ballot":-1}`, `ballot`},
		{"acceptor1", "/prepare", `{"ballot":100,"slot":0}`, "slots count from 1"},
		{"acceptor1", "/prepare", `{"ballot":100,"value":"blue"}`, `value`},
		{"acceptor1", "/accept", `{"value":"blue"}`, `\"ballot\" is missing`},
		{"acceptor1", "/accept", `{"ballot":100}`, `\"value\" is missing`},
		{"acceptor1", "/accept", `{"ballot":100,"value":7}`, "a string is needed"},
		{"learner1", "/learn", `{"ballot":100,"value":"blue"}`, "acceptor3"},
	} {
		r, err := c.HTTP.Post(c.At(x.to, x.path), "", strings.NewReader(x.body))
		c.must(err)
		body, err := io.ReadAll(r.Body)
		testutil.Must(t, err, r.Body.Close())
		if r.StatusCode != http.StatusBadRequest || !strings.Contains(string(body), x.want) {
			t.Errorf("%s %s: %d %s, want 400 with %s", x.path, x.body, r.StatusCode, body, x.want)
		}
	}
}

// onNodesAndMachines runs a test on ten nodes and on three machines.
func onNodesAndMachines(t *testing.T, test func(*testing.T, *cluster)) {
	t.Parallel()
	for name, o := range map[string]local.Options{"ten nodes": {}, "three machines": {Machines: 3}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, startClusterAsGiven(t, o))
		})
	}
}

func (c *cluster) audit() (int, string) { return c.ctl("audit --data " + c.Dir()) }
