package integration

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"paxos/client"
	"paxos/internal/ctl"
	"paxos/internal/local"
	"paxos/internal/wal"
	"paxos/paxos"
	"paxos/test/history"
	"paxos/test/ports"
)

// program is this test binary, which acts as paxosctl. So nothing is built while the tests run, the nodes have the race
// detector if the tests have it, and a cached result never outlives a change of the product.
var program string

func TestMain(m *testing.M) {
	if len(os.Args) > 1 && !strings.HasPrefix(os.Args[1], "-") {
		os.Exit(ctl.Main(os.Args, ctl.Streams{In: os.Stdin, Out: os.Stdout, Err: os.Stderr}))
	}
	var err error
	if program, err = os.Executable(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(m.Run())
}

// through returns a local.Options.Program that starts each node through a shell script. The script gets the whole
// command line as its arguments; "$5" is the node's id.
func through(script string) []string { return []string{"sh", "-c", script, "sh", program, "node"} }

// cluster is a running cluster and what a test needs to break and judge it.
type cluster struct {
	*local.Cluster
	t             *testing.T
	options       local.Options
	web           *http.Client
	authorization string // of the user, "" while the store needs none
}

// long reports whether the long forms are asked for.
func long() bool { return os.Getenv("PAXOS_LONG") != "" }

// start brings up a fresh cluster of ten and waits for a leader.
func start(t *testing.T, args ...string) *cluster {
	t.Helper()
	return bootAs(t, local.Options{Args: args})
}

// allSecure reports whether the tests that do not choose are to run with TLS and users.
func allSecure() bool { return os.Getenv("PAXOS_SECURE") != "" }

// bootAs starts a cluster with other options than usual, initialises it, and
// waits for a leader.
func bootAs(t *testing.T, o local.Options) *cluster {
	t.Helper()
	o.TLS = allSecure()
	c := bootExactly(t, o)
	if o.TLS {
		c.enableUsers("")
	}
	return c
}

// bootExactly is bootAs whatever PAXOS_SECURE says.
func bootExactly(t *testing.T, o local.Options) *cluster {
	t.Helper()
	c := bootWith(t, o)
	c.initialise()
	c.leader()
	return c
}

// bootWith starts the ten processes and does not initialise them. What the
// options do not say is as usual.
func bootWith(t *testing.T, o local.Options) *cluster {
	t.Helper()
	o.Dir, o.PortOffset = t.TempDir(), ports.Offset(t)
	if wal.CheckFileSystem(o.Dir) != nil { // these tests cut no power
		o.AcceptorArgs = append([]string{"--allow-unsafe-filesystem"}, o.AcceptorArgs...)
	}
	if o.Program == nil {
		o.Program = []string{program, "node"}
	}
	lc, err := local.New(o)
	if err != nil {
		t.Fatal(err)
	}
	c := &cluster{Cluster: lc, t: t, options: o}
	t.Cleanup(func() {
		if err := c.Kill(c.ids("")...); err != nil {
			t.Error(err)
		}
		if t.Failed() {
			c.showLogs(o.Dir)
		}
	})
	if err := c.Start(c.ids("")...); err != nil {
		t.Fatal(err)
	}
	c.connect()
	return c
}

func (c *cluster) showLogs(dir string) {
	logs, _ := filepath.Glob(filepath.Join(dir, "log", "*.log"))
	for _, name := range logs {
		text, _ := os.ReadFile(name)
		c.t.Logf("%s:\n%s", filepath.Base(name), text[max(0, len(text)-1500):])
	}
}

// ids lists the nodes of a role, all for "".
func (c *cluster) ids(role paxos.RoleName) []paxos.NodeID {
	var list []paxos.NodeID
	for _, n := range c.Nodes() {
		if role == "" || n.Role == role {
			list = append(list, n.ID)
		}
	}
	return list
}

func (c *cluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *cluster) initialise() {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	_, err := c.Initialise(ctx, nil)
	c.must(err)
}

func (c *cluster) leader() paxos.NodeID {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	id, err := c.WaitLeader(ctx)
	c.must(err)
	return id
}

func (c *cluster) url(id paxos.NodeID, path string) string {
	n, ok := c.Node(id)
	if !ok {
		c.t.Fatalf("there is no node %s", id)
	}
	if c.options.TLS {
		return c.URL(n) + path
	}
	return "http://" + n.Address + path
}

// get reads a JSON answer; it reports whether the node answered with 200.
func (c *cluster) get(id paxos.NodeID, path string, to any) bool {
	response, err := c.web.Get(c.url(id, path))
	if err != nil {
		return false
	}
	defer func() { _ = response.Body.Close() }()
	b, err := io.ReadAll(response.Body)
	return err == nil && response.StatusCode == http.StatusOK && json.Unmarshal(b, to) == nil
}

// fate is what a send was told.
type fate = history.Fate

const (
	acknowledged = history.Acknowledged
	refused      = history.Refused
	unknown      = history.Unknown
	declined     = history.Declined // unlike a refusal it says something of the key
)

// send sends a value through a client service.
func (c *cluster) send(id paxos.NodeID, value string) (fate, client.Sent, *client.Problem) {
	return c.sendFor(id, value, "1500ms")
}

func (c *cluster) sendFor(id paxos.NodeID, value, timeout string) (fate, client.Sent, *client.Problem) {
	body, err := json.Marshal(map[string]string{"value": value})
	if err != nil {
		c.t.Fatal(err)
	}
	response, err := c.web.Post(c.url(id, "/send?timeout="+timeout), "application/json", bytes.NewReader(body))
	if errors.Is(err, syscall.ECONNREFUSED) {
		return refused, client.Sent{}, nil // it never left
	}
	if err != nil {
		return unknown, client.Sent{}, nil
	}
	defer func() { _ = response.Body.Close() }()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		return unknown, client.Sent{}, nil
	}
	var sent client.Sent
	var problem client.Problem
	if response.StatusCode == http.StatusOK && json.Unmarshal(text, &sent) == nil {
		return acknowledged, sent, nil
	}
	if err := json.Unmarshal(text, &problem); err != nil {
		c.t.Errorf("send %q: status %d with %q", value, response.StatusCode, text)
	}
	switch response.StatusCode {
	case http.StatusServiceUnavailable:
		return refused, sent, &problem
	case http.StatusGatewayTimeout:
		return unknown, sent, &problem
	}
	c.t.Errorf("send %q: status %d: %s", value, response.StatusCode, text)
	return unknown, sent, &problem
}

