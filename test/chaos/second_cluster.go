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

// Each cluster stores a mark, a value that identifies it, under markPath. No response of one cluster may contain the
// other's mark.
const (
	markPath   = "/kv/mark?timeout=1s"
	stalePath  = markPath + "&consistency=stale"
	firstMark  = "mark-of-the-first-cluster"
	secondMark = "mark-of-the-second-cluster"
)

// makeSecondCluster describes a second cluster, whose nodes have the same names and other addresses.
func (c *cluster) makeSecondCluster(o Options) (err error) {
	plain := Options{Program: o.Program, Machines: o.Machines}
	c.second, err = newCluster(plain, filepath.Join(c.dir, "second"), c.report)
	c.mark, c.second.mark = firstMark, secondMark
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

// probe asks one node for the mark until ctx ends.
func (c *cluster) probe(ctx context.Context, n *node) {
	for ctx.Err() == nil {
		c.serves(n)
		c.checkMark(n, stalePath, c.send(n, http.MethodGet, stalePath, "", nil))
		sleep.For(ctx, 200*time.Millisecond)
	}
}

// serves reports whether a node answers a linearizable read and, if it is a client service, a put.
func (c *cluster) serves(n *node) bool {
	if n.Role == paxos.ClientRole && c.send(n, http.MethodPut, markPath, c.mark, nil).outcome != acknowledged {
		return false
	}
	a := c.send(n, http.MethodGet, markPath, "", nil)
	if c.checkMark(n, markPath, a); a.outcome == declined {
		c.report.Errorf("%s of the cluster with %s declines to read it: %s", n.ID, c.mark, a.body)
	}
	return a.outcome == acknowledged
}

func (c *cluster) checkMark(n *node, path string, a httpResult) {
	for _, mark := range []string{firstMark, secondMark} {
		if mark != c.mark && bytes.Contains(a.body, []byte(mark)) {
			c.report.Errorf("%s of the cluster with %s answers %s with %s", n.ID, c.mark, path, mark)
		}
	}
}

// awaitService waits until all client services and learners serve, except those in these processes.
func (c *cluster) awaitService(ctx context.Context, except ...*node) error {
	for _, n := range c.readers() {
		if n.runsIn(except) {
			continue
		}
		what := string(n.ID) + " of the cluster with " + c.mark + " to serve"
		if err := harness.Until(ctx, stepLimit, what, func() bool { return c.serves(n) }); err != nil {
			return err
		}
	}
	return nil
}

func (n *node) runsIn(processes []*node) bool {
	return slices.ContainsFunc(processes, func(p *node) bool { return p == n || slices.Contains(p.neighbours, n) })
}

// checkBackup runs paxosctl backup, which finds a learner by itself, at a client service outside these processes.
// The backup may fail, but it must not be of the other cluster. checkBackup reports whether there was a backup.
func (c *cluster) checkBackup(ctx context.Context, except ...*node) bool {
	clients := slices.DeleteFunc(c.nodesOf(paxos.ClientRole), func(n *node) bool { return n.runsIn(except) })
	backup, err := exec.CommandContext(ctx, c.program, "backup", "--endpoints", clients[0].Address,
		"--timeout", "5s", "-").Output()
	if err == nil && !bytes.Contains(backup, []byte(c.mark)) {
		c.report.Errorf("a backup through %s lacks %s", clients[0].ID, c.mark)
	}
	return err == nil
}

// lentAddresses are this cluster's addresses at which a process of the other cluster now listens. Users do not connect
// to them, because that process rightly answers with its own cluster's data.
type lentAddresses struct {
	mu   sync.RWMutex // held for reading while a connection is made
	list []string
}

// set records the addresses of p as lent, or none if p is nil.
func (l *lentAddresses) set(p *node) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.list = nil; p != nil {
		for _, n := range append([]*node{p}, p.neighbours...) {
			l.list = append(l.list, n.Address)
		}
	}
}

// dial connects a user with a node of this cluster.
func (c *cluster) dial(ctx context.Context, network, address string) (net.Conn, error) {
	c.lent.mu.RLock()
	defer c.lent.mu.RUnlock()
	if slices.Contains(c.lent.list, address) {
		return nil, &net.OpError{Op: "dial", Net: network, Err: syscall.ECONNREFUSED}
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	return c.network.Dial(ctx, network, address)
}
