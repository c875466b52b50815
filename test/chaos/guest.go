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

// Guest works through etcd's API in place of this package's users, and checks its own answers.
type Guest interface {
	// Begin starts the work, before the first fault. There is an endpoint for each client service. The guest calls
	// succeeded after each successful read and write: a phase with too few is a failure.
	Begin(ctx context.Context, endpoints []string, succeeded func(reads, writes int64)) error
	// End ends the work, after Begin has succeeded. Unless ctx has ended, all nodes are well again.
	End(ctx context.Context) error
	// Judge is given the log from its first slot, as the acceptors' traces show it.
	Judge(log []paxos.Entry) error
}

// etcdAddress is where a client service answers a guest. Its port is among those that ports.Reserve has reserved.
func (n *node) etcdAddress() string {
	rest := netip.MustParseAddrPort(n.Address)
	return netip.AddrPortFrom(rest.Addr(), rest.Port()+1000).String()
}

// guestGap is longer than the gap for this package's users. Those try another node, whereas etcd's clients wait for one
// node, and pause for a second before they reconnect.
const guestGap = 500 * time.Millisecond

// host lets the guest work through one phase of each kind of fault.
func (r *run) host(ctx context.Context) error {
	var forwarding sync.WaitGroup
	defer forwarding.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var endpoints []string
	for _, n := range r.c.of(paxos.ClientRole) {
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
		maps.Copy(r.sums, n.counts)
		n.judge(r.o.Faults)
		err = r.c.whole(ctx)
	}
	if err != nil {
		cancel()
	}
	err = errors.Join(err, r.o.Guest.End(ctx))
	r.hosted = err == nil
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

// relay copies both ways until one side closes. It waits for a node that is down, since a client of etcd that is
// refused pauses for longer each time.
func (c *cluster) relay(ctx context.Context, guest net.Conn, to string) {
	ctx, end := context.WithCancel(ctx)
	defer end()
	context.AfterFunc(ctx, func() { _ = guest.Close() })
	var served net.Conn
	if harness.Until(ctx, 10*time.Second, to, func() bool {
		var err error
		served, err = c.place.Dial(ctx, "tcp", to)
		return err == nil
	}) != nil {
		return
	}
	context.AfterFunc(ctx, func() { _ = served.Close() })
	var copying sync.WaitGroup
	for _, way := range [][2]net.Conn{{guest, served}, {served, guest}} {
		copying.Go(func() {
			defer end()
			_, _ = io.Copy(way[0], way[1]) // however it ends, the other side sees the connection close
		})
	}
	copying.Wait()
}

// judgeGuest has the guest judge what it was told against the log.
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
