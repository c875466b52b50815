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

// everywhere waits until something holds for each node.
func (c *cluster) everywhere(what string, holds func(local.Node) bool) {
	c.t.Helper()
	left := c.Nodes()
	c.Within(5*time.Second, what, func() bool {
		left = slices.DeleteFunc(left, holds)
		return len(left) == 0
	})
}

// restart restarts nodes one at a time. It waits until each is ready before it stops the next.
func (c *cluster) restart(l *harness.Counters, ids ...paxos.NodeID) {
	c.t.Helper()
	for _, id := range ids {
		c.stop(id)
		c.must(c.Start(id))
		ctx := harness.Context(c.t)
		c.must(c.WaitJoined(ctx, nil, id))
		for ; c.status(id, "/readyz") != http.StatusOK; time.Sleep(10 * time.Millisecond) {
			c.must(ctx.Err())
		}
		l.Progress()
	}
}

// status returns the status of a GET, or 0 if there is no answer.
func (c *cluster) status(id paxos.NodeID, path string) int {
	return c.Call(http.MethodGet, id, path, "")
}

// dialTLS connects to a node. It shows its certificate even if the node does not ask for one of that authority.
func dialTLS(n local.Node, config *tls.Config) (*tls.Conn, error) {
	config = config.Clone()
	config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
		return &config.Certificates[0], nil
	}
	conn, err := tls.DialWithDialer(&net.Dialer{Timeout: harness.Patience}, "tcp", n.Address, config)
	if err != nil {
		return nil, err
	}
	if err := askOver(conn); err != nil { // with TLS 1.3 a refusal comes after the handshake
		_ = conn.Close()
		return nil, err
	}
	return conn, nil
}

