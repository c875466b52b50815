package service_test

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"paxos/client"
	"paxos/paxos"
	"paxos/test/support/testcluster"
	"paxos/test/support/testutil"
)

var (
	// fourNodes is a running cluster. fourHosts is the same cluster before any node has started.
	fourNodes = testcluster.Options{Nodes: testcluster.OneOfEach(),
		Flags: []string{"--segment-bytes=65536", "--snapshot-slots=10"}}
	fourHosts = testcluster.Options{Nodes: fourNodes.Nodes, Flags: fourNodes.Flags, Stopped: true}
)

// start starts a host, with these flags in place of its earlier ones.
func start(h *testcluster.Host, flags ...string) *testcluster.Host {
	h.Flags = flags
	h.Start()
	return h
}

// startInitialisedAcceptor starts the only acceptor, and initialises the cluster without the other nodes.
func startInitialisedAcceptor(t *testing.T, c *testcluster.Cluster, flags ...string) *testcluster.Host {
	t.Helper()
	a := start(c.Host("acceptor1"), flags...)
	testutil.Must(t, a.Do(a.Role, "POST /init?force", "").Err())
	return a
}

func readHealth(t *testing.T, h *testcluster.Host) (health client.Health) {
	t.Helper()
	testutil.Must(t, h.Do(cmp.Or(h.Role, paxos.ClientRole), "GET /health", "").Decode(&health))
	return health
}

func leaderAt(t *testing.T, h *testcluster.Host) (l client.Leader) {
	t.Helper()
	testutil.Must(t, h.Do(paxos.ProposerRole, "GET /leader", "").Decode(&l))
	return l
}

// appendValue appends a value once.
func appendValue(c *testcluster.Cluster, value string) {
	body := fmt.Sprintf(`{"value":%q,"key":%q}`, value, value)
	c.Within(testcluster.SettleTime, "the value "+value, func() error {
		return c.With(paxos.ClientRole)[0].Do(paxos.ClientRole, "POST /send", body).Err()
	})
}

// appendUntil sends values until ok returns true.
func appendUntil(t *testing.T, c *testcluster.Cluster, what string, ok func() bool) (sent int) {
	t.Helper()
	for ; !ok(); sent++ {
		if sent == 2000 {
			t.Fatalf("%s: not after %d values", what, sent)
		}
		appendValue(c, fmt.Sprintf("%s %d", what, sent))
		c.Sleep(20 * time.Millisecond)
	}
	return sent
}

// flipBit flips a bit in a file. offset gets the file's size, and returns the position of the byte.
func flipBit(t *testing.T, h *testcluster.Host, name string, offset func(size int) int) {
	t.Helper()
	content, err := h.Disk.Content(name)
	testutil.Must(t, err)
	content[offset(len(content))] ^= 1
	testutil.Must(t, h.Disk.Put(name, content))
}

func filesWithSuffix(h *testcluster.Host, suffix string) []string {
	return slices.DeleteFunc(h.Disk.Files(), func(name string) bool { return !strings.HasSuffix(name, suffix) })
}

// wantExit checks that a host's process ends by itself, with a text in its error. It returns the error.
func wantExit(t *testing.T, h *testcluster.Host, text string) error {
	t.Helper()
	began := time.Now()
	err := h.Wait()
	if err == nil || !strings.Contains(err.Error(), text) || time.Since(began) > testcluster.SettleTime {
		t.Errorf("%s ends after %v with %v, want %q", h, time.Since(began), err, text)
	}
	return err
}
