//go:build linux

package chaos

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net"
	"net/netip"
	"sync"
	"time"

	"paxos/internal/audit"
	"paxos/paxos"
	"paxos/test/support/harness"
)

// Guest is an external workload, such as a third-party test, that uses etcd's API in place of this package's
// users. It checks its own responses.
type Guest interface {
	// Begin starts the work, before the first fault. There is an endpoint for each client service. The guest calls
	// succeeded after each successful read and write: a phase with too few is a failure.
	Begin(ctx context.Context, endpoints []string, succeeded func(reads, writes int64)) error
	// End ends the work. It is called only after Begin has succeeded. Unless ctx has ended, all nodes are healthy
	// again.
	End(ctx context.Context) error
	// Judge checks the guest's responses against the whole log, as reconstructed from the acceptors' traces.
	Judge(log []paxos.Entry) error
}

// etcdAddress returns the address of a client service's etcd API. Its port is among those that ports.Reserve has
// reserved.
func (n *node) etcdAddress() string {
	rest := netip.MustParseAddrPort(n.Address)
	return netip.AddrPortFrom(rest.Addr(), rest.Port()+1000).String()
}

// guestGap is the minimum time between two faults with a guest. It is longer than usual: this package's users try
// another node, but etcd's clients wait for one node, and pause for a second before they reconnect.
const guestGap = 500 * time.Millisecond

// runGuest runs the guest's workload while the nemesis, the fault injector, runs one phase for each kind of fault.
func (r *run) runGuest(ctx context.Context) error {
	var forwarding sync.WaitGroup
	defer forwarding.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var endpoints []string
	for _, n := range r.c.nodesOf(paxos.ClientRole) {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return err
		}
		forwarding.Go(func() { r.c.forward(ctx, l, n.etcdAddress()) })
		endpoints = append(endpoints, l.Addr().String())
	}
	err := r.o.Guest.Begin(ctx, endpoints, func(reads, writes int64) {
		r.report.reads.Add(reads)
		r.report.writes.Add(writes)
	})
	if err != nil {
		return err
	}
	n := newNemesis(r.c, rand.New(rand.NewPCG(r.o.Seed, 0)))
	n.gap = guestGap
	if err = n.run(ctx, r.o.Faults, r.o.Phase, func() bool { return true }); err == nil {
		maps.Copy(r.totals, n.counts)
		n.checkCoverage(r.o.Faults)
		err = r.c.awaitHealthy(ctx)
	}
	if err != nil {
		cancel()
	}
	err = errors.Join(err, r.o.Guest.End(ctx))
	r.guestFinished = err == nil
	return err
}

// forward passes connections on to a node until ctx ends: a guest cannot dial into a network namespace.
func (c *cluster) forward(ctx context.Context, l net.Listener, to string) {
	var copying sync.WaitGroup
	defer copying.Wait()
	context.AfterFunc(ctx, func() { _ = l.Close() })
	for guest, err := l.Accept(); err == nil; guest, err = l.Accept() {
		copying.Go(func() { c.relay(ctx, guest, to) })
	}
}

// relay copies both ways until one side closes. It waits for a node that is down, because etcd's client backs off
// longer after each refused connection.
func (c *cluster) relay(ctx context.Context, guest net.Conn, to string) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	context.AfterFunc(ctx, func() { _ = guest.Close() })
	var server net.Conn
	if harness.Until(ctx, 10*time.Second, to, func() bool {
		var err error
		server, err = c.network.Dial(ctx, "tcp", to)
		return err == nil
	}) != nil {
		return
	}
	context.AfterFunc(ctx, func() { _ = server.Close() })
	var copying sync.WaitGroup
	for _, pair := range [][2]net.Conn{{guest, server}, {server, guest}} {
		copying.Go(func() {
			defer cancel()
			_, _ = io.Copy(pair[0], pair[1]) // on any error, the other side sees the connection close
		})
	}
	copying.Wait()
}

// judgeGuest reconstructs the log from the traces, and passes it to Guest.Judge.
func (r *run) judgeGuest(replay *audit.Replay) error {
	var log []paxos.Entry
	for slot := paxos.Slot(1); slot < replay.ChosenBelow(); slot++ {
		value, known := replay.Chosen(slot)
		if !known {
			return fmt.Errorf("the traces do not show what is chosen in slot %d", slot)
		}
		log = append(log, paxos.Entry{Slot: slot, Value: value})
	}
	return r.o.Guest.Judge(log)
}
