// Package memnet is a network in memory, with TCP, UDP and a resolver, for tests in a testing/synctest bubble. Each
// direction between two hosts has a delay and a bandwidth, and can be cut.
//
// It is not a TCP stack: it has no congestion control, and loses bytes only on a cut link. A cut causes no error, and
// the sender retries with backoff as Linux does.
package memnet

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"paxos/internal/base/sleep"
)

// baseDelay is the one-way delay of a link without faults. Within one host there is none.
const baseDelay = 200 * time.Microsecond

// Link describes one direction between two hosts. The zero value has no faults.
type Link struct {
	Cut bool
	// DropsFrom, if not 0, drops packets with at least this many bytes of data. With 1 only handshakes and ACKs pass.
	DropsFrom int
	Delay     time.Duration
	Bandwidth int // bits a second, shared by all connections; 0 means no limit
}

type link struct {
	Link
	busyUntil time.Time // when the bytes that have entered the link will have left the sender
	sent      int
	blocked   []uint16 // ports of the receiver
}

// Net is a network. It is safe for concurrent use.
type Net struct {
	mu          sync.Mutex // guards all of the network, and is never held across a wait
	listeners   map[netip.AddrPort]*listener
	packetConns map[netip.AddrPort]*packetConn
	links       map[[2]netip.Addr]*link
	poweredOff  map[netip.Addr]bool // hosts without power
	lastPort    uint16

	names       map[string][]netip.Addr
	lookupDelay time.Duration
}

// New returns a network without faults.
func New() *Net {
	return &Net{
		listeners:   map[netip.AddrPort]*listener{},
		packetConns: map[netip.AddrPort]*packetConn{},
		links:       map[[2]netip.Addr]*link{},
		poweredOff:  map[netip.Addr]bool{},
		names:       map[string][]netip.Addr{},
	}
}

func (n *Net) locked(f func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	f()
}

// SetLink sets the faults of one direction.
func (n *Net) SetLink(from, to netip.Addr, l Link) { n.locked(func() { n.link(from, to).Link = l }) }

// Block drops all traffic from one host to a port, as a firewall does.
func (n *Net) Block(from netip.Addr, to netip.AddrPort) {
	n.mu.Lock()
	defer n.mu.Unlock()
	l := n.link(from, to.Addr())
	l.blocked = append(l.blocked, to.Port())
}

// Heal undoes every SetLink and Block.
func (n *Net) Heal() {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, l := range n.links {
		l.Link, l.blocked = Link{}, nil
	}
}

// Sent returns how many bytes have entered one direction.
func (n *Net) Sent(from, to netip.Addr) (bytes int) {
	n.locked(func() { bytes = n.link(from, to).sent })
	return bytes
}

// SetName sets the addresses of a host name. Without addresses the name is unknown.
func (n *Net) SetName(name string, ips ...netip.Addr) { n.locked(func() { n.names[name] = ips }) }

// SetLookupDelay sets how long each lookup takes. For example, 5 s simulates a first DNS server that does not answer.
func (n *Net) SetLookupDelay(d time.Duration) { n.locked(func() { n.lookupDelay = d }) }

func (n *Net) lookUp(ctx context.Context, name string) (ips []netip.Addr, err error) {
	var delay time.Duration
	n.locked(func() { delay = n.lookupDelay })
	if !sleep.For(ctx, delay) {
		return nil, &net.DNSError{Name: name, Err: "i/o timeout", UnwrapErr: ctx.Err(), IsTimeout: true}
	}
	if n.locked(func() { ips = slices.Clone(n.names[name]) }); len(ips) == 0 {
		return nil, &net.DNSError{Name: name, Err: "no such host", IsNotFound: true}
	}
	return ips, nil
}

func (n *Net) link(from, to netip.Addr) *link {
	key := [2]netip.Addr{from, to}
	if n.links[key] == nil {
		n.links[key] = &link{}
	}
	return n.links[key]
}

// drops reports whether a packet with this many bytes of data is lost.
func (n *Net) drops(from, to netip.AddrPort, bytes int) bool {
	a, b := from.Addr(), to.Addr()
	if a == b {
		return false
	}
	l := n.link(a, b)
	return l.Cut || l.DropsFrom > 0 && bytes >= l.DropsFrom || n.poweredOff[a] || n.poweredOff[b] ||
		slices.Contains(l.blocked, to.Port())
}

// transmit queues bytes on a link, behind earlier traffic. It returns the times at which they leave the sender and
// arrive.
func (n *Net) transmit(from, to netip.Addr, bytes int) (departs, arrives time.Time) {
	if departs = time.Now(); from == to {
		return departs, departs
	}
	l := n.link(from, to)
	if l.sent += bytes; l.Bandwidth > 0 {
		sendTime := time.Duration(bytes*8) * time.Second / time.Duration(l.Bandwidth)
		departs = departs.Add(max(0, l.busyUntil.Sub(departs)) + sendTime)
		l.busyUntil = departs
	}
	return departs, departs.Add(baseDelay + l.Delay)
}

// alarm calls a function, with the network locked, at the time that was last set.
type alarm struct {
	timer *time.Timer
	at    time.Time
}

func (a *alarm) set(n *Net, at time.Time, f func()) {
	if a.timer == nil {
		a.timer = time.AfterFunc(time.Until(at), func() { n.locked(f) })
	} else if !at.Equal(a.at) {
		a.timer.Reset(time.Until(at))
	}
	a.at = at
}

// waiters are the goroutines that wait to read, or to write, one socket.
type waiters struct {
	sync.Cond
	deadline time.Time
	alarm    alarm
}

func (w *waiters) expired() bool { return !w.deadline.IsZero() && !time.Now().Before(w.deadline) }

// wait waits for a Broadcast or the deadline.
func (w *waiters) wait(n *Net) {
	if !w.deadline.IsZero() {
		w.alarm.set(n, w.deadline, w.Broadcast)
	}
	w.Wait()
}

func (w *waiters) setDeadline(t time.Time) error {
	w.L.Lock()
	defer w.L.Unlock()
	w.deadline = t
	w.Broadcast()
	return nil
}
