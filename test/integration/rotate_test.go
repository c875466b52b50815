//go:build release

package integration

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"paxos/gossip"
	"paxos/internal/cluster/local"
	"paxos/internal/security/certs"
	"paxos/paxos"
	"paxos/test/support/harness"
)

// awaitOnAllNodes waits until condition has been true for each node.
func (c *cluster) awaitOnAllNodes(what string, condition func(local.Node) bool) {
	c.t.Helper()
	pending := c.Nodes()
	c.Within(5*time.Second, what, func() bool {
		pending = slices.DeleteFunc(pending, condition)
		return len(pending) == 0
	})
}

// rollingRestart restarts nodes one at a time. Before it stops the next, it waits until the node is ready and the load
// has made progress.
func (c *cluster) rollingRestart(load *harness.Counters, ids ...paxos.NodeID) {
	c.t.Helper()
	for _, id := range ids {
		c.stop(id)
		c.must(c.Start(id))
		ctx := harness.Context(c.t)
		c.must(c.WaitJoined(ctx, nil, id))
		for ; c.status(id, "/readyz") != http.StatusOK; time.Sleep(10 * time.Millisecond) {
			c.must(ctx.Err())
		}
		load.Progress()
	}
}

// status returns the status of a GET, or 0 if there is no answer.
func (c *cluster) status(id paxos.NodeID, path string) int {
	return c.Call(http.MethodGet, id, path, "")
}

// dialTLS connects to a node. It presents its certificate even if the node does not list that certificate's authority.
func dialTLS(n local.Node, config *tls.Config) (*tls.Conn, error) {
	config = config.Clone()
	config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
		return &config.Certificates[0], nil
	}
	conn, err := tls.DialWithDialer(&net.Dialer{Timeout: harness.Patience}, "tcp", n.Address, config)
	if err != nil {
		return nil, err
	}
	if err := getHealthOver(conn); err != nil { // with TLS 1.3 a refusal comes after the handshake
		_ = conn.Close()
		return nil, err
	}
	return conn, nil
}

// getHealthOver sends GET /health over conn, and reads the response.
func getHealthOver(conn net.Conn) error {
	_, err := fmt.Fprintf(conn, "GET /health HTTP/1.1\r\nHost: %s\r\n\r\n", conn.RemoteAddr())
	if err = errors.Join(err, conn.SetDeadline(time.Now().Add(harness.Patience))); err != nil {
		return err
	}
	response, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err == nil {
		_, err = io.Copy(io.Discard, response.Body)
	}
	return err
}

// renewCertificates runs paxosctl certs renew. It waits until each node serves the certificate in its file, and accepts
// the operator's certificate.
func (c *cluster) renewCertificates(args string) {
	c.t.Helper()
	if code, out := c.ctl("certs renew --dir certs " + args); code != 0 {
		c.t.Fatalf("certs renew %s: %s", args, out)
	}
	config := c.operatorTLS()
	c.awaitOnAllNodes("in use: certs renew "+args, func(n local.Node) bool {
		want, err := certs.Read(c.Secrets().Certificate(string(n.ID)))
		c.must(err)
		conn, err := dialTLS(n, config)
		return err == nil && conn.Close() == nil && conn.ConnectionState().PeerCertificates[0].Equal(want[0])
	})
}

// oneNodePerRole lists the nodes that are restarted to show that all roles can open new connections to each other.
var oneNodePerRole = []paxos.NodeID{"acceptor1", "proposer1", "learner1", "client1"}

// The load is writers that increment counters. Its End fails the test if any write has failed.
func TestCertificatesAndTheirAuthorityAreExchangedUnderLoad(t *testing.T) {
	t.Parallel()
	c := startSecure(t, "load/")
	load := c.StartCounters("load/renewal/")
	old := c.operatorTLS()
	var open []*tls.Conn
	for _, n := range c.Nodes() {
		conn, err := dialTLS(n, old)
		c.must(err)
		defer func() { _ = conn.Close() }()
		open = append(open, conn)
	}
	streams := c.streamsOpened()
	c.renewCertificates("--new-key")
	for i, n := range c.Nodes() {
		now, err := certs.Read(c.Secrets().Certificate(string(n.ID)))
		c.must(errors.Join(err, getHealthOver(open[i])))
		if open[i].ConnectionState().PeerCertificates[0].Equal(now[0]) {
			t.Errorf("%s has its old certificate", n.ID)
		}
	}
	// An election opens streams too, so on a busy machine this need not be 0.
	t.Logf("%d open connections still answer; nodes opened %d streams meanwhile", len(open), c.streamsOpened()-streams)
	load.End("certificates renewed")

	load = c.StartCounters("load/authority/")
	// Add a new authority, renew the certificates under it, and then drop the old authority.
	c.renewCertificates("--authority")
	c.renewCertificates("certs/operator.local.crt") // a node that accepts this certificate has read the new ca.crt
	c.renewCertificates("")
	c.renewCertificates("--forget")
	old.RootCAs = c.operatorTLS().RootCAs
	c.awaitOnAllNodes("the old authority is refused", func(n local.Node) bool {
		conn, err := dialTLS(n, old)
		if err == nil {
			_ = conn.Close()
		}
		return err != nil && strings.Contains(err.Error(), "unknown certificate authority")
	})
	c.connect()
	c.rollingRestart(load, oneNodePerRole...)
	load.End("authority exchanged")
}

