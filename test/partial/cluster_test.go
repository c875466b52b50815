//go:build full

package partial

import (
	"context"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"paxos/client"
	"paxos/internal/cluster/local"
	"paxos/paxos"
	"paxos/sim/topology"
	"paxos/test/support/harness"
	"paxos/test/support/history"
	"paxos/test/support/netns"
	"paxos/test/support/testutil"
)

// electionTimeout is far above what a busy machine may hold a process up.
const electionTimeout = time.Second

// cluster is a cluster with a network namespace for each node, and the record of what it did.
type cluster struct {
	harness.API
	t       *testing.T
	world   *netns.World
	history *history.History
	tale    tale
	mu      sync.Mutex // guards tale
}

// boot starts and initialises the cluster of a topology.
func boot(t *testing.T, program string, top topology.Topology) *cluster {
	t.Helper()
	var nodes []local.Node
	var hosts []string
	roles := []paxos.RoleName{paxos.ProposerRole, paxos.AcceptorRole, paxos.LearnerRole, paxos.ClientRole}
	for r, many := range []int{top.Proposers, top.Acceptors, 2, 1} {
		for k := range many {
			id := fmt.Sprintf("%s%d", roles[r], k+1)
			nodes, hosts = append(nodes, local.Node{ID: paxos.NodeID(id), Role: roles[r]}), append(hosts, id)
		}
	}
	world, err := netns.NewFree("partial", hosts...)
	testutil.Must(t, err)
	t.Cleanup(func() { testutil.Must(t, world.Close()) })
	for i, host := range hosts {
		ip, port := world.Address(host), 3000+1000*slices.Index(roles, nodes[i].Role)
		nodes[i].Address, nodes[i].Gossip = fmt.Sprintf("%s:%d", ip, port), fmt.Sprintf("%s:%d", ip, port+10000)
	}
	for i, n := range nodes {
		args := append([]string{"node"}, local.Arguments(n, nodes)...)
		args = append(args, "--election-timeout", electionTimeout.String())
		if n.Role == paxos.AcceptorRole || n.Role == paxos.LearnerRole {
			dir := t.TempDir()
			args = append(append(args, "--data", filepath.Join(dir, "data")), harness.DiskFlags(dir)...)
		}
		harness.Spawn(t, hosts[i], world.Command(context.Background(), hosts[i], program, args...))
	}
	transport := &http.Transport{DialContext: world.Dial, MaxIdleConnsPerHost: 16}
	t.Cleanup(transport.CloseIdleConnections)
	api := harness.NewAPI(t, &http.Client{Timeout: 10 * time.Second, Transport: transport}, nodes)
	api.Await(20*time.Second, "the cluster is initialised", func() bool {
		status, _, err := api.Post("acceptor1", "/init", struct{}{})
		return err == nil && status == http.StatusOK
	})
	return &cluster{API: api, t: t, world: world, history: history.New("value-")}
}

// leader waits until exactly one proposer says that it leads.
func (c *cluster) leader() (id paxos.NodeID) {
	c.t.Helper()
	c.Await(20*electionTimeout, "one proposer leads", func() bool {
		var leading []paxos.NodeID
		for _, p := range c.IDs(paxos.ProposerRole) {
			var l client.Leader
			if c.Get(p, "/leader", &l) && l.Leading {
				leading = append(leading, p)
			}
		}
		if len(leading) == 1 {
			id = leading[0]
		}
		return len(leading) == 1
	})
	return id
}

// settled waits until one proposer leads and all others follow it: at the start
// several may campaign at once, and the last of them leads.
func (c *cluster) settled() (id paxos.NodeID) {
	c.t.Helper()
	c.Await(20*electionTimeout, "all proposers follow one", func() bool {
		id = ""
		for n, p := range c.IDs(paxos.ProposerRole) {
			var l client.Leader
			if !c.Get(p, "/leader", &l) || l.Leader == "" || l.Phase == "preparing" ||
				n > 0 && l.Leader != id || l.Leading != (l.Leader == p) {
				return false
			}
			id = l.Leader
		}
		return true
	})
	return id
}

// send sends one value and notes what came of it.
func (c *cluster) send() {
	begun := time.Now()
	if fate, _ := c.SendNext(c.history, "client1", "1s"); fate == history.Acknowledged {
		c.mu.Lock()
		c.tale.writes = append(c.tale.writes, write{begun, time.Now()})
		c.mu.Unlock()
	}
}

// watch gathers a proposer's elections until ctx ends.
func (c *cluster) watch(ctx context.Context, id paxos.NodeID) {
	ticker := time.NewTicker(100 * time.Millisecond)
	defer ticker.Stop()
	since := paxos.Number(0)
	for more := true; more; {
		select {
		case <-ctx.Done():
			more = false // once more, for what came last
		case <-ticker.C:
		}
		var page struct {
			Events     []client.Event
			Last, Lost paxos.Number
		}
		if !c.Get(id, fmt.Sprintf("/view-logs?kind=elected,stepped-down&limit=10000&since=%d", since), &page) {
			if !more {
				c.t.Errorf("%s does not tell of its elections", id)
			}
			continue
		}
		if page.Lost > 0 {
			c.t.Errorf("%s: %d events were lost", id, page.Lost)
		}
		since = page.Last
		c.mu.Lock()
		c.tale.events = append(c.tale.events, page.Events...)
		c.mu.Unlock()
	}
}
