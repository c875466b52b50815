//go:build release

package replica

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"net/http"
	"os"
	"strings"
	"testing"

	"paxos/test/support/harness"
	"paxos/test/support/netns"
	"paxos/test/support/testutil"
)

// TestCounter runs the commands of docs/guides/replica.md against three replicas of examples/counter, with TLS. Each
// c.ctl call takes a text that the output must contain, and then paxosctl's arguments.
func TestCounter(t *testing.T) {
	if err := netns.Possible(); err != nil {
		t.Skip(err)
	}
	c := newCluster(t, buildCounter(t), harness.Program(t, t.TempDir()))
	c.useTLS()
	for _, name := range members {
		c.start(name)
	}
	c.awaitStart()
	c.ctl("", "init")
	c.awaitCount("m3", "0")
	for range 5 {
		_, err := c.call(http.MethodPost, countURL("m2"))
		testutil.Must(t, err)
	}
	c.ctl("m3-learner", "status")
	c.ctl("m3-acceptor", "member", "list")
	c.ctl("yes", "explain")
	for path, want := range map[string]string{"6001/machine/metrics": "paxos_slow_calls_total",
		"4001/view-logs": "m1-acceptor", "5001/snapshot": "needs-certificate"} {
		if body, err := c.call(http.MethodGet, "https://"+c.Address("m1").String()+":"+path); !strings.Contains(body,
			want) {
			t.Errorf("%s lacks %q: %v\n%.2000s", path, want, err, body)
		}
	}

	c.start("m4")
	c.awaitStart()
	c.ctl("", "member", "replace", "m3=m4")
	c.kill("m3")
	c.kill("m2")
	if count, err := c.call(http.MethodPost, countURL("m4")); count != "6" {
		t.Fatalf("an increment with only m1 and m4 running returns %q, %v; want 6", count, err)
	}

	c.ctl("counter.backup  6 ", "backup", "counter.backup")
	c.start("m2")
	c.start("m3")
	c.startBlank()
	c.ctl("", "restore", "counter.backup")
	c.awaitCount("m2", "6")

	c.startBlank("-init")
	c.awaitCount("m2", "0")
}

// startBlank wipes all running counters, and starts m1 to m3 again. m1 gets the flags.
func (c *counterCluster) startBlank(flags ...string) {
	for name := range c.running {
		c.loseDisk(name)
	}
	c.start("m1", flags...)
	c.start("m2")
	c.start("m3")
	c.awaitStart()
}

// useTLS makes certificates. The test's HTTP client trusts their authority, and has no certificate of its own.
func (c *counterCluster) useTLS() {
	c.ctl("", "certs", "init")
	c.ctl("", "certs", "machine", memberList(c.World, "m1", "m2", "m3", "m4"))
	c.ctl("", "certs", "operator", "alice")
	dir := c.dir + "/certs/"
	authority, err := os.ReadFile(dir + "ca.crt")
	key := base64.StdEncoding.AppendEncode(nil, bytes.Repeat([]byte{7}, 32))
	testutil.Must(c.t, err, os.WriteFile(dir+"gossip.key", key, 0o600))
	files := func(name string) []string {
		return []string{"--tls-ca=" + dir + "ca.crt", "--tls-cert=" + dir + name + ".crt",
			"--tls-key=" + dir + name + ".key"}
	}
	c.ctlFlags = files("operator.alice")
	c.flags = func(name string) []string { return append(files(name), "--gossip-key-file="+dir+"gossip.key") }
	trusted := x509.NewCertPool()
	trusted.AppendCertsFromPEM(authority)
	c.http.Transport.(*http.Transport).TLSClientConfig = &tls.Config{RootCAs: trusted}
}

// awaitStart waits until m1 has found all counters that run, and their nodes listen. Gossip starts before they do.
func (c *counterCluster) awaitStart() {
	for name := range c.running {
		testutil.Until(c.t, "m1 knows "+name, func() bool {
			body, _ := c.call(http.MethodGet, "https://"+c.Address("m1").String()+":6001/gossip/nodes")
			return strings.Contains(body, name+"-learner") && strings.Contains(body, name+"-acceptor")
		})
		for _, port := range []string{"3001", "4001", "5001", "6001"} {
			testutil.Until(c.t, name+" listens on "+port, func() bool {
				_, err := c.call(http.MethodGet, "https://"+c.Address(name).String()+":"+port+"/livez")
				return err == nil
			})
		}
	}
}