// values reads everything that a learner has applied.
func (c *cluster) values(learner paxos.NodeID) ([]client.Value, bool) {
	var all []client.Value
	next := client.Cursor{Slot: 1}
	for {
		var page client.Page
		if !c.get(learner, fmt.Sprintf("/get-values?from=%d&position=%d&limit=10000", next.Slot, next.Position), &page) {
			return nil, false
		}
		all = append(all, page.Values...)
		if !page.More {
			return all, true
		}
		next = page.Next
	}
}

// within waits until ok and prints how long it took beside its bound; it fails
// at five times the bound.
func (c *cluster) within(bound time.Duration, what string, ok func() bool) time.Duration {
	c.t.Helper()
	began := time.Now()
	for ; !ok(); time.Sleep(20 * time.Millisecond) {
		if time.Since(began) > 5*bound {
			c.t.Fatalf("%s: not within %v, five times the bound", what, 5*bound)
		}
	}
	took := time.Since(began).Round(time.Millisecond)
	c.t.Logf("%s: %v (bound %v)", what, took, bound)
	return took
}

// alive fails if a process ended that nobody stopped.
func (c *cluster) alive(except ...paxos.NodeID) {
	c.t.Helper()
	stopped := map[paxos.NodeID]bool{}
	for _, id := range except {
		stopped[id] = true
	}
	for _, id := range c.ids("") {
		var h client.Health
		if !stopped[id] && !c.get(id, "/health", &h) {
			c.t.Errorf("%s does not answer", id)
		}
	}
}
