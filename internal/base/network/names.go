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

// hostEntry is the cached state of one host name. Network.mu guards it.
type hostEntry struct {
	ips        []netip.Addr // of the last lookup that succeeded
	resolvedAt time.Time
	running    *lookup // nil if none runs
}

// recent returns the last answer, or nil if it is too old.
func (n *hostEntry) recent() []netip.Addr {
	if time.Since(n.resolvedAt) > keepFor {
		return nil
	}
	return n.ips
}

// lookup is one query to the resolver. Its result may be read once done is closed.
type lookup struct {
	began  time.Time
	cancel func()
	done   chan struct{}
	ips    []netip.Addr
	err    error
}

// Resolve returns the addresses of a host, which the caller must not change. IPv4 comes first, so that "localhost"
// means the same on every machine. An empty host stands for all local addresses.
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
	entry := n.names[host]
	if entry == nil {
		maps.DeleteFunc(n.names, func(_ string, old *hostEntry) bool {
			return old.running == nil && old.recent() == nil
		})
		entry = &hostEntry{}
		n.names[host] = entry
	}
	if entry.running == nil {
		ctx, cancel := context.WithTimeout(context.Background(), lookupLimit)
		entry.running = &lookup{began: time.Now(), cancel: cancel, done: make(chan struct{})}
		go func() {
			defer cancel()
			ips, err := n.System.LookUp(ctx, host)
			n.finishLookup(entry, ips, err)
		}()
	}
	return entry.running, entry.recent()
}

func (n *Network) finishLookup(entry *hostEntry, ips []netip.Addr, err error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if failure, _ := errors.AsType[*net.DNSError](err); err == nil || failure != nil && failure.IsNotFound {
		entry.ips, entry.resolvedAt = nil, time.Now()
		for _, ip := range ips {
			entry.ips = append(entry.ips, ip.Unmap())
		}
		slices.SortStableFunc(entry.ips, func(a, b netip.Addr) int { return a.BitLen() - b.BitLen() })
	}
	l := entry.running
	if l.ips = entry.recent(); l.ips == nil {
		l.err = err
	}
	entry.running = nil
	close(l.done)
}

// EndLookups ends the running lookups, and waits for them. The Network stays usable.
func (n *Network) EndLookups() {
	var running []*lookup
	n.mu.Lock()
	for _, entry := range n.names {
		if entry.running != nil {
			running = append(running, entry.running)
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
