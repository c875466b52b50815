//go:build full

package cluster

import (
	"bufio"
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"testing"
	"time"

	"paxos/paxos"
	"paxos/test/support/authority"
	"paxos/test/support/testcluster"
	"paxos/test/support/testutil"
)

// noticeTime is enough for a node to notice that its files have changed.
const noticeTime = 2 * time.Second

// runWithOldAuthority runs a test with three machines that trust the authority old besides the cluster's. The
// certificate of m3 is from old. drop makes m1 and m2 forget old; m3 stands for a stolen machine, and keeps it.
func runWithOldAuthority(t *testing.T,
	test func(t *testing.T, c *testcluster.Cluster, old *authority.Authority, drop func())) {
	t.Parallel()
	o := testcluster.Options{Machines: 3, TLS: true, Stopped: true, Flags: []string{"--insecure=true"}}
	testcluster.Run(t, o, func(t *testing.T, c *testcluster.Cluster) {
		old, dir := authority.New(t), t.TempDir()
		trusted, stolen := filepath.Join(dir, "trusted.pem"), filepath.Join(dir, "stolen.pem")
		authority.Trust(t, trusted, c.Authority, old)
		authority.Trust(t, stolen, c.Authority, old)
		for _, h := range c.Hosts {
			h.Flags = []string{"--tls-ca=" + trusted}
		}
		m3 := c.Host("m3")
		m3.Flags = append(m3.IssueCertificate(old), "--tls-ca="+stolen)
		c.HTTP.Transport.(*http.Transport).TLSClientConfig.VerifyConnection = nil // the test must reach m3 too
		c.Start()
		c.Init()
		test(t, c, old, func() {
			authority.Trust(t, trusted, c.Authority)
			c.Sleep(noticeTime)
		})
	})
}

// askOver sends a request over an open connection. Any response is a success.
func askOver(conn *tls.Conn) error {
	if _, err := fmt.Fprint(conn, "GET /version HTTP/1.1\r\nHost: localhost\r\n\r\n"); err != nil {
		return err
	}
	response, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err == nil {
		_, err = io.Copy(io.Discard, response.Body)
	}
	return err
}

func TestDroppedAuthorityLosesItsConnectionsOnEveryPort(t *testing.T) {
	runWithOldAuthority(t, func(t *testing.T, c *testcluster.Cluster, old *authority.Authority, drop func()) {
		m1, m3 := c.Host("m1"), c.Host("m3")
		ports := []int{testcluster.EtcdPort, testcluster.ConsulPort}
		for _, role := range paxos.Roles() {
			ports = append(ports, testcluster.Port(role))
		}
		callers := map[string]tls.Certificate{"old user": old.User(t, "ann"), "old operator": old.Operator(t, "bob"),
			"kept user": c.Authority.User(t, "ann")}
		type connection struct {
			caller string
			port   int
		}
		open := map[connection]*tls.Conn{}
		for caller, certificate := range callers {
			for _, port := range ports {
				raw, err := c.Dial(t.Context(), "tcp", m1.Address(port))
				testutil.Must(t, err)
				conn := tls.Client(raw, c.Authority.Client(certificate))
				defer conn.Close()
				testutil.Must(t, askOver(conn))
				open[connection{caller, port}] = conn
			}
		}
		testutil.Must(t, m3.Put("k", "before").Err())

		drop()
		for x, conn := range open {
			if err := askOver(conn); (err == nil) != (x.caller == "kept user") {
				t.Errorf("the connection of the %s to port %d: %v", x.caller, x.port, err)
			}
		}
		c.Await("the others go on", func() error { return m1.Put("k", "after").Err() })
		if m3.Put("planted", "v").Err() == nil {
			t.Error("the machine of the dropped authority still writes")
		}
		testutil.Must(t, m3.Do(paxos.LearnerRole, "GET /kv/k?consistency=stale", "").Want(http.StatusOK, "before"))
	})
}
