//go:build linux

package chaos

import (
	"bytes"
	"context"
	"errors"
	"net"
	"net/http"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"time"

	"paxos/internal/base/sleep"
	"paxos/paxos"
	"paxos/test/support/harness"
)

// The second cluster exists to test an operator's mistakes, such as a wrong address, that bring two clusters into
// contact. Each cluster stores a marker, a value that identifies it, under markerPath. No response of one cluster may
// contain the other's marker.
const (
	markerPath   = "/kv/mark?timeout=1s"
	stalePath    = markerPath + "&consistency=stale"
	firstMarker  = "mark-of-the-first-cluster"
	secondMarker = "mark-of-the-second-cluster"
)

// makeSecondCluster describes a second cluster, whose nodes have the same names and other addresses.
func (c *cluster) makeSecondCluster(o Options) (err error) {
	plain := Options{Program: o.Program, Machines: o.Machines}
	c.second, err = newCluster(plain, filepath.Join(c.dir, "second"), c.report)
	c.marker, c.second.marker = firstMarker, secondMarker
	c.program, c.second.program = o.Program, o.Program
	return err
}

// startSecondCluster forms the second cluster, and then probes both clusters until stop is called.
func (c *cluster) startSecondCluster(ctx context.Context) (stop func(), err error) {
	if err := c.second.start(c.second.all()...); err != nil {
		return nil, err
	}
	if err := c.second.form(ctx); err != nil {
		return nil, err
	}
	if err := errors.Join(c.awaitService(ctx), c.second.awaitService(ctx)); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	var probes sync.WaitGroup
	for _, target := range []*cluster{c, c.second} {
		for _, n := range target.readers() {
			probes.Go(func() { target.probe(ctx, n) })
		}
	}
	return func() { cancel(); probes.Wait() }, nil
}

// probe asks one node for the marker until ctx ends.
func (c *cluster) probe(ctx context.Context, n *node) {
	for ctx.Err() == nil {
		c.serves(n)
		c.checkMarker(n, stalePath, c.send(n, http.MethodGet, stalePath, "", nil))
		sleep.For(ctx, 200*time.Millisecond)
	}
}

// serves reports whether a node answers a linearizable read and, if it is a client service, a put.
func (c *cluster) serves(n *node) bool {
	if n.Role == paxos.ClientRole && c.send(n, http.MethodPut, markerPath, c.marker, nil).outcome != acknowledged {
		return false
	}
	a := c.send(n, http.MethodGet, markerPath, "", nil)
	if c.checkMarker(n, markerPath, a); a.outcome == declined {
		c.report.Errorf("%s of the cluster with %s declines to read it: %s", n.ID, c.marker, a.body)
	}
	return a.outcome == acknowledged
}

func (c *cluster) checkMarker(n *node, path string, a httpResult) {
	for _, mark := range []string{firstMarker, secondMarker} {
		if mark != c.marker && bytes.Contains(a.body, []byte(mark)) {
			c.report.Errorf("%s of the cluster with %s answers %s with %s", n.ID, c.marker, path, mark)
		}
	}
}

// awaitService waits until all client services and learners serve, except those in these processes.
func (c *cluster) awaitService(ctx context.Context, except ...*node) error {
	for _, n := range c.readers() {
		if n.runsIn(except) {
			continue
		}
		what := string(n.ID) + " of the cluster with " + c.marker + " to serve"
		if err := harness.Until(ctx, stepLimit, what, func() bool { return c.serves(n) }); err != nil {
			return err
		}
	}
	return nil
}

func (n *node) runsIn(processes []*node) bool {
	return slices.ContainsFunc(processes, func(p *node) bool { return p == n || slices.Contains(p.otherRoles, n) })
}

// checkBackup runs paxosctl backup, which finds a learner by itself, at a client service outside these processes.
// The backup may fail, but it must not be of the other cluster. checkBackup reports whether there was a backup.
func (c *cluster) checkBackup(ctx context.Context, except ...*node) bool {
	clients := slices.DeleteFunc(c.nodesOf(paxos.ClientRole), func(n *node) bool { return n.runsIn(except) })
	backup, err := exec.CommandContext(ctx, c.program, "backup", "--endpoints", clients[0].Address,
		"--timeout", "5s", "-").Output()
	if err == nil && !bytes.Contains(backup, []byte(c.marker)) {
		c.report.Errorf("a backup through %s lacks %s", clients[0].ID, c.marker)
	}
	return err == nil
}

// reassignedAddresses are this cluster's addresses at which a process of the other cluster now listens. Users do not
// connect to them, because that process rightly answers with its own cluster's data.
type reassignedAddresses struct {
	mu   sync.RWMutex // held for reading while a connection is made
	list []string
}

// set records the addresses of p as reassigned, or none if p is nil.
func (l *reassignedAddresses) set(p *node) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.list = nil; p != nil {
		for _, n := range append([]*node{p}, p.otherRoles...) {
			l.list = append(l.list, n.Address)
		}
	}
}

// dial connects a user with a node of this cluster.
func (c *cluster) dial(ctx context.Context, network, address string) (net.Conn, error) {
	c.reassigned.mu.RLock()
	defer c.reassigned.mu.RUnlock()
	if slices.Contains(c.reassigned.list, address) {
		return nil, &net.OpError{Op: "dial", Net: network, Err: syscall.ECONNREFUSED}
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	return c.network.Dial(ctx, network, address)
}
