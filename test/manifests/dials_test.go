package manifests

import (
	"bufio"
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"paxos/client"
	"paxos/internal/cluster/local"
	"paxos/internal/disk/wal"
	"paxos/paxos"
	"paxos/test/support/ports"
	"paxos/test/support/testutil"
)

// notLogged lists the allowed connections that a short run does not show in the logs, with the reason.
var notLogged = map[string]string{
	"client to learner": "reads use plain HTTP, not a stream; successful reads prove the connection",
	"client to client":  "the web page's feed asks by plain HTTP, and only while a page is open",
}

// nodeConnections is the table of connections between roles that the NetworkPolicies allow. This test compares it with
// ten real processes. Every stream that was opened or attempted must be allowed, and every entry in which a role sends
// first (initiates) must have been seen.
func TestConnectionTableMatchesRealNodes(t *testing.T) {
	if testing.Short() {
		t.Skip("starts ten processes")
	}
	c := newLoggingCluster(t)
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	// On a busy machine the leader may change before it is stopped, so that no handover happens. The run is repeated
	// until all connections were seen.
	var seen map[string]int
	for attempts := 0; attempts < 4 && !allSeen(seen); attempts++ {
		exerciseCluster(ctx, t, c)
		seen = loggedConnections(t, c)
	}
	for _, l := range nodeConnections {
		pair := l.from + " to " + l.to
		if isMissing(l, seen) {
			t.Errorf("no %s was seen opening a stream to a %s", l.from, l.to)
		}
		t.Logf("%-20s %4d seen", pair, seen[pair])
	}
	for pair := range seen {
		if from, to, _ := strings.Cut(pair, " to "); !mayOpen(from, to) {
			t.Errorf("a stream from %s was opened, but the table does not allow it", pair)
		}
	}
}

// isMissing reports whether a connection that must appear in the logs was not seen.
func isMissing(l allowedConnection, seen map[string]int) bool {
	pair := l.from + " to " + l.to
	return l.initiates && notLogged[pair] == "" && seen[pair] == 0
}

func allSeen(seen map[string]int) bool {
	return !slices.ContainsFunc(nodeConnections, func(l allowedConnection) bool { return isMissing(l, seen) })
}

// newLoggingCluster builds the program, and returns a cluster of ten nodes that log every stream.
func newLoggingCluster(t *testing.T) *local.Cluster {
	t.Helper()
	dir := t.TempDir()
	program, err := testutil.Builder{Module: repository}.Build("./cmd/paxosctl", dir)
	testutil.Must(t, err)
	offset := ports.Offset(t)
	o := local.Options{Dir: filepath.Join(dir, "cluster"), Program: []string{program, "node"}, Attached: true,
		PortOffset: offset,
		Args:       []string{"--log-level", "debug", "--log-format", "json"}}
	if wal.CheckFileSystem(dir) != nil {
		o.AcceptorArgs = []string{"--allow-unsafe-filesystem"}
	}
	c, err := local.New(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := c.Kill(); err != nil {
			t.Error(err)
		}
	})
	return c
}

// exerciseCluster triggers every kind of connection. A cluster is created, written to and read. A lease ends, a leader
// stops and hands over, and a leader and a learner are killed and restarted.
func exerciseCluster(ctx context.Context, t *testing.T, c *local.Cluster) {
	t.Helper()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	check(c.Start())
	_, err := c.Initialise(ctx, nil)
	check(err)
	leader, err := c.WaitReady(ctx, nil)
	check(err)
	var addresses []string
	for _, n := range c.NodesWithRole(paxos.ClientRole) {
		addresses = append(addresses, n.Address)
	}
	writeAndRead := func(value string) {
		t.Helper()
		for _, address := range addresses {
			user, err := client.New([]string{address})
			check(err)
			_, err = user.Send(ctx, value)
			check(err)
			_, err = user.Read(ctx, client.Cursor{}, 1)
			check(err)
		}
	}
	writeAndRead("before")
	check(expireLease(ctx, addresses))
	check(c.Stop(ctx, leader))
	next, err := c.WaitLeader(ctx)
	check(err)
	writeAndRead("handed over")
	// A running learner connects as soon as it can, and votes return over its stream. So other nodes connect first only
	// to a learner that is down.
	check(c.Kill(c.NodesWithRole(paxos.LearnerRole)[0].ID))
	user, err := client.New(addresses)
	check(err)
	_, err = user.Send(ctx, "without a learner")
	check(err)
	check(c.Kill(next))
	check(c.Start())
	_, err = c.WaitReady(ctx, nil)
	check(err)
	writeAndRead("after")
	check(c.Stop(ctx))
}

// expireLease lets a lease expire, which makes learners propose.
func expireLease(ctx context.Context, addresses []string) error {
	user, err := client.New(addresses)
	if err != nil {
		return err
	}
	if _, err = user.Grant(ctx, time.Second); err != nil {
		return err
	}
	for ; ; time.Sleep(100 * time.Millisecond) {
		if all, err := user.Leases(ctx); err != nil || len(all.Leases) == 0 {
			return err
		}
	}
}

// loggedConnections reads the connections from the nodes' logs. A receiver logs the caller, and a caller logs the
// target of a failed or lost connection.
func loggedConnections(t *testing.T, c *local.Cluster) map[string]int {
	t.Helper()
	roles := map[string]string{}
	for _, n := range c.Nodes() {
		roles[string(n.ID)] = string(n.Role)
	}
	seen := map[string]int{}
	for _, n := range c.Nodes() {
		f, err := os.Open(c.LogFile(n.ID))
		if err != nil {
			t.Fatal(err)
		}
		lines := bufio.NewScanner(f)
		for lines.Scan() {
			var entry struct{ Msg, Peer string }
			if json.Unmarshal(lines.Bytes(), &entry) != nil || roles[entry.Peer] == "" {
				continue
			}
			switch {
			case strings.HasPrefix(entry.Msg, "incoming stream ended"):
				seen[roles[entry.Peer]+" to "+string(n.Role)]++
			case strings.HasPrefix(entry.Msg, "no stream"):
				seen[string(n.Role)+" to "+roles[entry.Peer]]++
			}
		}
		if err := lines.Err(); err != nil {
			t.Fatal(err)
		}
		_ = f.Close()
	}
	return seen
}