// askOver sends a request over this very connection, and reads the answer.
func askOver(conn net.Conn) error {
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

// renew runs paxosctl certs renew. It waits until each node serves the certificate in its file, and accepts the
// operator's certificate.
func (c *cluster) renew(args string) {
	c.t.Helper()
	if code, out := c.ctl("certs renew --dir certs " + args); code != 0 {
		c.t.Fatalf("certs renew %s: %s", args, out)
	}
	config := c.operatorTLS()
	c.everywhere("in use: certs renew "+args, func(n local.Node) bool {
		want, err := certs.Read(c.Secrets().Certificate(string(n.ID)))
		c.must(err)
		conn, err := dialTLS(n, config)
		return err == nil && conn.Close() == nil && conn.ConnectionState().PeerCertificates[0].Equal(want[0])
	})
}

// oneOfEach lists the nodes that are restarted to show that all roles can open new connections to each other.
var oneOfEach = []paxos.NodeID{"acceptor1", "proposer1", "learner1", "client1"}

func TestCertificatesAndTheirAuthorityAreExchangedUnderLoad(t *testing.T) {
	t.Parallel()
	c := startSecure(t, "load/")
	l := c.StartCounters("load/renewal/")
	old := c.operatorTLS()
	var open []*tls.Conn
	for _, n := range c.Nodes() {
		conn, err := dialTLS(n, old)
		c.must(err)
		defer func() { _ = conn.Close() }()
		open = append(open, conn)
	}
	streams := c.streamsOpened()
	c.renew("--new-key")
	for i, n := range c.Nodes() {
		now, err := certs.Read(c.Secrets().Certificate(string(n.ID)))
		c.must(errors.Join(err, askOver(open[i])))
		if open[i].ConnectionState().PeerCertificates[0].Equal(now[0]) {
			t.Errorf("%s has its old certificate", n.ID)
		}
	}
	// An election opens streams too, so on a busy machine this need not be 0.
	t.Logf("%d open connections still answer; nodes opened %d streams meanwhile", len(open), c.streamsOpened()-streams)
	l.End("certificates renewed")

	l = c.StartCounters("load/authority/")
	c.renew("--authority")
	c.renew("certs/operator.local.crt") // a node that takes this one has read the new ca.crt
	c.renew("")
	c.renew("--forget")
	old.RootCAs = c.operatorTLS().RootCAs
	c.everywhere("the old authority is refused", func(n local.Node) bool {
		conn, err := dialTLS(n, old)
		if err == nil {
			_ = conn.Close()
		}
		return err != nil && strings.Contains(err.Error(), "unknown certificate authority")
	})
	c.connect()
	c.restart(l, oneOfEach...)
	l.End("authority exchanged")
}

func (c *cluster) streamsOpened() (sum int) {
	for _, id := range c.IDs("") {
		_, rest, _ := strings.Cut(c.page(id, "/metrics"), "\npaxos_streams_opened_total")
		_, number, _ := strings.Cut(rest, " ")
		var n int
		_, err := fmt.Sscan(number, &n)
		c.must(err)
		sum += n
	}
	return sum
}

// page returns the body of an answer, which must have status 200.
func (c *cluster) page(id paxos.NodeID, path string) string {
	c.t.Helper()
	text, err := c.Read(id, path)
	c.must(err)
	return string(text)
}

func (c *cluster) writeGossipKeys(text string) {
	file := c.Secrets().GossipKeyFile()
	c.must(errors.Join(os.WriteFile(file+".new", []byte(text), 0o600), os.Rename(file+".new", file)))
}

// joinable returns how many nodes let a process with these gossip keys join. keys may be empty.
func (c *cluster) joinable(keys string) int {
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
	n, _ := g.Join(addresses) // the error says that it is 0
	return n
}

func TestTheGossipKeyIsExchangedUnderLoad(t *testing.T) {
	t.Parallel()
	c := startSecure(t, "load/")
	text, err := os.ReadFile(c.Secrets().GossipKeyFile())
	c.must(err)
	old, next := string(text), gossip.NewKey()
	l := c.StartCounters("load/")
	for step, keys := range []string{old + next, next + old, next} {
		c.writeGossipKeys(keys)
		c.everywhere("the keys are read", func(n local.Node) bool {
			return strings.Count(c.log(n.ID), "gossip: the keys are") == step+2
		})
	}
	c.restart(l, "client1") // it finds the others by gossip alone
	l.End("gossip key exchanged")
	if withOld, withNext := c.joinable(old), c.joinable(next); withOld != 0 || withNext == 0 {
		t.Errorf("%d nodes can be joined with the old key, and %d with the new one", withOld, withNext)
	}
	if strings.Contains(c.log("client1"), noGossipKey) {
		t.Error("a node with a gossip key warns that it has none")
	}
}

// requiring returns a handle on the same cluster, which starts nodes with TLS and this --tls-require.
func (c *cluster) requiring(who string) *cluster {
	next, o := c.clone(), c.Options
	o.TLS, o.Args = true, []string{"--tls-require", who}
	next.SetOptions(o)
	next.connect()
	return next
}

func TestPlainClusterGetsTLSAndAGossipKeyUnderLoad(t *testing.T) {
	t.Parallel()
	plain := bootExactly(t, local.Options{})
	plain.must(plain.Secrets().Make(plain.Nodes()))
	key := gossip.NewKey()
	round := func(l *harness.Counters, require, keys string) *cluster {
		c := plain.requiring(require)
		c.writeGossipKeys(keys)
		c.restart(l, c.IDs("")...)
		l.End("all restarted with --tls-require " + require)
		return c
	}
	round(plain.StartCounters("none/"), "none", "plain\n"+key)
	c := round(plain.StartCounters("nodes/"), "nodes", key+"plain\n")
	c = round(c.StartCounters("all/"), "all", key)
	for _, id := range append(c.IDs(paxos.ClientRole), c.IDs(paxos.LearnerRole)...) {
		if got := plain.status(id, "/kv/all/0"); got/100 != 4 {
			t.Errorf("%s answers a read without TLS with status %d", id, got)
		}
	}
	if n := c.joinable(""); n != 0 {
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
