//go:build full

package cluster

import (
	"fmt"
	"io"
	"regexp"
	"strings"
	"testing"
	"time"

	"paxos/paxos"
	"paxos/test/support/testcluster"
	"paxos/test/support/testutil"
)

// sendWithoutReading sends a GET on each of n new connections, and reads no response. It returns the last connection.
func sendWithoutReading(t *testing.T, c *testcluster.Cluster, address, path string, n int) (last io.Reader) {
	t.Helper()
	for range n {
		conn, err := c.Dial(t.Context(), "tcp", address)
		testutil.Must(t, err)
		t.Cleanup(func() { _ = conn.Close() })
		_, err = fmt.Fprintf(conn, "GET %s HTTP/1.1\r\nHost: %s\r\n\r\n", path, address)
		testutil.Must(t, err)
		last = conn
	}
	return last
}

func TestStalledWatchersLeaveRoomForOthers(t *testing.T) {
	testcluster.Run(t, testcluster.Options{Machines: 1, Memory: 32 << 20}, func(t *testing.T, c *testcluster.Cluster) {
		h := c.Hosts[0]
		for i := range 20 {
			testutil.Must(t, h.Put(fmt.Sprint("k", i), strings.Repeat("v", 60_000)).Err())
		}
		sendWithoutReading(t, c, h.Address(testcluster.Port(paxos.ClientRole)), "/watch?prefix=k&from=2", 40)
		for range 4 {
			c.Sleep(time.Second)
			testutil.Must(t, h.Put("other?timeout=1s", strings.Repeat("v", 100_000)).Err())
		}
	})
}

func TestConsulListIsRefusedInTime(t *testing.T) {
	testcluster.Run(t, testcluster.Options{Machines: 1, Memory: 64 << 20}, func(t *testing.T, c *testcluster.Cluster) {
		h := c.Hosts[0]
		for i := range 50 {
			testutil.Must(t, h.Put(fmt.Sprint("k", i), strings.Repeat("v", 50_000)).Err())
		}
		slow := sendWithoutReading(t, c, h.Address(testcluster.ConsulPort), "/v1/kv/k?recurse", 1)
		for i := range 12 { // this reader holds the whole budget, and reads just enough not to stall
			read := func() { _, _ = io.CopyN(io.Discard, slow, 64<<10) }
			defer time.AfterFunc(time.Duration(i+1)*time.Second, read).Stop()
		}
		c.Sleep(time.Second)
		begun := time.Now()
		if err := h.Consul("GET /v1/kv/k?recurse", "").Want(429, ""); err != nil || time.Since(begun) > 11*time.Second {
			t.Errorf("want status 429 within 11s; after %v: %.200v", time.Since(begun), err)
		}
	})
}

func TestExplainNamesTheHostThatLeaksConnections(t *testing.T) {
	o := testcluster.Options{Machines: 1, Memory: 32 << 20, Flags: []string{"--max-connections=5000"}}
	testcluster.Run(t, o, func(t *testing.T, c *testcluster.Cluster) {
		sendWithoutReading(t, c, c.Hosts[0].Address(testcluster.ConsulPort), "/v1/kv/k", 110)
		c.Sleep(time.Second)
		heavyHost := regexp.MustCompile(`: "[\d.]+" \(\d\d %`)
		output := c.Paxosctl("explain").String()
		if !strings.Contains(output, "room for new connections") || !heavyHost.MatchString(output) {
			t.Error(output)
		}
	})
}
