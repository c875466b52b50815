package network

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"
)

// A resolver whose first server is silent needs 5 s for every lookup, which is longer than any dial waits. So a lookup
// outlives the caller that started it, and its answer serves later callers while their own lookup is slow. A quick
// resolver is asked every time, so a name that moves is followed at once.
const (
	lookupLimit = time.Minute            // longer than a resolver needs to try all its servers
	slowAfter   = 100 * time.Millisecond // how long a lookup may take before the previous answer is used
	keepFor     = time.Minute            // how long an answer may stand in for a slow or failed lookup
)

// name is what is known of one host name. Network.mu guards it.
type name struct {
	ips      []netip.Addr // of the last lookup that succeeded
	answered time.Time
	running  *lookup // nil if none runs
}

// recent returns the last answer, or nil if it is too old.
func (n *name) recent() []netip.Addr {
	if time.Since(n.answered) > keepFor {
		return nil
	}
	return n.ips
}

// lookup is one question to the resolver. Its result may be read once done is closed.
type lookup struct {
	began  time.Time
	cancel func()
	done   chan struct{}
	ips    []netip.Addr
	err    error
}

// Resolve returns the addresses of a host, which the caller must not change. IPv4 comes first, so that "localhost"
// means the same on every machine. An empty host stands for all addresses of this one.
func (n *Network) Resolve(ctx context.Context, host string) ([]netip.Addr, error) {
	if ip, err := netip.ParseAddr(cmp.Or(host, "0.0.0.0")); err == nil {
		return []netip.Addr{ip.Unmap()}, nil
	}
	l, previous := n.startLookup(host)
	var slow <-chan time.Time
	if previous != nil {
		slow = time.After(slowAfter - time.Since(l.began))
	}
	select {
	case <-l.done:
		return l.ips, l.err
	case <-slow:
		return previous, nil
	case <-ctx.Done():
		return nil, &net.DNSError{Name: host, Err: "the resolver has not answered yet", UnwrapErr: ctx.Err(),
			IsTimeout: true}
	}
}

// startLookup returns the running lookup of a host, which it starts if necessary, and the recent answer if any.
func (n *Network) startLookup(host string) (*lookup, []netip.Addr) {
	n.mu.Lock()
	defer n.mu.Unlock()
	known := n.names[host]
	if known == nil {
		maps.DeleteFunc(n.names, func(_ string, old *name) bool { return old.running == nil && old.recent() == nil })
		known = &name{}
		n.names[host] = known
	}
	if known.running == nil {
		ctx, cancel := context.WithTimeout(context.Background(), lookupLimit)
		known.running = &lookup{began: time.Now(), cancel: cancel, done: make(chan struct{})}
		go func() {
			defer cancel()
			ips, err := n.System.LookUp(ctx, host)
			n.finishLookup(known, ips, err)
		}()
	}
	return known.running, known.recent()
}

func (n *Network) finishLookup(known *name, ips []netip.Addr, err error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if failure, _ := errors.AsType[*net.DNSError](err); err == nil || failure != nil && failure.IsNotFound {
		known.ips, known.answered = nil, time.Now()
		for _, ip := range ips {
			known.ips = append(known.ips, ip.Unmap())
		}
		slices.SortStableFunc(known.ips, func(a, b netip.Addr) int { return a.BitLen() - b.BitLen() })
	}
	l := known.running
	if l.ips = known.recent(); l.ips == nil {
		l.err = err
	}
	known.running = nil
	close(l.done)
}

// EndLookups ends the running lookups, and waits for them. The Network stays usable.
func (n *Network) EndLookups() {
	var running []*lookup
	n.mu.Lock()
	for _, known := range n.names {
		if known.running != nil {
			running = append(running, known.running)
		}
	}
	n.mu.Unlock()
	for _, l := range running {
		l.cancel()
		<-l.done
	}
}

// IsLoopbackHost reports whether a host is written as localhost or as a loopback address. It resolves no name.
func IsLoopbackHost(host string) bool {
	ip, _ := netip.ParseAddr(host)
	return ip.IsLoopback() || strings.EqualFold(host, "localhost")
}