func (c *cluster) streamsOpened() (sum int) {
	for _, id := range c.IDs("") {
		_, rest, _ := strings.Cut(c.getBody(id, "/metrics"), "\npaxos_streams_opened_total")
		_, number, _ := strings.Cut(rest, " ")
		var n int
		_, err := fmt.Sscan(number, &n)
		c.must(err)
		sum += n
	}
	return sum
}

// getBody returns the body of an answer, which must have status 200.
func (c *cluster) getBody(id paxos.NodeID, path string) string {
	c.t.Helper()
	text, err := c.Read(id, path)
	c.must(err)
	return string(text)
}

func (c *cluster) writeGossipKeys(text string) {
	file := c.Secrets().GossipKeyFile()
	c.must(errors.Join(os.WriteFile(file+".new", []byte(text), 0o600), os.Rename(file+".new", file)))
}

// countJoinable returns how many nodes let a process with these gossip keys join. keys may be empty.
func (c *cluster) countJoinable(keys string) int {
	o := gossip.Options{Node: "client9", Role: paxos.ClientRole, Bind: "127.0.0.1:0", REST: c.Nodes()[0].Address,
		Label: certs.DefaultCluster, Fast: true}
	if keys != "" {
		o.KeyFile = c.t.TempDir() + "/keys"
		c.must(os.WriteFile(o.KeyFile, []byte(keys), 0o600))
	}
	g, err := gossip.Start(o)
	c.must(err)
	defer func() { _ = g.Stop(harness.Context(c.t)) }()
	var addresses []string
	for _, n := range c.Nodes() {
		addresses = append(addresses, n.Gossip)
	}
	n, _ := g.Join(addresses) // Join fails only if n is 0
	return n
}

func TestTheGossipKeyIsExchangedUnderLoad(t *testing.T) {
	t.Parallel()
	c := startSecure(t, "load/")
	text, err := os.ReadFile(c.Secrets().GossipKeyFile())
	c.must(err)
	old, next := string(text), gossip.NewKey()
	load := c.StartCounters("load/")
	// A node encrypts with the first key of its file, and decrypts with any. So: add the new key, put it first, drop
	// the old.
	for step, keys := range []string{old + next, next + old, next} {
		c.writeGossipKeys(keys)
		c.awaitOnAllNodes("the keys are read", func(n local.Node) bool {
			return strings.Count(c.readLog(n.ID), "gossip: the keys are") == step+2
		})
	}
	c.rollingRestart(load, "client1") // it finds the others by gossip alone
	load.End("gossip key exchanged")
	if withOld, withNext := c.countJoinable(old), c.countJoinable(next); withOld != 0 || withNext == 0 {
		t.Errorf("%d nodes can be joined with the old key, and %d with the new one", withOld, withNext)
	}
	if strings.Contains(c.readLog("client1"), noGossipKey) {
		t.Error("a node with a gossip key warns that it has none")
	}
}

// withTLSRequire returns a handle on the same cluster, which starts nodes with TLS and this --tls-require.
func (c *cluster) withTLSRequire(require string) *cluster {
	next, o := c.clone(), c.Options
	o.TLS, o.Args = true, []string{"--tls-require", require}
	next.SetOptions(o)
	next.connect()
	return next
}

func TestPlainClusterGetsTLSAndAGossipKeyUnderLoad(t *testing.T) {
	t.Parallel()
	plain := startClusterAsGiven(t, local.Options{})
	plain.must(plain.Secrets().Make(plain.Nodes()))
	key := gossip.NewKey()
	restartAll := func(load *harness.Counters, require, keys string) *cluster {
		c := plain.withTLSRequire(require)
		c.writeGossipKeys(keys)
		c.rollingRestart(load, c.IDs("")...)
		load.End("all restarted with --tls-require " + require)
		return c
	}
	restartAll(plain.StartCounters("none/"), "none", "plain\n"+key)
	// Each round of restarts requires TLS from more peers. In the key file, the line "plain" stands for unencrypted
	// gossip.
	c := restartAll(plain.StartCounters("nodes/"), "nodes", key+"plain\n")
	c = restartAll(c.StartCounters("all/"), "all", key)
	for _, id := range append(c.IDs(paxos.ClientRole), c.IDs(paxos.LearnerRole)...) {
		if got := plain.status(id, "/kv/all/0"); got/100 != 4 {
			t.Errorf("%s answers a read without TLS with status %d", id, got)
		}
	}
	if n := c.countJoinable(""); n != 0 {
		t.Errorf("%d nodes can be joined without a gossip key", n)
	}
	c.AwaitEqualStates()
}

func (c *cluster) stop(id paxos.NodeID) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	c.must(c.Stop(ctx, id))
}
